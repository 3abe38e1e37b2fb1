// A host whose disk and state machine finish at once, and which reports every step.
import { type Message, type Node, type Outbox, step } from "../../../core/mod.ts";
import { drainHost, type Host, idsOf, tell } from "../../../effects/runtime/host/host.ts";

export interface NodeRunStep {
  readonly message: Message;
  readonly after: Node;
  readonly outbox: Outbox;
}

export class InstantHost {
  #host: Host;
  readonly #reducer: typeof step;

  /** `node` must have no write or apply in progress. */
  constructor(node: Node, onStep: (step: NodeRunStep) => void) {
    const { applied: index, configuration, id, log } = node;
    const machine = { index, term: log.termAt(index), configuration: idsOf(configuration) };
    this.#host = { id, node, machine, disk: { hardState: null, log, snapshot: null }, queue: [], pending: [] };
    this.#reducer = (before, message) => {
      const [after, outbox] = step(before, message);
      onStep({ message, after, outbox });
      return [after, outbox];
    };
  }

  /** Handles a message and all that follows from it on this node. Returns the messages for peers. */
  tell(message: Message): readonly Message[] {
    const [host, sent] = drainHost(tell(this.#host, message, this.#reducer), this.#reducer);
    this.#host = host;
    return sent;
  }

  /** Takes a snapshot that contains `data`, and compacts the log except for `keep` entries. */
  compact(data: Uint8Array<ArrayBuffer>, keep: number): void {
    const { machine } = this.#host;
    this.tell({ type: "SnapshotAvailable", ...machine, data });
    this.tell({ type: "Compact", index: Math.max(0, machine.index - keep) });
    this.#host = { ...this.#host, disk: { ...this.#host.disk, log: this.#host.node.log } };
  }
}
