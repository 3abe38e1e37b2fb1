// Withdraws the findings about a host that an incomplete log could also explain.
//
// Line numbers prove that nothing is missing between two lines of a recorder. They cannot prove that for its end, that
// no whole process is missing, or in which order a node's processes ran. For example, a write that is never reported as
// durable looks like a bug of the host, but the report may just have been in the lost end of the file.
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import type { Finding } from "./watcher.ts";

/**
 * What the join knows about a run with numbered lines.
 *
 * @ignore
 */
export interface NumberedRun {
  /** The states before which steps may be missing: those that begin a process, or follow a gap. */
  readonly starts: ReadonlySet<Node>;
  /** The nodes whose processes may have run in another order. */
  readonly unordered: ReadonlySet<NodeId>;
  /** The nodes whose last process is known to have lost its end. */
  readonly truncated: ReadonlySet<NodeId>;
  /** Whether the numbers show a loss, or some node has no log. */
  readonly hasLostLines: boolean;
}

/** These compare a restart with the process before it. */
const RESTART_MISTAKES: readonly Finding["mistake"]["kind"][] = [
  "acknowledged-entries-lost",
  "restarts-empty",
  "term-lost",
  "vote-lost",
  "entries-lost",
  "entry-revived",
  "entry-changed",
  "commit-lost",
  "restart-with-other-members",
];

export class LostSteps {
  /** The nodes with a restart that would be a mistake, if the order of their processes were certain. */
  readonly doubted = new Set<NodeId>();
  /** By node, the latest line which shows that some of its steps are missing. */
  readonly #signs = new Map<NodeId, number>();

  constructor(readonly run: NumberedRun) {}

  /** Whether anything suggests that the log lacks steps. */
  get hasAny(): boolean {
    return this.run.hasLostLines || this.#signs.size > 0;
  }

  /** Notes that `line` shows that earlier steps of `node` are missing, such as a message that the node never sent. */
  addSign(node: NodeId, line: number): void {
    this.#signs.set(node, line);
  }

  /** Whether something suggests that steps of `node` are missing after `line`. */
  areAfter(node: NodeId, line: number): boolean {
    return this.run.truncated.has(node) || (this.#signs.get(node) ?? 0) > line;
  }

  /** Whether the finding must be withdrawn. A withdrawn restart adds its node to `doubted`. */
  explains({ mistake, since = 0 }: Finding): boolean {
    const { kind, node } = mistake;
    if (RESTART_MISTAKES.includes(kind) && this.run.unordered.has(node)) {
      this.doubted.add(node);
      return true;
    }
    // These measure time by the steps of the other nodes.
    if (kind === "no-ticks-while-busy" || kind === "no-ticks-while-leaderless") return this.hasAny;
    return (kind === "report-missing" || kind === "no-ticks-for-long") && this.areAfter(node, since);
  }
}
