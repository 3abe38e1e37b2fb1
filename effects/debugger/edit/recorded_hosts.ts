// Works out how each recorded state of a node came about, so that a fork or a shrunken run can repeat it.
//
// A log gives a node's full state at a restart, and at a "jump", where the state changes without a step (for example after
// lost lines). That state cannot be copied into an edited run, whose node has stored other entries. So `RecordedHosts`
// follows the unedited run and records an `Origin` for each state, and `repeatState` applies that origin to the edited run.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { step } from "../../../core/step.ts";
import { isCopy, isJustStarted, Restarts } from "../../logs/mod.ts";
import { jumpsOf } from "../timeline/packed_timeline.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { ForkedNode, type SentMessage } from "./forked_node.ts";
import { recover, type Recovery } from "./recovery.ts";
import { recoveryOf } from "./describe_recovery.ts";
import { eventsOfTimeline, type RunEvent, type StateEvent, type StepEvent } from "./run_events.ts";

/**
 * How a recorded state follows from the steps before it.
 *
 * @ignore
 */
export interface Origin {
  /** What the restart has kept and lost of the node's disk. Absent for a jump. */
  readonly recovery?: Recovery;
  /**
   * The summary (`summaryOf`) of the node just before the state. It is set if `recovery` cannot compute the state. The
   * recorded state can then only be copied, which is valid only if the edited node has this same summary.
   */
  readonly follows?: string;
}

/** Keeps a model of each node's host up to date with an unedited run. Pass it the run's events in order. */
export class RecordedHosts {
  readonly nodes = new Map<NodeId, ForkedNode>();
  readonly #events: () => Iterable<RunEvent>;
  #durableLines: ReadonlyMap<number, number> | null = null;

  /** `events` is read once more at the first restart, because a later delivery can prove that a write was durable. */
  constructor(events: () => Iterable<RunEvent>) {
    this.#events = events;
  }

  /** Returns the messages that the step has sent. */
  followStep(event: StepEvent): readonly SentMessage[] {
    return this.nodes.get(event.after.id)?.follow(event, event.line) ?? [];
  }

  /** Follows a start, a restart or a jump, and returns its origin. Returns null for the first state of a node. */
  followState({ line, state, type }: StateEvent): Origin | null {
    const host = this.nodes.get(state.id);
    if (type === "start" || host === undefined) {
      this.nodes.set(state.id, new ForkedNode(state, step));
      return null;
    }
    const follows = summaryOf(host.node);
    if (type === "jump") {
      host.jumpTo(state);
      return { follows };
    }
    this.#durableLines ??= durableLinesOf(this.#events());
    host.completeWritesUpTo(this.#durableLines.get(line) ?? 0);
    const recovery = recoveryOf(host.crash, state);
    const isExplained = summaryOf(recover(host.crash, recovery, state)) === summaryOf(state);
    host.begin(state, recovery);
    return isExplained ? { recovery } : { recovery, follows };
  }
}

/** The origin of each state in a timeline, by the step that follows it. A node's first state has none. */
export function originsIn(timeline: Timeline): ReadonlyMap<number, Origin> {
  const origins = new Map<number, Origin>();
  if (timeline.runs.length === timeline.nodes.length && jumpsOf(timeline).length === 0) return origins;
  const hosts = new RecordedHosts(() => eventsOfTimeline(timeline));
  for (const event of eventsOfTimeline(timeline)) {
    if (event.type === "step") hosts.followStep(event);
    const origin = "state" in event ? hosts.followState(event) : null;
    // A state's line is a fraction just below the number of the step that follows it.
    if (origin !== null) origins.set(Math.ceil(event.line), origin);
  }
  return origins;
}

/**
 * For the line of each restart, the last line whose write is known to have been durable. The hints of `replay` use the same
 * evidence, so both see the same losses.
 */
function durableLinesOf(events: Iterable<RunEvent>): ReadonlyMap<number, number> {
  const mayBeJoinedLogs = true;
  const restarts = new Restarts(mayBeJoinedLogs);
  for (const event of events) {
    if (event.type === "step") restarts.stepped(event);
    if (event.type === "start" || event.type === "restart") {
      const isResumed = !isJustStarted(event.state);
      restarts.started(event.state, event.line, isResumed);
    }
  }
  return restarts.durableLines();
}

/** Repeats a recorded change of state on a node of an edited run. Returns false if it no longer applies. */
export function repeatState(host: ForkedNode, recorded: Node, { follows, recovery }: Origin): boolean {
  const isAsRecorded = follows === summaryOf(host.node) && !hasOtherCommands(host.node, recorded);
  if (recovery === undefined) {
    if (isAsRecorded) host.jumpTo(recorded);
    return isAsRecorded;
  }
  host.begin(isAsRecorded ? recorded : recover(host.crash, recovery, recorded), recovery);
  return true;
}

/** A summary of a state for comparisons: its role, hard state, indexes and members, but no timers or payloads. */
function summaryOf({ applied, commit, configuration, log, role, snapshot, term, vote }: Node): string {
  const snapshotIndex = O.isSome(snapshot) ? snapshot.value.index : 0;
  const indexes = [log.snapshot.index, snapshotIndex, applied, commit, log.lastIndex];
  return [role, term, O.toNullable(vote), log.last.term, ...indexes, ...configuration.members].join();
}

/** Whether an edit has put another command at a position that both logs have. */
function hasOtherCommands({ log: a }: Node, { log: b }: Node): boolean {
  for (let index = Math.max(a.first, b.first); index <= Math.min(a.lastIndex, b.lastIndex); index++) {
    if (a.termAt(index) === b.termAt(index) && !isCopy(a.at(index), b.at(index))) return true;
  }
  return false;
}
