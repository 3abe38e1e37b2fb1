// A node of a reducer cluster, with its disk and state machine. Subclasses add a state and unusual disk behavior.
import * as E from "fp-ts/lib/Either.js";
import type { Log, Message, Node, NodeId, Options, Outbox, Persist, StartError } from "../../../core/mod.ts";
import {
  apply,
  bootHost,
  type DurableState,
  flush,
  type Host,
  type HostStep,
  type Machine,
  runEffects,
  type Work,
} from "../../../effects/host/pure_host.ts";

export class ReducerHost {
  /** The number of starts. */
  incarnation = 0;
  /** Null while the host is down. */
  node: Node | null = null;
  /** The writes that are not durable yet, oldest first. */
  queue: readonly Persist[] = [];
  /** The entries and snapshots that are not applied yet, oldest first. */
  pending: readonly Work[] = [];
  /** Whether writes wait for an explicit `flush`, instead of completing when the cluster finishes the host's work. */
  slowDisk = false;
  /** The same for applies. */
  slowMachine = false;
  /** The maximum number of entries that one `Applied` reports when the cluster finishes the host's work. */
  applyBatch = Infinity;
  /** Whether a batch of writes delivers only its last `Persisted`. */
  groupCommit = false;

  constructor(readonly id: NodeId, public options: Options, public disk: DurableState, public machine: Machine) {}

  /** The node's log, or the log on disk while the node is down. */
  log(): Log {
    return (this.node ?? this.disk).log;
  }

  /** Starts the node from its disk. The caller executes the outbox. */
  start(): E.Either<StartError, readonly [Node, Outbox]> {
    const started = bootHost({ id: this.id, options: this.options }, this.disk, this.machine);
    if (E.isLeft(started)) return started;
    const [{ node }, outbox] = started.right;
    this.incarnation++;
    return E.right([this.node = node, outbox]);
  }

  /** Discards all volatile state. */
  crash(): void {
    [this.node, this.queue, this.pending] = [null, [], []];
  }

  /** Executes an outbox and returns the messages to send immediately. */
  run(outbox: Outbox): readonly Message[] {
    return this.perform((host) => runEffects(host, outbox));
  }

  /** Makes the oldest write durable and returns its `then` messages. */
  flush(): readonly Message[] {
    return this.perform(flush);
  }

  /** Applies the next entry or snapshot and returns the reports for the node. */
  apply(): readonly Message[] {
    return this.perform((host) => apply(host, 1));
  }

  /** Runs an operation of the in-memory host, unless the node is down. */
  protected perform(operation: (host: Host) => HostStep): readonly Message[] {
    const { disk, id, machine, node, pending, queue } = this;
    if (node === null) return [];
    const [after, messages] = operation({ disk, id, machine, node, pending, queue });
    ({ disk: this.disk, machine: this.machine, pending: this.pending, queue: this.queue } = after);
    return messages;
  }
}
