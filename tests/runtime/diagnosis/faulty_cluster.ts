/** A simulated cluster with injectable faults, for testing the diagnosis. */
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { wait } from "../../../effects/base/clock/clock.ts";
import { diagnoseReports } from "../../../effects/runtime/diagnosis/report_evidence.ts";
import type { NoReportReason } from "../../../effects/runtime/diagnosis/node_observations.ts";
import { decodeReport, type NodeReport } from "../../../effects/runtime/diagnosis/node_report.ts";
import { describeFinding } from "../../../effects/runtime/findings/describe_finding.ts";
import type { MonitoredNode } from "../../../effects/runtime/monitor/service.ts";
import { reportJson } from "../../../effects/runtime/monitor/status.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { allChecks } from "../../../effects/testing/invariants/mod.ts";
import { Machine } from "../../../effects/testing/sim/simulated_host/machine.ts";
import { Observer } from "../../../effects/testing/sim/observe/observer.ts";
import { right } from "../../support/either.ts";
import { Cluster, type Wishes } from "../node/cluster.ts";

/** A running node's report, as `doctor` receives it. */
export function servedReport(node: MonitoredNode): NodeReport {
  return right(
    decodeReport(JSON.parse(JSON.stringify(reportJson({ node, dataDir: undefined, stopped: () => undefined })))),
  );
}

export class FaultyCluster {
  readonly cluster: Cluster;
  readonly #machines: Machine[] = [];
  readonly #violations: string[] = [];
  readonly #wishes: Wishes;
  /** The node whose connections are closed. */
  #disconnected: number | undefined;
  readonly #handlers = new Map<number, { unreachable(peer: number): void }>();
  /** By node, the time that its monotonic clock has missed. */
  readonly #suspendedMs = new Map<number, number>();
  #isOver = false;

  constructor(size: number, seed = 1, wishes: Wishes = {}) {
    this.#wishes = wishes;
    const { clock, members } = this.cluster = new Cluster(size, seed);
    const fail = (check: string, sentence: string) => this.#violations.push(`${check}: ${sentence}`);
    const observer = new Observer({ checks: allChecks(), cluster: { hosts: this.#machines }, fail });
    for (const id of members.keys()) {
      this.#machines.push(new Machine(id, { clock, observer, random: seededRandom(id) }));
      this.machine(id).syncMs = [0, 0];
    }
  }

  /** A cluster that has a leader, and a client that writes through every node. */
  static started(size = 3, seed = 1): Promise<FaultyCluster> {
    return new FaultyCluster(size, seed).startAll();
  }

  async startAll(): Promise<this> {
    for (const id of this.cluster.members.keys()) await this.start(id);
    await this.cluster.leader();
    for (const id of this.cluster.members.keys()) void this.#write(id);
    await this.pass(10_000);
    return this;
  }

  async start(id: number): Promise<void> {
    const { settings } = this.machine(id).boot({
      open: async (local, handler) => {
        const transport = right(await this.cluster.network.transport(`node-${id}`).open(local, handler));
        this.#handlers.set(id, handler);
        const counters = transport.counters.bind(transport);
        const isClosed = (peer: number): boolean => this.#disconnected === id || this.#disconnected === peer;
        transport.counters = () =>
          new Map(Array.from(counters(), ([peer, one]) => [peer, isClosed(peer) ? { ...one, connected: false } : one]));
        return E.right(transport);
      },
    });
    const now = settings.clock.now.bind(settings.clock);
    settings.clock.now = () => now() - (this.#suspendedMs.get(id) ?? 0);
    await this.cluster.start(id, { ...settings, ...this.#wishes });
  }

  /** Closes a node's connections for `ms`. Unlike a partition, both ends notice that at once. */
  async disconnect(id: number, ms: number): Promise<void> {
    this.cluster.isolate(this.#disconnected = id);
    for (const [other, handler] of this.#handlers) if (other !== id) handler.unreachable(id);
    await this.pass(ms);
    this.#disconnected = undefined;
    this.cluster.network.healAll();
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

  /** Like `pause`, but the node's monotonic clock stops too. */
  async suspend(id: number, ms: number): Promise<void> {
    this.machine(id).gate.freeze();
    // The client runs on the same machine.
    const node = this.cluster.node(id);
    this.cluster.nodes.delete(id);
    await this.pass(ms);
    this.#suspendedMs.set(id, ms + (this.#suspendedMs.get(id) ?? 0));
    this.cluster.nodes.set(id, node);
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
    return [...this.cluster.nodes.values()].map(servedReport);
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
