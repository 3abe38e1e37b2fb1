// A simulated host: a node process, its state machine, and a disk that loses unsynced writes in a crash.
import type { NodeId } from "../../../../core/entry.ts";
import type { Log } from "../../../../core/log.ts";
import type { Node } from "../../../../core/node.ts";
import { type MemoryDisk, memoryDisk, type MemoryDiskOptions } from "../../../runtime/disk/memory_disk.ts";
import type { RaftNode, StopReason } from "../../../runtime/node/raft_node.ts";
import { StartFailure } from "../../../runtime/node/failures.ts";
import type { StateMachine } from "../../../runtime/node/state_machine.ts";
import type { Random } from "../../../runtime/random/random.ts";
import { wait } from "../../../runtime/clock/clock.ts";
import { DiskAudit } from "./disk_audit.ts";
import { Gate } from "./gate.ts";
import { ComponentFaults, faultyMachine } from "./component_faults.ts";
import { type ByteLocation, haveSameFiles } from "./corruption.ts";
import { HostClock } from "./host_clock.ts";
import { Process } from "./process.ts";
import type { HostEnvironment } from "./environment.ts";
import type { SimHost } from "../workload.ts";

/** An injected disk fault, which excuses a node for stopping or failing to start. */
export type DiskFault = "failedSyncs" | "fullDisks" | "flippedBits";

export class Host<Command, Reply, Query, Answer> implements SimHost<Command, Reply, Query, Answer> {
  incarnation = 0;
  node: Node | null = null;
  machine: StateMachine<Command, Reply, Query, Answer> | null = null;
  gone = false;
  readonly diskFaults: Set<DiskFault> = new Set();
  /** Whether the disk is too corrupt for the node to restart. */
  lost = false;
  timeScale = 1;
  priority = 0;
  clockErrorMs = 0;
  readonly audit: DiskAudit;
  readonly faults = new ComponentFaults();
  readonly #environment: HostEnvironment<Command, Reply, Query, Answer>;
  readonly #name: string;
  readonly #random: Random;
  /** The clock's rate relative to true time. */
  readonly #rate: number;
  #gate: Gate;
  #disk: MemoryDisk;
  #process: Process<Command, Reply, Query, Answer> | null = null;
  /** Settles when all previous processes have shut down. */
  #over: Promise<unknown> = Promise.resolve();
  /** The application's state machine, without the workload's instrumentation. */
  #bare: StateMachine<Command, Reply, Query, Answer> | null = null;
  /** The number of disk operations until a scheduled crash; negative if none is scheduled. */
  #operationsLeft = -1;
  /** The number of active `holdDown` calls. */
  #holds = 0;
  #capacity = Infinity;

  /** Creates a stopped host with an empty disk. */
  constructor(
    readonly id: NodeId,
    environment: HostEnvironment<Command, Reply, Query, Answer>,
    name: string = `machine ${id}`,
  ) {
    const { clock, plan } = environment;
    this.#environment = environment;
    this.#name = name;
    this.audit = new DiskAudit(this, environment);
    this.#random = environment.chance(name);
    this.#rate = 1 + (2 * this.#random.next() - 1) * plan.faults.clockDrift;
    this.#gate = new Gate(clock, this.#random);
    this.#disk = memoryDisk(this.#diskOptions(this.#gate));
  }

  get raft(): RaftNode<Command, Reply, Query, Answer> | null {
    return this.#process?.raft ?? null;
  }

  get frozen(): boolean {
    return this.#process !== null && this.#gate.frozen;
  }

  get delayed(): boolean {
    return this.#gate.delayed;
  }

  /** Whether the host has a process, including one that is starting or stopping. */
  get up(): boolean {
    return this.#process !== null;
  }

  get startable(): boolean {
    return !this.up && !this.gone && !this.lost && this.#holds === 0;
  }

  /** The node's log, or the log on disk while the node is down. */
  log(): Log {
    return this.node === null ? this.audit.log : this.node.log;
  }

