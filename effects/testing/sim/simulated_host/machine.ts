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
import type { OpenTransport, Transport } from "../../../runtime/transport/transport.ts";
import type { Observer } from "../observe/observer.ts";
import { ComponentFaults } from "./component_faults.ts";
import { Gate } from "./gate.ts";
import { HostClock } from "./host_clock.ts";
import { storageOn } from "./inspect.ts";
import { gatedHandler, reportSends, type TrafficHooks } from "./gated_handler.ts";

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

export interface ProcessHooks extends TrafficHooks {
  /** Also receives the steps. A crash leaves its recording unfinished. */
  readonly recorder?: Recorder;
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
    const { gate } = this;
    return {
      capacity: this.capacity,
      onSync: () => new Promise((resolve) => this.#sync(gate, resolve)),
      onOperation: (operation) => this.#onOperation(gate, operation),
    };
  }

  /** A crash replaces the gate. The dead process may still use its old disk, without any effect on the machine. */
  #isCurrent(gate: Gate): boolean {
    return gate === this.gate;
  }

  #sync(gate: Gate, complete: () => void): void {
    const { clock, random } = this.#options;
    const [minMs, maxMs] = this.syncMs;
    clock.after(minMs + random.next() * (maxMs - minMs), () => {
      if (this.#isCurrent(gate)) this.faults.hungDisks.pass(() => gate.pass(complete));
      else complete();
    });
  }

  #onOperation(gate: Gate, operation: DiskOperation): void {
    if (this.#isCurrent(gate)) this.#options.onOperation?.(operation); // which may crash the machine
    if (!this.#isCurrent(gate) || this.operationsLeft < 0) return;
    const isDue = this.operationsLeft === 0;
    this.operationsLeft--;
    if (isDue) this.crash();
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
        reportSends(transport, (message) => {
          if (!isDead()) this.observer.released(message, this);
        });
        if (isDead()) await transport.close();
        else this.#transport = transport;
        return opened;
      },
    };
  }
}
