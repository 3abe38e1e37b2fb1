/** A simulated cluster with injectable faults, for testing the diagnosis. */
import * as E from "fp-ts/lib/Either.js";
import { type Clock, wait } from "../../../effects/runtime/clock/clock.ts";
import { diagnoseReports, type NoReportReason } from "../../../effects/runtime/diagnosis/report_evidence.ts";
import { decodeReport, type NodeReport, reportOf } from "../../../effects/runtime/diagnosis/node_report.ts";
import { type MemoryDisk, memoryDisk, type MemoryDiskOptions } from "../../../effects/runtime/disk/memory_disk.ts";
import { describeFinding } from "../../../effects/runtime/findings/describe_finding.ts";
import { seededRandom } from "../../../effects/runtime/random/random.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import type { OpenTransport } from "../../../effects/runtime/transport/transport.ts";
import { Gate } from "../../../effects/testing/sim/host/gate.ts";
import { gatedTransport } from "../../../effects/testing/sim/host/gated_transport.ts";
import { right } from "../../either.ts";
import { Cluster } from "../node/cluster.ts";

interface Machine {
  disk: MemoryDisk;
  gate: Gate;
  transport: OpenTransport | null;
  isDead: boolean;
  syncMs: number;
  /** The clock offset. */
  aheadMs: number;
}

export class FaultyCluster {
  readonly cluster: Cluster;
  readonly #machines = new Map<number, Machine>();
  readonly #random = seededRandom(7);
  #isOver = false;

  constructor(size: number) {
    this.cluster = new Cluster(size);
  }

  /** A cluster that has a leader, and a client that writes through every node. */
  static async started(size = 3): Promise<FaultyCluster> {
    const world = new FaultyCluster(size);
    for (const id of world.cluster.members.keys()) await world.start(id);
    await world.cluster.leader();
    for (const id of world.cluster.members.keys()) void world.#write(id);
    await world.pass(10_000);
    return world;
  }

  async start(id: number): Promise<void> {
    const { clock, network } = this.cluster;
    const gate = new Gate(clock, this.#random);
    const before = this.#machines.get(id);
    const options: MemoryDiskOptions = {
      onSync: () =>
        machine.syncMs === 0 ? Promise.resolve() : wait(machine.syncMs, clock, new AbortController().signal),
    };
    const machine: Machine = {
      disk: before === undefined ? memoryDisk(options) : before.disk.crash(this.#random, options),
      gate,
      transport: null,
      isDead: false,
      syncMs: 0,
      aheadMs: before?.aheadMs ?? 0,
    };
    this.#machines.set(id, machine);
    const own: Clock = {
      now: () => clock.now(),
      date: () => clock.date() + machine.aheadMs,
      after: (ms, callback) => clock.after(ms, () => gate.pass(callback)),
      soon: (callback) => clock.soon(() => gate.pass(callback)),
    };
    const transport = gatedTransport(network.transport(`node-${id}`), gate, {
      dead: () => machine.isDead,
      released: () => {},
      arrived: () => {},
      accused: () => {},
      opened: (opened) => void (machine.transport = opened),
    });
    await this.cluster.start(id, {
      clock: own,
      storage: fileStorage("data", { disk: machine.disk, clock: own }),
      transport,
    });
  }

  machine(id: number): Machine {
    const machine = this.#machines.get(id);
    if (machine === undefined) throw new Error(`There is no node ${id}.`);
    return machine;
  }

  pass(ms: number): Promise<void> {
    return this.cluster.clock.advance(ms);
  }

  /** Pauses a node's process for `ms`. */
  async pause(id: number, ms: number): Promise<void> {
    this.machine(id).gate.freeze();
    await this.pass(ms);
    this.machine(id).gate.thaw();
  }

  async kill(id: number): Promise<void> {
    const machine = this.machine(id);
    machine.isDead = true;
    machine.gate.freeze();
    this.cluster.nodes.delete(id);
    await this.cluster.waitFor(machine.transport?.close() ?? Promise.resolve());
  }

  /** Shuts a node down gracefully. */
  async stop(id: number): Promise<void> {
    await this.cluster.waitFor(this.cluster.node(id).close());
    this.cluster.nodes.delete(id);
  }

  /** The running nodes' reports, after a JSON round trip. */
  reports(): readonly NodeReport[] {
    return [...this.cluster.nodes.values()].map((node) =>
      right(decodeReport(JSON.parse(JSON.stringify(reportOf(node)))))
    );
  }

  /** The formatted findings. */
  findings(silent: ReadonlyMap<number, NoReportReason> = new Map()): readonly string[] {
    return diagnoseReports(this.reports(), silent).map(describeFinding);
  }

  async close(): Promise<void> {
    this.#isOver = true;
    for (const { gate } of this.#machines.values()) gate.thaw();
    await this.cluster.close();
  }

  async #write(id: number): Promise<void> {
    while (!this.#isOver) {
      const node = this.cluster.nodes.get(id);
      if (node !== undefined && !this.machine(id).isDead) {
        const reply = await node.propose(1);
        if (E.isLeft(reply)) await wait(100, this.cluster.clock, new AbortController().signal);
      }
      await wait(400, this.cluster.clock, new AbortController().signal);
    }
  }
}
