// A simulated computer, not to be confused with a state machine. Its process can be paused and crashed, its disk loses
// unsynced writes, and an observer checks every step and every message. `AppHost` runs a bare node on it, and `Deployment`
// a whole program.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import { Log } from "../../../../core/log.ts";
import type { Node } from "../../../../core/node.ts";
import type { HostView } from "../../../checks/invariants/mod.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import {
  type DiskOperation,
  type MemoryDisk,
  memoryDisk,
  type MemoryDiskOptions,
} from "../../../base/disk/memory_disk.ts";
import type { Recorder } from "../../../runtime/node/contract/settings.ts";
import type { Random } from "../../../base/random/random.ts";
import type { Storage } from "../../../runtime/storage/storage.ts";
import {
  MAX_REDIAL_MS,
  MIN_SILENCE_MS,
  redialMs,
  WATCH_CONNECTIONS,
  type WatchingHandler,
} from "../../../runtime/transport/connection_watcher.ts";
import { decodeRefusal } from "../../../runtime/transport/refusal.ts";
import type { OpenTransport, Transport } from "../../../runtime/transport/transport.ts";
import type { Observer } from "../observe/observer.ts";
import { ComponentFaults } from "./component_faults.ts";
import { Gate } from "./gate.ts";
import { HostClock } from "./host_clock.ts";
import { storageOn } from "./inspect.ts";

export interface MachineOptions {
  /** True simulated time. */
  readonly clock: Clock;
  readonly random: Random;
  readonly observer: Observer;
  /** The maximum relative error of the clock's rate. Default: 0. */
  readonly clockDrift?: number;
  /** Whether the wall clock jumps by a few seconds, as after NTP steps. Default: false. */
  readonly hasClockSteps?: boolean;
  /** Called during each file operation of the running process, which it may crash. */
  readonly onOperation?: (operation: DiskOperation) => void;
}

export interface ProcessHooks {
  /** Also receives the steps. A crash leaves its recording unfinished. */
  readonly recorder?: Recorder;
  /** Called when a peer's message arrives. */
  readonly arrived?: (from: NodeId) => void;
  /** Called when the node reports a peer for a protocol violation or a rolled-back data directory. */
  readonly accused?: (from: NodeId, reason: string) => void;
}

/** One run of a program on a machine. */
export interface Process {
  /** The settings that make a node run in this process. */
  readonly settings: { clock: Clock; storage: Storage; transport: Transport; recorder: Recorder };
  readonly gate: Gate;
  isDead: boolean;
}

export class Machine implements HostView {
  incarnation = 0;
  node: Node | null = null;
  observer: Observer;
  /** Null while the machine is down. */
  process: Process | null = null;
  /** The gate of the current or the next process. */
  gate: Gate;
  disk: MemoryDisk;
  /** The minimum and maximum duration of an fsync. */
  syncMs: readonly [number, number] = [0.1, 2];
  /** An injected error of the wall clock. */
  clockErrorMs = 0;
  readonly faults = new ComponentFaults();
  /** The clock's rate relative to true time. */
  readonly rate: number;
  /** The size of the disk after a crash. */
  protected capacity = Infinity;
  /** The number of disk operations until a scheduled crash; negative if none is scheduled. */
  protected operationsLeft = -1;
  readonly #options: MachineOptions;
  #transport: OpenTransport | null = null;
  #lastLog = Log.after();

