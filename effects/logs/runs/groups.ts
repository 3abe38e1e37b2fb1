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

/** Splits a table-driven unit test into its rows, each of which builds its nodes again. */
export function splitRows(events: Events): readonly Events[] {
  const starts = [0];
  /** The highest term that each node has shown in this row. */
  const terms = new Map<NodeId, number>();
  events.forEach((event, i) => {
    const { happened, node } = event;
    const isNewCluster = happened.kind === "marker" && happened.marker === "newCluster";
    const startsAgain = isStart(event) && terms.has(node);
    const soughtTerm = termOfCampaign(event, events, i);
    const repeatsTerm = soughtTerm !== null && soughtTerm <= (terms.get(node) ?? 0);
    if (isNewCluster || startsAgain || repeatsTerm) {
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

/** If `event`, at `position`, is a node's timeout: the term of the vote request that follows it. Otherwise null. */
function termOfCampaign({ happened, node }: LogEvent, events: Events, position: number): number | null {
  if (happened.kind !== "message" || happened.message.type !== "Campaign") return null;
  const request = events.slice(position + 1, position + MAX_LOOKAHEAD).map(peerMessageOf).find(Boolean);
  const isVoteRequest = request?.type === "RequestVote" || request?.type === "RequestPreVote";
  return isVoteRequest && request.from === node ? request.term : null;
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
  /** The nodes that have started afresh, since position `at`, while no other active node has done anything. */
  let pending: { readonly at: number; readonly restarted: Set<NodeId> } | null = null;
  for (let i = 0; i < events.length; i++) {
    const event = events.get(i);
    const { node } = event;
    if (active.has(node) && isFreshStart(event)) {
      pending ??= { at: i, restarted: new Set() };
      pending.restarted.add(node);
    } else if (active.has(node) && !pending?.restarted.has(node) && !mayPrecedeStart(event)) {
      pending = null; // this node has stayed up
    }

    const isActivity = node !== 0 && !isStart(event) && !mayPrecedeStart(event);
    if (isActivity && pending === null) active.add(node);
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
function isFreshStart({ happened }: LogEvent): boolean {
  if (happened.kind === "marker") return happened.marker === "start";
  return happened.kind === "status" && happened.status.isStart === true && (happened.status.term ?? 0) <= 1;
}

/**
 * Splits events by the sets of nodes that talk to each other, or are stated as voters together. A node that talks to
 * nobody is a group only if it leads. If the log `hidesLinks`, all applied commands stay together.
 */
export function splitGroups(events: Events, hidesLinks: boolean): readonly Events[] {
  const graph = new NodeGraph();
  for (const event of events) graph.add(event);
  const roots = graph.roots();
  if (roots.size <= 1) return [events];

  const groups = new Map<NodeId | "applied", number[]>();
  events.forEach((event, i) => {
    const node = subjectOf(event);
    if (node === 0) {
      // An unreadable line may belong to any group.
      for (const root of roots) pushTo(groups, root, i);
    } else {
      pushTo(groups, hidesLinks && event.happened.kind === "applied" ? "applied" : graph.rootOf(node), i);
    }
  });
  return [...groups.values()].map((indexes) => events.select(indexes));
}

/** The node that determines the group of an event. */
function subjectOf({ happened, node }: LogEvent): NodeId {
  if (happened.kind === "voters") return happened.voters[0];
  return happened.kind === "applied" ? happened.applied.node : node;
}

/** A union-find structure over the nodes that events connect. */
class NodeGraph {
  readonly #parents = new Map<NodeId, NodeId>();
  /** The nodes that talk to another one, or lead. */
  readonly #active = new Set<NodeId>();

  add(event: LogEvent): void {
    const { happened } = event;
    if (happened.kind === "voters") {
      for (const id of happened.voters) this.#unite(happened.voters[0], id);
    }
    const [first, ...others] = nodesOf(event);
    if (happened.kind === "status" && happened.status.role === "leader") this.#active.add(first);
    for (const other of others.filter((id) => id !== first)) {
      this.#active.add(first).add(other);
      this.#unite(first, other);
    }
  }

  /** One node for each set that has an active one. */
  roots(): ReadonlySet<NodeId> {
    return new Set([...this.#active].map((node) => this.rootOf(node)));
  }

  rootOf(node: NodeId): NodeId {
    let root = node;
    while ((this.#parents.get(root) ?? root) !== root) root = this.#parents.get(root) ?? root;
    if (root !== node) this.#parents.set(node, root);
    return root;
  }

  #unite(a: NodeId, b: NodeId): void {
    this.#parents.set(this.rootOf(b), this.rootOf(a));
  }
}

/** The nodes that send messages in a unit test and never receive one. The test itself may be playing them. */
export function playedNodes(events: Events): ReadonlySet<NodeId> {
  const receivers = new Set(events.map(({ node }) => node));
  return new Set(events.map((event) => peerMessageOf(event)?.from ?? 0).filter((id) => id !== 0 && !receivers.has(id)));
}
