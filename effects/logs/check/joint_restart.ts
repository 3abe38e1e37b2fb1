// Detects that all nodes of a recorded log restart together, in states that they cannot have stored. That is how two
// tests in one log look, but also a storage that loses its data. The check cannot tell these apart, so a report with
// findings points at this line, and says how to mark the start of each test.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import type { Node } from "../../../core/node.ts";
import { entriesMatch } from "../../checks/entries.ts";
import { type LogEvent, peerMessageOf } from "../events/log_event.ts";

export class JointRestart {
  /** The line of the first restart of the first such group. */
  line: number | undefined;
  readonly #stepped = new Set<NodeId>();
  /** The nodes that have restarted, and have heard only from each other since. */
  readonly #restarts = new Map<NodeId, { readonly line: number; readonly hasOtherState: boolean }>();

  /** `before` is the state of the event's node. */
  take(event: LogEvent, before: Node | undefined): void {
    const { happened, line, node } = event;
    if (this.line !== undefined) return;
    if (happened.kind === "message") this.#stepped.add(node);
    if (this.#hasRejoined(event)) this.#restarts.delete(node);
    const isRestart = happened.kind === "state" && !happened.isRepeated && this.#stepped.has(node);
    if (!isRestart || before === undefined) return;
    const hasOtherState = !mayHaveStored(before, happened.state);
    if (hasOtherState || !this.#restarts.has(node)) this.#restarts.set(node, { line, hasOtherState });
    if (this.#haveAllRestarted(happened.state.configuration.voters)) this.line = this.#firstChangeOfMajority();
  }

  #hasKeptRunning(node: NodeId): boolean {
    return this.#stepped.has(node) && !this.#restarts.has(node);
  }

  /** Whether a restarted node hears from one that has kept running, so that both are in the same run. */
  #hasRejoined(event: LogEvent): boolean {
    if (!this.#restarts.has(event.node)) return false;
    const message = peerMessageOf(event);
    return message !== null && this.#hasKeptRunning(message.from);
  }

  #haveAllRestarted(voters: readonly NodeId[]): boolean {
    // The log of one node says nothing about its peers.
    if (this.#restarts.size === 1 && voters.length > 1) return false;
    return !voters.some((id) => this.#hasKeptRunning(id));
  }

  /**
   * The line of the first restart with another state, if most restarts have one. A majority suffices, because a node
   * that has received nothing may look the same in both tests.
   */
  #firstChangeOfMajority(): number | undefined {
    const changed = [...this.#restarts.values()].filter(({ hasOtherState }) => hasOtherState);
    return 2 * changed.length > this.#restarts.size ? Math.min(...changed.map(({ line }) => line)) : undefined;
  }
}

/** Whether a node that crashes in the state `before` may recover `state`. Its latest writes may be lost. */
function mayHaveStored(before: Node, { log, term }: Node): boolean {
  // A committed, durable entry can never be lost or replaced.
  const index = Math.min(before.commit, before.stable);
  const storedTerm = before.log.termAt(before.stable);
  const entryOf = (some: Log): EntryId => index > some.snapshot.index ? some.at(index) : some.snapshot;
  if (term < storedTerm || term > before.term || log.lastIndex < index) return false;

  const hasOtherEntry = before.log.knows(index) && log.knows(index) && !entriesMatch(entryOf(before.log), entryOf(log));
  const hasNewEntry = log.last.term >= before.log.last.term && log.lastIndex > before.log.lastIndex;
  return !hasOtherEntry && !hasNewEntry;
}
