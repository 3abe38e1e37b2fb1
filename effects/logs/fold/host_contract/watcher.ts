// The interface of the watchers that `HostCheck` runs over a message log. Each watcher follows the steps of all nodes,
// and reports where the host (the program around the reducer) has broken certain rules of its contract.
import * as O from "fp-ts/lib/Option.js";
import type { Message } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { Outbox } from "../../../../core/outbox.ts";
import type { Quote } from "../../events/notes.ts";
import type { Observation } from "./mistake_facts.ts";
import { breachOf } from "./mistakes.ts";
import type { Breach } from "./rules.ts";

/** One call of the reducer, with the time and the line of its message. */
export interface HostStep {
  readonly before: Node;
  readonly message: Message;
  readonly after: Node;
  readonly outbox: Outbox;
  readonly at: number | null;
  readonly line: number;
}

/** A mistake of a host. The last quote is the line that shows it. */
export interface Finding {
  readonly mistake: Observation;
  readonly quotes: readonly Quote[];
  /** For an omission, the line at which it began. */
  readonly since?: number;
  /** Whether ticks that come too fast, on this node or another, would give the same finding. */
  readonly dependsOnPace?: boolean;
  /** For a restart, the line of the last durable write. It may have destroyed what the quoted write had stored. */
  readonly lastWrite?: number;
}

/** Watches the steps of all nodes for one group of mistakes. */
export interface Watcher {
  /** `isResumed` means that `start` cannot have returned the state, so the log lacks some of the node's steps. */
  started(node: Node, line: number, isResumed: boolean): void;
  stepped(step: HostStep): void;
  /** Called once, after the last line. */
  finish(): readonly Finding[];
}

/** Whether the node is in a state that `start` returns. */
export function isJustStarted(node: Node): boolean {
  const { electionElapsed, lead, log, pendingSnapshot, role, stable, timeout } = node;
  return role === "follower" && O.isNone(lead) && electionElapsed === 0 && O.isNone(timeout) &&
    stable === log.lastIndex && O.isNone(pendingSnapshot);
}

/** Keeps the first finding of each breach, because a mistake in a host usually repeats on every node. */
export class Findings {
  readonly #first = new Map<Breach, Finding>();

  add(mistake: Observation, ...quotes: readonly Quote[]): void {
    const breach = breachOf(mistake);
    if (breach !== null && !this.#first.has(breach)) this.#first.set(breach, { mistake, quotes });
  }

  get all(): readonly Finding[] {
    return [...this.#first.values()];
  }
}
