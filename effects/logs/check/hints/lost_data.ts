// Finds nodes that have lost their data directory or acknowledged entries, in a server's default log (etcd, Consul and
// the like). Either the node says so itself, or it restarts with an empty log and rejoins a leader that has kept
// running. Neither argues from a missing line, so both apply to incomplete logs too.
import type { NodeId } from "../../../../core/entry.ts";
import type { LogGroup, NodeStatus } from "../../events/log_event.ts";
import type { FoundHint } from "./hint_facts.ts";
import type { Quote } from "../../events/notes.ts";

/** The nodes that have lost their data directory or acknowledged entries. */
export function findLostDataHints(group: LogGroup): readonly FoundHint[] {
  const finder = new LostDataFinder(group);
  for (const { happened, line, node } of group.events) {
    if (happened.kind === "remark" && happened.remark.type === "lostEntries") finder.takeAdmission(node, line);
    if (happened.kind === "status") finder.takeStatus(node, happened.status, line);
  }
  return [...finder.confirmed].map(([node, quotes]) => ({ facts: { kind: "lost-data", node }, quotes }));
}

class LostDataFinder {
  /** The proof for each node whose loss is certain. */
  readonly confirmed = new Map<NodeId, readonly Quote[]>();
  /** The latest term in which each node has led or followed a leader. */
  readonly #lastTerms = new Map<NodeId, { readonly term: number; readonly line: number }>();
  readonly #startLines = new Map<NodeId, number>();
  /** The nodes that have restarted empty. `activeLine` shows the term that they had before. */
  readonly #emptied = new Map<NodeId, { readonly activeLine: number; readonly quotes: readonly Quote[] }>();

  constructor(readonly group: LogGroup) {}

  /** The node itself says that entries are missing from its log. */
  takeAdmission(node: NodeId, line: number): void {
    if (this.confirmed.has(node)) return;
    const before = this.#emptied.get(node)?.quotes ?? [[this.#startLines.get(node) ?? 0, "it starts"]];
    this.confirmed.set(node, [...before, [line, "its log lacks entries that it acknowledged"]]);
  }

  takeStatus(node: NodeId, { isStart, last, leader, role, term = 0 }: NodeStatus, line: number): void {
    if (isStart) this.#startLines.set(node, line);
    const earlier = this.#lastTerms.get(node);
    const startsEmpty = isStart && last?.index === 0 && term === 0;
    if (startsEmpty && earlier !== undefined) {
      const quotes: Quote[] = [
        [earlier.line, `it is in term ${earlier.term}`],
        [line, "it restarts with an empty log"],
      ];
      this.#emptied.set(node, { activeLine: earlier.line, quotes });
      this.#lastTerms.delete(node);
    } else if (term > 0 && (leader || role === "leader")) {
      this.#lastTerms.set(node, { term, line });
    }
    if (leader && leader !== node) this.#checkRejoin(node, leader, line);
  }

  /** An empty restart is harmless if the whole cluster was created again. It was not if the leader has kept running. */
  #checkRejoin(node: NodeId, leader: NodeId, line: number): void {
    const emptied = this.#emptied.get(node);
    if (emptied === undefined || this.confirmed.has(node) || this.#emptied.has(leader)) return;
    const leaderHasSurvived = (this.#startLines.get(leader) ?? Infinity) < emptied.activeLine;
    if (!leaderHasSurvived) return;
    this.confirmed.set(node, [...emptied.quotes, [line, `it rejoins under leader ${this.group.nameOf(leader)}`]]);
  }
}
