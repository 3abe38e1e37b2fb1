// The command sequence that all replicas must apply, reconstructed by observing them.
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { Switch } from "../../../../core/releases/rollout.ts";
import type { ReportViolation } from "./guarantees.ts";
import { show } from "./values.ts";
import { equalReplies } from "../../../machine/marks/comparable_reply.ts";

/** The operation number of a command that no tracked client has proposed. Real numbers start at 1. */
export const UNTRACKED = 0;
/** The position of an operation whose command was not applied. Real positions start at 1. */
export const NOT_APPLIED = 0;
/** A command that was applied. */
export interface AppliedCommand<Command> {
  /** The operation number, or `UNTRACKED`. */
  readonly operation: number;
  readonly command: Command;
  /** The encoded reply. */
  readonly reply: Bytes;
  /** The command's log index if it has ended its batch. Otherwise, it is counted back from the batch's last entry. */
  readonly index: number;
  /** The command's log time. */
  readonly time: number;
  /** The first node that applied the command. */
  readonly by: NodeId;
}

/** A change without a command: an advance of log time, which may expire keys, or a switch of the machine's version. */
export interface TimeAdvance {
  /** The number of commands applied before the advance. */
  readonly count: number;
  readonly time: number;
  readonly change?: Switch;
}

/** The global command sequence. It grows whenever a replica is the first to apply a command. */
export class Sequence<Command> {
  readonly #report: ReportViolation;
  readonly #applied: AppliedCommand<Command>[] = [];
  readonly #timeAdvances: TimeAdvance[] = [];
  readonly #positions = new Map<number, number>();
  /** Parallel arrays that map sorted log indexes to the number of commands up to each index. */
  readonly #indexes: number[] = [0];
  readonly #counts: number[] = [0];

  constructor(report: ReportViolation) {
    this.#report = report;
  }

  /** The commands, in order. */
  get commands(): readonly AppliedCommand<Command>[] {
    return this.#applied;
  }

  /** The advances of log time without a command, in order. */
  get passed(): readonly TimeAdvance[] {
    return this.#timeAdvances;
  }

  /** The 1-based position of an operation's command, or `NOT_APPLIED`. */
  positionOf(operation: number): number {
    return this.#positions.get(operation) ?? NOT_APPLIED;
  }

  /** Records that a replica applied a command after `count` others. */
  apply(count: number, applied: AppliedCommand<Command>): void {
    if (count < this.#applied.length) return this.#compare(count, applied);
    if (count > this.#applied.length) {
      const message = `node ${applied.by} applies command ${count + 1}, but no node has applied the previous command`;
      return this.#report("Equal Replicas", message);
    }
    const before = this.#applied.at(-1);
    if (before !== undefined && applied.time < before.time) {
      const message = `command ${count + 1} has log time ${applied.time} on node ${applied.by}`;
      this.#report("Equal Replicas", `${message}, which is before the previous command's ${before.time}`);
    }
    this.#applied.push(applied);
    const { operation } = applied;
    if (operation === UNTRACKED) return;
    const earlier = this.#positions.get(operation);
    if (earlier === undefined) this.#positions.set(operation, count + 1);
    else this.#reportDuplicate(applied, earlier, count);
  }

  /** Records that a replica advanced its log time after `count` commands. */
  timePassed(count: number, time: number): void {
    const known = Math.max(this.#applied.at(-1)?.time ?? 0, this.#timeAdvances.at(-1)?.time ?? 0);
    if (time > known) this.#timeAdvances.push({ count, time }); // unless another replica got there first
  }

  /** Records that a replica has switched the machine's version after `count` commands. */
  switched(by: NodeId, count: number, { time, ...change }: Switch & { readonly time: number }): void {
    const first = this.#timeAdvances.find((advance) => advance.change?.to === change.to);
    if (first === undefined) {
      this.#timeAdvances.push({ count, time, change });
      return;
    }
    if (first.count === count) return;
    const message =
      `node ${by} switches to version ${change.to} after ${count} commands, but another node after ${first.count}`;
    this.#report("Equal Replicas", message);
  }

  /** Records that a replica has applied `count` commands up to log index `index`. */
  reached(by: NodeId, index: number, count: number): void {
    const at = this.#search(index);
    const known = this.#counts[at];
    if (this.#indexes[at] === index) {
      if (count === known) return;
    } else {
      // The index is new, so its count must lie between those of its neighbors.
      const next = this.#counts[at + 1] ?? count;
      this.#indexes.splice(at + 1, 0, index);
      this.#counts.splice(at + 1, 0, count);
      if (known <= count && count <= next) return;
    }
    this.#report(
      "Equal Replicas",
      `node ${by} has applied ${count} commands up to index ${index}, but other nodes have applied ${known} up to ` +
        `${this.#indexes[at]}`,
    );
  }

  /** The number of commands up to the snapshot index `index`. */
  countAt(index: number): number {
    return this.#counts[this.#search(index)];
  }

  /** Compares a replica's command with that of the first replica that reached this position. */
  #compare(count: number, applied: AppliedCommand<Command>): void {
    const { operation, reply, by, time } = applied;
    const first = this.#applied[count];
    const name = `command ${count + 1}`;
    if (first.operation !== operation || (operation === UNTRACKED && show(first.command) !== show(applied.command))) {
      const before = this.positionOf(operation);
      if (before !== NOT_APPLIED && before <= count) return this.#reportDuplicate(applied, before, count);
      const message = `${name} is ${describeCommand(applied)} on node ${by}, but ` +
        `${describeCommand(first)} on node ${first.by}`;
      this.#report("Equal Replicas", message);
    } else if (!equalReplies(first.reply, reply)) {
      const [ours, theirs] = [reply, first.reply].map((bytes) => show(bytes));
      this.#report(
        "Equal Replicas",
        `node ${by} replies ${ours} to ${name}, ${describeCommand(applied)}, but node ${first.by} replied ${theirs}`,
      );
    } else if (time !== first.time) {
      const message = `${name} has log time ${time} on node ${by}, but ${first.time} on node ${first.by}`;
      this.#report("Equal Replicas", message);
    }
  }

  #reportDuplicate(applied: AppliedCommand<Command>, before: number, count: number): void {
    const message = `node ${applied.by} applies ${describeCommand(applied)} twice, as commands ${before} and ` +
      `${count + 1}`;
    this.#report("Exactly Once", message);
  }

  /** The position of the greatest recorded index that is at most `index`. */
  #search(index: number): number {
    let low = 0;
    let high = this.#indexes.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.#indexes[middle] <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

function describeCommand<Command>({ command, operation }: AppliedCommand<Command>): string {
  return operation === UNTRACKED ? show(command) : `${show(command)} (operation ${operation})`;
}