  /** Starts the node on its existing data, unless it is running. */
  async start(): Promise<void> {
    await this.#over;
    if (!this.startable) return;
    if (++this.incarnation === 1 && this.#rate !== 1) this.#environment.observer.fault("clockDrift");
    const clock = new HostClock(this.#environment.clock, this.#gate, {
      machine: this.id,
      rate: this.#rate,
      errorMs: () => this.clockErrorMs,
    });
    const machineContext = { clock, random: this.#environment.chance(`${this.#name} start ${this.incarnation}`) };
    const { app, wrap } = this.#environment;
    const bare = this.#bare ?? app.machine(machineContext);
    this.#bare = bare;
    this.machine = wrap(this.id, bare);
    const process: Process<Command, Reply, Query, Answer> = new Process(this.#environment, {
      host: this,
      machine: faultyMachine(this.machine, this.faults, {
        fail: (check, what) => this.#environment.fail(check, `node ${this.id} ${what}`),
        resumed: () => this.#gate.passed(),
      }),
      machineContext,
      gate: this.#gate,
      disk: this.#disk,
      stopped: (reason) => void (this.#process === process && this.#stopped(reason)),
    });
    this.#process = process;
    try {
      await process.start();
    } catch (error) {
      if (this.#process === process) this.#notStarted(error);
    }
  }

  /** Cuts the power. Each unsynced write is lost, torn or kept. */
  crash(): void {
    this.#operationsLeft = -1;
    const process = this.#process;
    if (process === null) return;
    this.#process = null;
    if (this.node !== null) this.audit.processEnded(this.node);
    this.node = null;
    this.diskFaults.delete("failedSyncs");
    this.diskFaults.delete("fullDisks");
    const gate = new Gate(this.#environment.clock, this.#random);
    const left = this.#disk.crash(this.#random, this.#diskOptions(gate));
    if (!haveSameFiles(this.#disk, left)) this.#environment.observer.fault("lostWrites");
    const ended = process.kill();
    this.faults.endHangs();
    this.faults.corruption = "none";
    this.#bare = this.#machineAfterCrash();
    this.#gate = gate;
    this.#disk = left;
    const inspected = this.audit.run();
    this.#environment.watch(inspected);
    this.#over = Promise.all([this.#over, ended, inspected]);
    this.#environment.observer.crashed(this);
  }

  /** Cuts the power, half of the time during one of the next disk operations. */
  async crashSoon(random: Random): Promise<void> {
    if (random.next() < 0.5) {
      this.#operationsLeft = Math.floor(random.next() * 6);
      const { clock, plan } = this.#environment;
      await wait(plan.electionMs / 4, clock);
    }
    this.crash();
  }

  holdDown(): () => Promise<void> {
    this.crash();
    this.#holds++;
    return () => {
      this.#holds--;
      return this.start();
    };
  }

  get disk(): MemoryDisk {
    return this.#disk;
  }

  replaceDisk(source: MemoryDisk): void {
    this.#disk = source.crash(this.#random, this.#diskOptions(this.#gate));
  }

  async restartWith(timeScale: number, priority: number): Promise<void> {
    const { raft } = this;
    await raft?.close();
    if (this.raft !== raft) return;
    this.crash();
    this.timeScale = timeScale;
    this.priority = priority;
    await this.start();
  }

  heal(): void {
    this.slow(0);
    this.thaw();
    this.makeRoom();
    this.faults.endHangs();
    this.clockErrorMs = 0;
  }

  freeze(): void {
    this.#gate.freeze();
  }

  thaw(): void {
    this.#gate.thaw();
  }

  slow(ms: number): void {
    this.#gate.slow(ms);
  }

  /** Makes the next fsync fail. */
  failSync(): void {
    if (this.#process === null) return;
    this.diskFaults.add("failedSyncs");
    this.#disk.fail("sync");
  }

  /** Limits the free disk space to `room` bytes. */
  fill(room: number): void {
    this.diskFaults.add("fullDisks");
    this.#disk.resize(this.#disk.used() + room);
  }

  limitDisk(room: number): void {
    this.#capacity = this.#disk.used() + room;
    this.#disk.resize(this.#capacity);
  }

  makeRoom(): void {
    this.#capacity = Infinity;
    this.#disk.resize(Infinity);
  }

  async flip({ offset, path }: ByteLocation): Promise<void> {
    this.#disk.flip(path, offset, offset & 7);
    this.diskFaults.add("flippedBits");
    if (!this.up) await this.audit.run();
  }

  /** Shuts the host down permanently. */
  retire(): void {
    this.gone = true;
    this.crash();
  }

  /** Shuts the node down gracefully. */
  async close(): Promise<void> {
    const process = this.#process;
    this.heal();
    await process?.close();
    await this.#over;
  }

  #stopped(reason: StopReason): void {
    if (reason.type === "Closed") return;
    const hasDiskFault = this.diskFaults.size > 0;
    if (reason.type === "StorageFailed" && /is full.*\.part/.test(reason.message)) {
      return this.#environment.fail("A failed snapshot stops nothing", `node ${this.id} stopped: ${reason.message}`);
    }
    if (reason.type !== "StorageFailed" || !hasDiskFault) {
      const why = reason.type === "Fault" ? reason.reason.type : reason.message;
      return this.#environment.fail(
        "Nodes do not stop by themselves",
        `node ${this.id} stopped: ${reason.type} (${why})`,
      );
    }
    this.#environment.tell(`Node ${this.id} stopped: ${reason.message}`);
    this.#stoppedByDiskFault();
  }

  #notStarted(error: unknown): void {
    if (!(error instanceof StartFailure) || this.diskFaults.size === 0) {
      const message = error instanceof Error ? error.message : String(error);
      return this.#environment.fail("Nodes start from what they have made durable", `node ${this.id}: ${message}`);
    }
    this.#environment.tell(`Node ${this.id} does not start: ${error.message}`);
    this.#stoppedByDiskFault();
  }

  /** Handles a node that stopped because of a disk fault. */
  #stoppedByDiskFault(): void {
    if (this.diskFaults.has("failedSyncs")) this.#environment.observer.fault("failedSyncs");
    if (this.diskFaults.has("flippedBits") && this.diskFaults.size === 1) this.lost = true;
    this.crash();
  }

  #machineAfterCrash(): StateMachine<Command, Reply, Query, Answer> | null {
    const { app, clock } = this.#environment;
    const bare = this.#bare;
    if (bare?.durability === undefined || app.afterCrash === undefined) return null;
    return app.afterCrash(bare, { clock, random: this.#random });
  }

  #diskOptions(gate: Gate): MemoryDiskOptions {
    const { clock, plan } = this.#environment;
    const [min, max] = plan.faults.syncMs;
    return {
      capacity: this.#capacity,
      onSync: () =>
        new Promise((resolve) => {
          clock.after(min + this.#random.next() * (max - min), () =>
            gate === this.#gate ? this.faults.hungDisks.pass(() => gate.pass(resolve)) : resolve());
        }),
      onOperation: () => {
        if (gate === this.#gate && this.#operationsLeft >= 0 && this.#operationsLeft-- === 0) this.crash();
      },
    };
  }
}