  /** Creates a stopped machine with an empty disk. With discovery, `id` is set when the node starts. */
  constructor(public id: NodeId, options: MachineOptions) {
    this.#options = options;
    const { clock, clockDrift = 0, random } = this.#options;
    this.observer = options.observer;
    this.rate = 1 + (2 * random.next() - 1) * clockDrift;
    this.gate = new Gate(clock, random);
    this.disk = memoryDisk(this.#diskOptions());
  }

  log(): Log {
    return this.node?.log ?? this.#lastLog;
  }

  /** Starts a process on the existing disk. The caller starts a node with its settings. */
  boot(network: Transport, hooks: ProcessHooks = {}): Process {
    const { gate, rate } = this;
    const machine = this.#options.hasClockSteps ? this.id : undefined;
    const clock = new HostClock(this.#options.clock, gate, { machine, rate, errorMs: () => this.clockErrorMs });
    const isDead = (): boolean => process.isDead;
    const transport = this.#gated(network, isDead, hooks);
    const recorder = this.#recorder(isDead, hooks);
    const process = {
      settings: { clock, storage: storageOn(this.disk, clock), transport, recorder },
      gate,
      isDead: false,
    };
    this.incarnation++;
    this.process = process;
    return this.process;
  }

  /** Cuts the power. The process never runs again, and each unsynced write is lost, torn or kept. */
  crash(): void {
    if (this.process === null) return;
    this.process.isDead = true;
    this.gate.freeze();
    this.gate = new Gate(this.#options.clock, this.#options.random);
    this.replaceDisk(this.disk);
    void this.#transport?.close();
    this.#lastLog = this.log();
    this.process = null;
    this.node = null;
    this.#transport = null;
    this.observer.crashed(this);
  }

  /** Gives a stopped machine a copy of `source`, as a power failure would leave it. */
  replaceDisk(source: MemoryDisk): void {
    this.disk = source.crash(this.#options.random, this.#diskOptions());
  }

  #diskOptions(): MemoryDiskOptions {
    const { clock, random } = this.#options;
    const { gate } = this;
    // A crash replaces the gate. The dead process may still use its old disk, without any effect on the machine.
    const isCurrent = (): boolean => gate === this.gate;
    return {
      capacity: this.capacity,
      onSync: () =>
        new Promise((resolve) => {
          const [minMs, maxMs] = this.syncMs;
          clock.after(minMs + random.next() * (maxMs - minMs), () => {
            if (isCurrent()) this.faults.hungDisks.pass(() => gate.pass(resolve));
            else resolve();
          });
        }),
      onOperation: (operation) => {
        if (isCurrent()) this.#options.onOperation?.(operation); // which may crash the machine
        if (!isCurrent() || this.operationsLeft < 0) return;
        if (this.operationsLeft-- === 0) this.crash();
      },
    };
  }

  #recorder(isDead: () => boolean, { recorder }: ProcessHooks): Recorder {
    return {
      begin: (node, outbox) => {
        if (isDead()) return;
        this.id = node.id;
        this.node = node;
        recorder?.begin(node, outbox);
        this.observer.started(this, node, outbox);
      },
      folded: (message, after, outbox) => {
        const before = this.node;
        if (isDead() || before === null) return;
        this.node = after;
        recorder?.folded(message, after, outbox);
        this.observer.stepped(this, before, message, after, outbox);
      },
      close: (why) => isDead() ? Promise.resolve() : recorder?.close(why) ?? Promise.resolve(),
    };
  }

  /** Wraps a transport so that a paused process receives nothing and a crashed process sends nothing. */
  #gated(network: Transport, isDead: () => boolean, hooks: ProcessHooks): Transport {
    const { gate } = this;
    return {
      open: async (local, handler) => {
        if (isDead()) return E.left({ type: "TransportError", message: "The machine is down." });
        const opened = await network.open(local, gatedHandler(handler, gate, isDead, hooks));
        if (E.isLeft(opened)) return opened;
        const transport = opened.right;
        const send = transport.send.bind(transport);
        const sendSnapshot = transport.sendSnapshot.bind(transport);
        transport.send = (message) => {
          if (!isDead()) this.observer.released(message, this);
          send(message);
        };
        transport.sendSnapshot = (message, file, signal) => {
          if (!isDead()) this.observer.released(message, this);
          return sendSnapshot(message, file, signal);
        };
        if (isDead()) await transport.close();
        else this.#transport = transport;
        return opened;
      },
    };
  }
}

function gatedHandler(
  handler: WatchingHandler,
  gate: Gate,
  isDead: () => boolean,
  { accused, arrived }: ProcessHooks,
): WatchingHandler {
  const whileAlive = (work: () => void): void =>
    gate.pass(() => {
      if (!isDead()) work();
    });
  return {
    [WATCH_CONNECTIONS]: () => {
      const watcher = handler[WATCH_CONNECTIONS]?.();
      return watcher && {
        closed: (peer) => whileAlive(() => watcher.closed(peer)),
        exited: (peer) => whileAlive(() => watcher.exited(peer)),
        outboundClosed: (peer) => whileAlive(() => watcher.outboundClosed(peer)),
      };
    },
    [MAX_REDIAL_MS]: (peer) => redialMs(handler, peer, Infinity),
    [MIN_SILENCE_MS]: handler[MIN_SILENCE_MS],
    admit: (peer) => {
      if (isDead()) return E.left("The node is down.");
      const admitted = handler.admit(peer);
      const refusal = E.isLeft(admitted) ? decodeRefusal(admitted.left) : undefined;
      if (refusal?.code === "RolledBack" && refusal.node === peer.id) accused?.(peer.id, refusal.message);
      return admitted;
    },
    receive: (from, messages, violation) =>
      whileAlive(() => {
        arrived?.(from);
        handler.receive(from, messages, (reason) => {
          accused?.(from, reason);
          violation(reason);
        });
      }),
    request: async (from, payload) => {
      await gate.passed();
      return await (isDead() ? new Promise(() => {}) : handler.request(from, payload));
    },
    offerSnapshot: (from, message, size) =>
      gate.frozen || isDead() ? E.left("The node is not responding.") : handler.offerSnapshot(from, message, size),
    snapshotReceived: (from, message) => whileAlive(() => handler.snapshotReceived(from, message)),
    unreachable: (peer) => whileAlive(() => handler.unreachable(peer)),
  };
}
