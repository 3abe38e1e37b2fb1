// Turns the events and steps of a log into the public `NodeEvent`s, for both functions named `readLog`.
import type { NodeId } from "../../../core/entry.ts";
import type { Message, Node } from "../../recorder/mod.ts";
import type { NativeHappened } from "../events/native_event.ts";
import { malformedError } from "../native/describe_malformed.ts";
import type { LogStep } from "./log_fold.ts";

/** What happens to a node in a message log, as {@linkcode readLog} returns it. `line` counts from 1. */
export type NodeEvent =
  /** The node has this state from here on: its first one, or the one that it has recovered after a restart. */
  | { readonly type: "Started"; readonly node: NodeId; readonly state: Node; readonly line: number }
  /** The node receives this message, which is the second argument of `step`. */
  | { readonly type: "Received"; readonly node: NodeId; readonly message: Message; readonly line: number };

export class NodeEventReporter {
  /**
   * A recorder's header implies a new node for every voter, also for those that run in other processes. Such a start counts
   * only once the node receives a message.
   */
  readonly #implied = new Map<NodeId, NodeEvent & { readonly type: "Started" }>();

  /** `report` gets each event with the state that its node has afterwards. */
  constructor(
    readonly report: (event: NodeEvent, after: Node) => void,
    readonly log: { readonly hasAllNodes: boolean },
  ) {}

  /** Reports a state. Throws for a malformed input. */
  take(node: NodeId, happened: NativeHappened, place: { readonly file: string; readonly line: number }): void {
    if (happened.kind === "malformed") throw malformedError(node, happened.malformed, place);
    if (happened.kind !== "state") return;
    const { isHandwritten, state } = happened;
    const start = { type: "Started", node, state, line: place.line } as const;
    this.#implied.delete(node);
    if (isHandwritten || this.log.hasAllNodes || state.term > 0) this.report(start, state);
    else this.#implied.set(node, start);
  }

  takeSteps(node: NodeId, steps: readonly LogStep[], line: number): void {
    for (const { after, message } of steps) {
      const start = this.#implied.get(node);
      if (start !== undefined) this.report(start, start.state);
      this.#implied.delete(node);
      this.report({ type: "Received", node, message, line }, after);
    }
  }
}
