// Splits the events of a log that has several Raft groups at once, such as TinyKV's regions. A group is a set of nodes
// that messages or statements of voters connect. Splitting too often only makes a group look like a log whose start is
// missing, which can hide a violation but not invent one.
import type { NodeId } from "../../../core/entry.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import type { Events, LogEvent } from "../events/log_event.ts";
import { nodesOf } from "../events/event_nodes.ts";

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
