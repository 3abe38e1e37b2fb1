/** A simulated cluster with injectable faults, for testing the diagnosis. */
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { wait } from "../../../effects/runtime/clock/clock.ts";
import { diagnoseReports, type NoReportReason } from "../../../effects/runtime/diagnosis/report_evidence.ts";
import { decodeReport, type NodeReport, reportOf } from "../../../effects/runtime/diagnosis/node_report.ts";
import { describeFinding } from "../../../effects/runtime/findings/describe_finding.ts";
import { seededRandom } from "../../../effects/runtime/random/random.ts";
import { allChecks } from "../../../effects/testing/invariants/mod.ts";
import { Machine } from "../../../effects/testing/sim/host/machine.ts";
import { Observer } from "../../../effects/testing/sim/observe/observer.ts";
import { right } from "../../either.ts";
import { Cluster } from "../node/cluster.ts";

export class FaultyCluster {
  readonly cluster: Cluster;
  readonly #machines: Machine[] = [];
  readonly #violations: string[] = [];
  #isOver = false;

  constructor(size: number, seed = 1) {
    const { clock, members } = this.cluster = new Cluster(size, seed);
    const fail = (check: string, sentence: string) => this.#violations.push(`${check}: ${sentence}`);
    const observer = new Observer({ checks: allChecks(), cluster: { hosts: this.#machines }, fail });
    for (const id of members.keys()) {
      this.#machines.push(new Machine(id, { clock, observer, random: seededRandom(id) }));
      this.machine(id).syncMs = [0, 0];
    }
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
    await this.cluster.start(id, this.machine(id).boot(this.cluster.network.transport(`node-${id}`)).settings);
  }

  machine(id: number): Machine {
    return this.#machines[id - 1];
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

  kill(id: number): void {
    this.machine(id).crash();
    this.cluster.nodes.delete(id);
  }

  /** Shuts a node down gracefully. */
  async stop(id: number): Promise<void> {
    await this.cluster.waitFor(this.cluster.node(id).close());
    this.kill(id);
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
    for (const { gate } of this.#machines) gate.thaw();
    await this.cluster.close();
    assertEquals(this.#violations, []);
  }

  async #write(id: number): Promise<void> {
    while (!this.#isOver) {
      const node = this.cluster.nodes.get(id);
      if (node !== undefined) {
        const reply = await node.propose(1);
        if (E.isLeft(reply)) await wait(100, this.cluster.clock, new AbortController().signal);
      }
      await wait(400, this.cluster.clock, new AbortController().signal);
    }
  }
}
