// Merges adjacent queued commands into one log entry, using a hook of the state machine.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../../core/entry.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { EntryOutcome } from "../replica/apply_batch.ts";
import type { ProposeError } from "../contract/raft_node.ts";
import type { Waiting } from "../state/waiter.ts";
import type { CommandMerging } from "../../../machine/state_machine.ts";

const MAX_COMMANDS = 256;
const MAX_BYTES = 65_536;

/** Merged commands share the first one's deadline, so theirs must be this close to it. */
const MAX_DEADLINE_SPREAD_MS = 50;

/** The part of a waiter that a queued entry needs. */
export type OutcomeWaiter<Reply> = Pick<Waiting<EntryOutcome<Reply>>, "deadline" | "waits" | "resolve" | "reject">;

interface MergerParts<Command, Reply> {
  readonly merging: CommandMerging<Command, Reply>;
  /** Encodes a command as the data of an entry. */
  readonly encode: (command: Command) => Either<ProposeError, Bytes>;
  /** Adds an entry to the proposal queue. */
  readonly emit: (data: Bytes, waiter: OutcomeWaiter<Reply>) => void;
}

/** The run of mergeable commands at the end of the proposal queue. */
export class Merger<Command, Reply> {
  readonly #parts: MergerParts<Command, Reply>;
  #commands: Command[] = [];
  #waiters: OutcomeWaiter<Reply>[] = [];
  #bytes = 0;

  constructor(parts: MergerParts<Command, Reply>) {
    this.#parts = parts;
  }

  get isEmpty(): boolean {
    return this.#commands.length === 0;
  }

  /** Whether a waiter's command is not yet part of an entry, and can still be withdrawn. */
  holds(waiter: OutcomeWaiter<Reply>): boolean {
    return this.#waiters.includes(waiter);
  }

  add(command: Command, bytes: number, waiter: OutcomeWaiter<Reply>): void {
    const isFull = this.#commands.length === MAX_COMMANDS || this.#bytes + bytes > MAX_BYTES;
    if (!this.isEmpty && (isFull || Math.abs(waiter.deadline - this.#waiters[0].deadline) > MAX_DEADLINE_SPREAD_MS)) {
      this.seal();
    }
    this.#commands.push(command);
    this.#waiters.push(waiter);
    this.#bytes += bytes;
  }

  /** Ends the run and emits it as one entry. If that fails, each command is emitted or rejected on its own. */
  seal(): void {
    if (this.isEmpty) return;
    const { emit, encode, merging } = this.#parts;
    const commands = this.#commands.filter((_, i) => this.#waiters[i].waits);
    const waiters = this.#waiters.filter(({ waits }) => waits);
    this.#commands = [];
    this.#waiters = [];
    this.#bytes = 0;
    if (commands.length > 1) {
      const merged = E.flattenW(E.tryCatch(() => encode(merging.merge(commands)), reasonOf));
      if (E.isRight(merged)) {
        return emit(merged.right, new MergedWaiter(waiters, (reply) => merging.split(reply, commands)));
      }
    }
    commands.forEach((command, i) => {
      const encoded = encode(command);
      if (E.isLeft(encoded)) waiters[i].reject(encoded.left);
      else emit(encoded.right, waiters[i]);
    });
  }
}

/** Distributes the outcome of a merged entry to its clients. */
class MergedWaiter<Reply> implements OutcomeWaiter<Reply> {
  readonly deadline: number;
  readonly #waiters: readonly OutcomeWaiter<Reply>[];
  readonly #split: (reply: Reply) => readonly Reply[];

  constructor(waiters: readonly OutcomeWaiter<Reply>[], split: (reply: Reply) => readonly Reply[]) {
    this.deadline = waiters[0].deadline;
    this.#waiters = waiters;
    this.#split = split;
  }

  get waits(): boolean {
    return this.#waiters.some(({ waits }) => waits);
  }

  resolve(outcome: EntryOutcome<Reply>): void {
    if (outcome.type !== "Replied") return this.#waiters.forEach((waiter) => waiter.resolve(outcome));
    try {
      const replies = this.#split(outcome.reply);
      if (replies.length !== this.#waiters.length) {
        throw new Error(`it must return ${this.#waiters.length} replies, got ${replies.length}.`);
      }
      this.#waiters.forEach((waiter, i) => waiter.resolve({ type: "Replied", reply: replies[i] }));
    } catch (error) {
      this.reject({
        type: "Unknown",
        message: `The command was applied, but \`merging.split\` failed: ${reasonOf(error)}`,
      });
    }
  }

  reject(error: ProposeError): void {
    for (const waiter of this.#waiters) waiter.reject(error);
  }
}
