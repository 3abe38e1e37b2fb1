// One host, its replicated commands and the requests of its clients.
import * as E from "fp-ts/lib/Either.js";
import type {
  ConfigurationIds,
  Log,
  Message,
  Node,
  NodeId,
  Options,
  Outbox,
  StartError,
  Ticket,
} from "../../../../core/mod.ts";
import { type DurableState, EMPTY_DISK, type Host, startHost } from "../../../../effects/runtime/host/host.ts";
import type { HostView } from "../../../../effects/testing/invariants/mod.ts";
import type { Proposed, ReadyRead } from "./clients.ts";
import { CommandList } from "./command_list.ts";

export class Server implements HostView {
  host: Host;
  readonly state: CommandList;
  /** Whether a write waits for the command `flush`. */
  slowDisk = false;
  /** Whether committed entries wait for the command `apply`. */
  slowMachine = false;
  /** Whether the node is running. A fault or a crash stops it. */
  running = true;
  /** Self-addressed messages awaiting delivery. */
  own: readonly Message[] = [];
  /** Proposals that have been appended to the node's log. */
  proposed: readonly Proposed[] = [];
  /** The tickets of pending reads, by context. */
  asked: ReadonlyMap<string, Ticket> = new Map();
  /** Reads that wait for the state machine. */
  reads: readonly ReadyRead[] = [];
  /** The number of times the node has started. */
  incarnation = 1;

  /** Starts node `id` with an empty disk, in `configuration`. */
  constructor(readonly id: NodeId, public options: Options, configuration: ConfigurationIds) {
    this.state = new CommandList(configuration);
    const started = this.#start(EMPTY_DISK);
    if (E.isLeft(started)) throw new Error(`Cannot start: ${JSON.stringify(started.left)}.`);
    this.host = started.right[0];
  }

  /** The node, as of its last step. */
  get node(): Node {
    return this.host.node;
  }

  log(): Log {
    return this.node.log;
  }

  /** Discards all volatile state, and returns the number of lost writes. */
  crash(): number {
    const { disk: { snapshot }, queue: { length: lost } } = this.host;
    // A snapshot may have become durable without being restored.
    if (snapshot !== null && snapshot.index > this.state.machine.index) this.state.restore(snapshot);
    this.running = false;
    this.own = [];
    this.proposed = [];
    this.reads = [];
    this.asked = new Map();
    this.host = { ...this.host, queue: [], pending: [] };
    return lost;
  }

  /** Restarts the node from its disk. */
  restart(): E.Either<StartError, Outbox> {
    return E.map(([host, outbox]: readonly [Host, Outbox]): Outbox => {
      this.incarnation++;
      this.running = true;
      this.host = host;
      return outbox;
    })(this.#start(this.host.disk));
  }

  #start(disk: DurableState): ReturnType<typeof startHost> {
    return startHost({ id: this.id, options: this.options }, disk, this.state.machine);
  }
}
