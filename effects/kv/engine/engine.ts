// Executes Redis requests in the state machine: writes from a `Run` command in the log, and reads from a `Read` query.
// Each holds several calls, and a call is a plain request, a transaction or a script. All of them run the command
// definitions in `../commands/`.
//
// Methods are generators (`Steps`), so that a long call can pause while heartbeats are handled.
//
// Registries hold the state beside the keys: scripts, cursors and watched keys. A guest (`Call.isGuest`) writes to
// registries of its own, so that it cannot evict the entries of other clients. A call with a ticket is a blocking pop.
import type { Bytes } from "../../../core/entry.ts";
import type { Ran, Run } from "../machine/command.ts";
import { Journal, SHARED_LIMIT } from "../machine/journal.ts";
import type { KeySpace } from "../machine/key_space.ts";
import { Pages } from "../machine/pages.ts";
import type { Read, Replies } from "../machine/query.ts";
import { Registries } from "../machine/registries.ts";
import { memoryStore } from "../store/memory_store.ts";
import { StoreFailure } from "../store/store.ts";
import type { Environment } from "./context.ts";
import { error, type RespReply, sizeOfReply } from "./reply.ts";
import type { Steps } from "./steps.ts";
import { WaitingLines } from "./waiting_lines.ts";
import { resolveCommand, runCall } from "./run_call.ts";

/** Every replica stores the replies to blocking pops in a session, which copies them several times. */
const MAX_POPPED_BYTES = 1 << 20;
const TOO_MANY_POPS = error(`TRYAGAIN ${SHARED_LIMIT} more than 1 MiB for their replies; nothing was changed`);

/** Small calls are too cheap to pause after each one, so a query pauses after the first and then after every eighth. */
const SMALL_CALLS_PER_STEP = 8;
const MAX_SMALL_CALL_BYTES = 4_096;

export class CommandEngine {
  readonly #space: KeySpace;
  /** The cursors that queries have issued. A query must not write replicated state. */
  readonly #local = localRegistries();
  /** The cursors and scripts of guests' queries, which are never replicated. */
  readonly #localGuests = localRegistries();
  /** The order in which blocked clients are served. */
  readonly #lines = new WaitingLines();

  constructor(space: KeySpace) {
    this.#space = space;
  }

  /** Executes the calls of one log entry, in order. */
  *apply({ calls }: Run): Steps<Ran> {
    const space = this.#space;
    if (space.store.keepsCollections !== true) {
      throw new StoreFailure("Cannot apply a Run command: every node needs a store with keepsCollections.");
    }
    const environment: Environment = { space, now: space.time, registries: [space.registries], changes: [], logs: [] };
    const replies: RespReply[] = [];
    let usedMemory = 0;
    let poppedBytes = 0;
    for (const call of calls) {
      if (call.ticket !== undefined && poppedBytes > MAX_POPPED_BYTES) {
        replies.push(TOO_MANY_POPS);
        continue;
      }
      const callEnvironment = call.isGuest
        ? { ...environment, registries: [space.guests, space.registries] }
        : environment;
      const reply = yield* runCall(callEnvironment, call, { usedMemory });
      replies.push(reply);
      if (call.ticket !== undefined) {
        poppedBytes += sizeOfReply(reply);
        this.#observe(call.ticket, call.requests[0] ?? [], reply);
      }
      usedMemory += space.journal.memory;
      yield;
    }
    const { changes, logs } = environment;
    return logs.length === 0 ? { type: "Ran", replies, changes } : { type: "Ran", replies, changes, logs };
  }

  /** Updates the waiting lines with the outcome of a blocking pop. */
  #observe(ticket: string, request: readonly Bytes[], reply: RespReply): void {
    const command = resolveCommand(request);
    if ("run" in command) this.#lines.observe(ticket, command, request, reply, this.#space.time);
  }

  /**
   * Answers calls in order. It stops early once the replies exceed `maxBytes`, and the caller asks again for the rest.
   */
  *read({ calls, maxBytes = Infinity, now = 0, lines }: Read): Steps<Replies> {
    const space = this.#space;
    const followUps: Environment["followUps"] = [];
    const logs: Environment["logs"] = [];
    const registries = [this.#local, space.registries];
    const environment: Environment = {
      space,
      now: Math.max(now, space.time),
      registries,
      changes: [],
      logs,
      followUps,
    };
    const replies: RespReply[] = [];
    for (const call of calls) {
      const callEnvironment = call.isGuest
        ? { ...environment, registries: [this.#localGuests, space.guests, space.registries] }
        : environment;
      const reply = yield* runCall(callEnvironment, call, { isReadOnly: true });
      // Many small elements take far more memory than their bytes.
      maxBytes -= Math.max(sizeOfReply(reply), space.journal.memory >> 4);
      replies.push(reply);
      if (replies.length === calls.length || maxBytes < 0) break;
      if (replies.length % SMALL_CALLS_PER_STEP === 1 || space.journal.bytes > MAX_SMALL_CALL_BYTES) yield;
    }
    for (const { pages } of [this.#local, this.#localGuests]) if (pages.isDirty) yield* pages.flush();
    // A query without calls asks for statistics.
    const scripts = calls.length > 0
      ? undefined
      : space.registries.loadedScripts.size + space.registries.evaluatedScripts.size;
    return {
      type: "Replies",
      replies,
      followUps,
      logs,
      scripts,
      lines: lines?.map((line) => this.#lines.answer(space, line, environment.now)),
      limits: space.limits.current,
      keepsCollections: space.store.keepsCollections === true,
    };
  }
}

/** Registries that are not replicated. */
export function localRegistries(): Registries {
  return new Registries(new Pages(memoryStore(), "system", new Journal()));
}
