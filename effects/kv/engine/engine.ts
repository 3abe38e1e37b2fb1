// Executes Redis requests in the state machine: writes from a `Run` command in the log, and reads from a `Read` query.
// Each holds several calls, and a call is a plain request, a transaction or a script. All of them run the command
// definitions in `../commands/`.
//
// Methods are generators (`Steps`), so that a long call can pause while heartbeats are handled.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { DATA_COMMANDS } from "../commands/mod.ts";
import { hasChanged } from "../commands/server.ts";
import { MAX_REPLY_BYTES } from "../machine/answer_query.ts";
import type { Ran, Run } from "../machine/command.ts";
import { GrowthMeter } from "../machine/growth_meter.ts";
import { Journal, SHARED_LIMIT } from "../machine/journal.ts";
import type { KeySpace } from "../machine/key_space.ts";
import { Pages } from "../machine/pages.ts";
import type { Read, Replies } from "../machine/query.ts";
import { WORD_BYTES } from "../machine/cluster_limits.ts";
import { Registries } from "../machine/registries.ts";
import { memoryStore } from "../store/memory_store.ts";
import { StoreFailure } from "../store/store.ts";
import type { Call } from "./call.ts";
import { fitsArity } from "./command_table.ts";
import { Context, type DataCommand, type Environment } from "./context.ts";
import { AllowanceExceeded, LimitExceeded, unknownCommand, wrongArity } from "./errors.ts";
import { error, type ErrorReply, integer, list, NO_LIST, type RespReply, sizeOfReply } from "./reply.ts";
import { countSteps, isSteps, type Steps } from "./steps.ts";
import { WaitingLines } from "./waiting_lines.ts";

/** Every replica stores the replies to blocking pops in a session, which copies them several times. */
const MAX_POPPED_BYTES = 1 << 20;
const TOO_MANY_POPS = error(`TRYAGAIN ${SHARED_LIMIT} more than 1 MiB for their replies; nothing was changed`);

export class CommandEngine {
  readonly #space: KeySpace;
  /** The cursors that queries have issued. A query must not write replicated state. */
  readonly #local = localRegistries();
  /** The cursors and scripts of guests' queries, which are never replicated. */
  readonly #localGuests = localRegistries();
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

  #observe(ticket: string, request: readonly Bytes[], reply: RespReply): void {
    const command = resolve(request, false);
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
      // Small calls are too cheap to pause after each one.
      if (replies.length % 8 === 1 || space.journal.bytes > 4_096) yield;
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

/**
 * Runs a call. If it exceeds a limit, it is rolled back and answered with an error. `usedMemory` is the memory that the
 * earlier calls of its log entry hold.
 */
export function* runCall(
  environment: Environment,
  call: Call,
  { isReadOnly = false, usedMemory = 0 } = {},
): Steps<RespReply> {
  const { changes, space, writes } = environment;
  const changesBefore = changes.length;
  const context = new Context(environment, DATA_COMMANDS, call);
  space.journal.beginCall(isReadOnly ? space.limits.forReads : space.limits.current, usedMemory);
  const meter = call.allowance && !isReadOnly ? new GrowthMeter(call.allowance, space) : null;
  space.journal.meter = meter;
  try {
    if (!call.multi && call.requests.length !== 1) {
      return error("ERR a call without multi must have exactly one request");
    }
    if (call.watched !== undefined && (yield* countSteps(call.watched, (key) => hasChanged(space, key))) > 0) {
      return NO_LIST;
    }

    const replies: RespReply[] = [];
    let bytes = 0;
    for (const request of call.requests) {
      space.journal.borrow(WORD_BYTES * request.length);
      const command = resolve(request, isReadOnly);
      const work = "run" in command ? context.run(command, request) : command;
      const reply = isSteps(work) ? yield* work : work;
      bytes += sizeOfReply(reply);
      if (bytes > MAX_REPLY_BYTES && (call.multi || reply.type !== "Bulk")) {
        throw new LimitExceeded(`the reply would be larger than ${MAX_REPLY_BYTES >> 20} MiB`);
      }
      if (!call.multi) meter?.settle();
      if (call.ticket !== undefined && context.poppedDeadline < Infinity) {
        return { type: "Push", items: [reply, integer(context.poppedDeadline)] };
      }
      if (!call.multi) return reply;
      replies.push(reply);
      yield;
    }
    meter?.settle();
    return list(replies);
  } catch (cause) {
    if (!(cause instanceof LimitExceeded)) throw cause;
    yield* space.journal.rollBack();
    changes.length = changesBefore;
    writes?.splice(0);
    return limitReply(call, cause);
  } finally {
    space.journal.commit();
  }
}

function limitReply(call: Call, cause: LimitExceeded): ErrorReply {
  if (cause instanceof AllowanceExceeded) {
    return error(`DISKFULL not executed: a disk is nearly full, and ${cause.message}.`);
  }
  const code = cause.message.startsWith(SHARED_LIMIT) ? "TRYAGAIN" : "ERR";
  return error(`${call.multi ? "EXECABORT Transaction discarded:" : code} ${cause.message}; nothing was changed`);
}

/** Finds a request's command, or returns the error with which the request is rejected. */
function resolve(request: readonly Bytes[], isReadOnly: boolean): DataCommand | ErrorReply {
  if (request.length === 0) return error("ERR a request must have a command name");
  const found = DATA_COMMANDS.commandOf(request);
  if (O.isNone(found)) return unknownCommand(request);
  const { spec, fullName } = found.value;
  if (!fitsArity(spec, request.length)) return wrongArity(fullName);
  return isReadOnly && spec.isWrite ? error(`ERR '${fullName}' is a write: propose it as a Run command`) : spec;
}
