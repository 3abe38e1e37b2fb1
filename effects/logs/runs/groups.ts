// Splits the events of a log into the Raft groups that can be checked on their own.
//
// One log can hold many clusters under the same ids: one per test, one per row of a table-driven test, or one per
// deployment. It can also hold several groups at once, such as TinyKV's regions. Splitting too often only makes a group
// look like a log whose start is missing, which can hide a violation but not invent one.
import type { NodeId } from "../../../core/entry.ts";
import { TINYKV_BOOTSTRAP } from "../../checks/mod.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { FORMATS, type LogFormat } from "../events/format_traits.ts";
import { type Events, type LogEvent, peerMessageOf } from "../events/log_event.ts";
import { nodesOf } from "../events/event_nodes.ts";

/** Whether the events of a Go test may come from a test that calls `Step` itself, rather than from running servers. */
export function isUnitTest(format: LogFormat, events: Events): boolean {
  const first = events.map(peerMessageOf).find((message) => message?.type === "RequestVote");
  const isStore = first !== undefined && first.last.index === TINYKV_BOOTSTRAP && first.term > TINYKV_BOOTSTRAP;
  return FORMATS[format].hasUnitTests === true && !isStore;
}

/** Splits a unit test where it builds its nodes again. */
export function splitRows(events: Events): readonly Events[] {
  const starts = [0];
  /** The highest term that each node has shown in this row. */
  const terms = new Map<NodeId, number>();
  events.forEach((event, i) => {
    const { happened, node } = event;
    const isCampaign = happened.kind === "message" && happened.message.type === "Campaign";
    const request = isCampaign ? events.slice(i + 1, i + MAX_LOOKAHEAD).map(peerMessageOf).find(Boolean) : null;
    const repeatsTerm = (request?.type === "RequestVote" || request?.type === "RequestPreVote") &&
      request.from === node && request.term <= (terms.get(node) ?? 0);
    if (
      repeatsTerm || (isStart(event) && terms.has(node)) ||
      (happened.kind === "marker" && happened.marker === "newCluster")
    ) {
      starts.push(i);
      terms.clear();
    }
    const message = peerMessageOf(event);
    if (isStart(event)) terms.set(node, 0);
    if (message === null || message.type === "RequestPreVote" || message.type === "RequestPreVoteResponse") return;
    terms.set(message.from, Math.max(message.term, terms.get(message.from) ?? 0));
    terms.set(node, terms.get(node) ?? 0);
  });
  return splitAt(events, starts);
}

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
  const active = new Set<NodeId>();
  let pending: { readonly at: number; readonly restarted: Set<NodeId> } | null = null;
  for (let i = 0; i < events.length; i++) {
    const event = events.get(i);
    const { node } = event;
    if (isFreshStart(event) && active.has(node)) (pending ??= { at: i, restarted: new Set() }).restarted.add(node);
    else if (active.has(node) && !pending?.restarted.has(node) && !mayPrecedeStart(event)) pending = null;
    if (node !== 0 && !isStart(event) && !mayPrecedeStart(event) && pending === null) active.add(node);
    if (pending !== null && 2 * pending.restarted.size > active.size) {
      starts.push(pending.at);
      active.clear();
      pending = null;
    }
  }
  return splitAt(events, starts);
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
function isFreshStart(event: LogEvent): boolean {
  const { happened } = event;
  return isStart(event) &&
    (happened.kind === "status"
      ? (happened.status.term ?? 0) <= 1
      : happened.kind === "marker" && happened.marker === "start");
}

/**
 * Splits events by the sets of nodes that talk to each other, or are stated as voters together. A node that talks to
 * nobody is a group only if it leads. If the log `hidesLinks`, all applied commands stay together.
 */
export function splitGroups(events: Events, hidesLinks: boolean): readonly Events[] {
  const parents = new Map<NodeId, NodeId>();
  const rootOf = (node: NodeId): NodeId => {
    let root = node;
    for (let parent; (parent = parents.get(root) ?? root) !== root;) root = parent;
    if (root !== node) parents.set(node, root);
    return root;
  };
  const linked = new Set<NodeId>();
  for (const event of events) {
    if (event.happened.kind === "voters") {
      for (const id of event.happened.voters) parents.set(rootOf(id), rootOf(event.happened.voters[0]));
    }
    const [first, ...others] = nodesOf(event);
    if (event.happened.kind === "status" && event.happened.status.role === "leader") linked.add(first);
    for (const other of others.filter((id) => id !== first)) {
      linked.add(first).add(other);
      parents.set(rootOf(other), rootOf(first));
    }
  }
  const roots = new Set([...linked].map(rootOf));
  if (roots.size <= 1) return [events];
  const groups = new Map<NodeId, number[]>();
  events.forEach(({ happened, node: own }, i) => {
    const node = happened.kind === "voters"
      ? happened.voters[0]
      : happened.kind === "applied"
      ? happened.applied.node
      : own;
    // An unreadable line may belong to any group.
    if (node === 0) { for (const root of roots) pushTo(groups, root, i); }
    else pushTo(groups, hidesLinks && happened.kind === "applied" ? 0 : rootOf(node), i);
  });
  return [...groups.values()].map((indexes) => events.select(indexes));
}

/** The nodes that send messages in a unit test and never receive one. The test itself may be playing them. */
export function playedNodes(events: Events): ReadonlySet<NodeId> {
  const receivers = new Set(events.map(({ node }) => node));
  return new Set(events.map((event) => peerMessageOf(event)?.from ?? 0).filter((id) => id !== 0 && !receivers.has(id)));
}
