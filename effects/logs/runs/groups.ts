// Splits a log in time, wherever its whole cluster is created again under the same ids. Each such cluster is a
// deployment. `unit_tests.ts` splits the rows of a test, and `connected_groups.ts` the groups that run at once.
//
// Splitting too often only makes a part look like a log whose start is missing, which can hide a violation but not
// invent one.
import type { NodeId } from "../../../core/entry.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import type { Events, LogEvent } from "../events/log_event.ts";

export function splitAt(events: Events, starts: readonly number[]): readonly Events[] {
  return starts.map((start, i) => events.slice(start, starts[i + 1]));
}

/** The events between a campaign and its first delivered request: its sends, and the node's own remarks. */
export const MAX_LOOKAHEAD = 32;

/**
 * Splits a log where the whole cluster is created again. A single node that comes back without its state is a fault,
 * provided that another node stayed up.
 */
export function splitDeployments(events: Events): readonly Events[] {
  const starts = [0];
  let deployment = new Deployment();
  for (let i = 0; i < events.length; i++) {
    const nextStart = deployment.take(events.get(i), i);
    if (nextStart === null) continue;
    starts.push(nextStart);
    deployment = new Deployment();
  }
  return splitAt(events, starts);
}

/** Watches one cluster until most of its nodes have started afresh. */
class Deployment {
  /** The nodes that have done anything besides starting. */
  readonly #active = new Set<NodeId>();
  /** The nodes that have started afresh since position `at`, while no other active node has done anything. */
  #restarts: { readonly at: number; readonly nodes: Set<NodeId> } | null = null;

  /** Takes the event at position `at`. Returns the position at which the next deployment has begun, or null. */
  take(event: LogEvent, at: number): number | null {
    const { node } = event;
    if (this.#active.has(node)) this.#takeFromActiveNode(event, at);
    if (this.#restarts !== null) return 2 * this.#restarts.nodes.size > this.#active.size ? this.#restarts.at : null;
    const isActivity = node !== 0 && !isStart(event) && !mayPrecedeStart(event);
    if (isActivity) this.#active.add(node);
    return null;
  }

  #takeFromActiveNode(event: LogEvent, at: number): void {
    if (isFreshStart(event)) {
      this.#restarts ??= { at, nodes: new Set() };
      this.#restarts.nodes.add(event.node);
      return;
    }
    const hasStayedUp = !this.#restarts?.nodes.has(event.node) && !mayPrecedeStart(event);
    if (hasStayedUp) this.#restarts = null;
  }
}

/** A cluster states its voters before its first message, so that statement ends the previous part. Moves it. */
export function withOwnVoters(parts: readonly Events[]): readonly Events[] {
  let moved: Events = LazyList.of([]);
  return parts.map((own, i) => {
    const part = LazyList.concat([moved, own]);
    const end = i === parts.length - 1
      ? part.length
      : part.findLastIndex(({ happened }) => happened.kind !== "voters") + 1;
    moved = part.slice(end);
    return part.slice(0, end);
  });
}

/** A starting process may log its role or its peers before the line that marks its start. */
function mayPrecedeStart({ happened }: LogEvent): boolean {
  return happened.kind === "remark" || (happened.kind === "status" && (happened.status.term ?? 0) <= 1);
}

export function isStart({ happened }: LogEvent): boolean {
  return happened.kind === "status"
    ? happened.status.isStart === true
    : happened.kind === "marker" && (happened.marker === "start" || happened.marker === "restart");
}

/** A start that does not show an earlier term. A restore from a backup starts in term 1. */
function isFreshStart({ happened }: LogEvent): boolean {
  if (happened.kind === "marker") return happened.marker === "start";
  return happened.kind === "status" && happened.status.isStart === true && (happened.status.term ?? 0) <= 1;
}
