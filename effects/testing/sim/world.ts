// The state of one simulation: its hosts, network and clock, and the observer of all of them. Workloads see it as a
// `SimWorld` and the nemesis as a `FaultyWorld`; those interfaces document its members. `run_plan.ts` drives it.
import type { Configuration } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import { SimulatedClock } from "../../base/clock/simulated_clock.ts";
import { wait } from "../../base/clock/clock.ts";
import type { MemoryDisk } from "../../base/disk/memory_disk.ts";
import { isInstance } from "../../base/realm.ts";
import { allChecks } from "../invariants/mod.ts";
import { Violation } from "../../checks/invariants/mod.ts";
import type { MemberChanges, RaftNode } from "../../runtime/node/contract/raft_node.ts";
import type { Random } from "../../base/random/random.ts";
import { type MemoryNetwork, memoryNetwork } from "../../runtime/transport/memory/memory_network.ts";
import { describeEventAsSentence } from "../trials/scheduled_faults.ts";
import type { PlannedEvent } from "../trials/events.ts";
import type { App } from "./app.ts";
import { randomStream } from "../trials/random_stream.ts";
import { Trace } from "./observe/trace.ts";
import { type Link, Links } from "../trials/links.ts";
import type { FaultName } from "../trials/faults.ts";
import { ConnectionReports } from "./simulated_host/connection_reports.ts";
import { AppHost } from "./simulated_host/host.ts";
import { continuousFaults } from "./nemesis/conditions.ts";
import type { Failure } from "./observe/outcome.ts";
import type { FaultyWorld, SimulatedHost } from "./nemesis/faulty_world.ts";
import { type Plan, STRICT_CHANGES } from "./plan/plan.ts";
import { boundsOf } from "./observe/queues.ts";
import { addressOf, type HostEnvironment } from "./simulated_host/environment.ts";
import { ChangePauses } from "./checks/change_pauses.ts";
import { ConfirmedChanges } from "./checks/confirmed_changes.ts";
import { Observer } from "./observe/observer.ts";
import type { RunHooks, SimWorld, Workload } from "./workload.ts";
import { type FaultHistory, hasHadFaults, isDisturbed } from "./fault_history.ts";

/** The share of runs whose transport reports closed connections. The others stand for transports that report nothing. */
const CONNECTION_REPORTS_PROBABILITY = 0.75;

/**
 * An outcast is a node that has lost its disk. It runs three times, for these shares of its time. Its refusal must
 * survive the restarts.
 */
const OUTCAST_RUN_SHARES = [0.7, 0.15, 0.15];

export class World<Command, Reply, Query, Answer> implements SimWorld<Command, Reply, Query, Answer>, FaultyWorld {
  readonly clock: SimulatedClock = new SimulatedClock();
  readonly network: MemoryNetwork;
  readonly reports: ConnectionReports;
  readonly links: Links = new Links(() => this.hosts.map(({ id }) => id), (...link) => this.#linkChanged(...link));
  readonly observer: Observer;
  readonly trace: Trace;
  readonly hosts: AppHost<Command, Reply, Query, Answer>[] = [];
  workload: Workload<Command, Reply, Query, Answer> | null = null;
  failure: Failure | null = null;
  readonly confirmedChanges: ConfirmedChanges = new ConfirmedChanges(this);
  readonly changePauses: ChangePauses = new ChangePauses(this);
  /** Whether the faults of the lasting phase have begun. They are not counted like the others. */
  hasLastingFaults = false;
  readonly #environment: HostEnvironment<Command, Reply, Query, Answer>;

  constructor(
    readonly app: App<Command, Reply, Query, Answer>,
    readonly plan: Plan,
    hooks: RunHooks<Command, Reply, Query, Answer>,
  ) {
    this.network = memoryNetwork(this.clock, this.chance("network"), continuousFaults(plan));
    this.reports = new ConnectionReports(this.clock, this.chance("connection reports"));
    if (this.chance("transport").next() < CONNECTION_REPORTS_PROBABILITY) {
      const transport = this.network.transport.bind(this.network);
      this.network.transport = (address) => this.reports.wrap(transport(address));
    }
    this.trace = new Trace(this.clock, hooks.fullTrace === true);
    const fail = (check: string, sentence: string): void => this.fail(check, sentence);
    const checks = [...allChecks(boundsOf(plan)), this.confirmedChanges, this.changePauses, ...hooks.checks ?? []];
    this.observer = new Observer({ checks, cluster: this, trace: this.trace, fail });
    const ids = Array.from({ length: plan.nodes }, (_, i) => i + 1);
    this.#environment = {
      app,
      plan,
      clock: this.clock,
      network: this.network,
      observer: this.observer,
      members: new Map(ids.map((id) => [id, addressOf(id)])),
      chance: (name) => this.chance(name),
      wrap: (id, machine) => this.workload?.machine?.(id, machine) ?? machine,
      recorder: (id) => hooks.recorder?.(id),
      watch: (work) => this.watch(work),
      fail,
      isOutcast: (id) => this.hosts[id - 1].gone,
      tell: (line) => this.tell(line),
    };
    for (const id of ids) this.hosts.push(new AppHost(id, this.#environment));
  }

  get running(): readonly RaftNode<Command, Reply, Query, Answer>[] {
    return this.up.flatMap(({ raft }) => raft === null ? [] : [raft]);
  }

  get up(): readonly AppHost<Command, Reply, Query, Answer>[] {
    return this.hosts.filter(({ gone, node, raft }) => !gone && node !== null && raft !== null);
  }

  get leader(): AppHost<Command, Reply, Query, Answer> | null {
    let leader: AppHost<Command, Reply, Query, Answer> | null = null;
    for (const host of this.up) {
      if (host.node?.role === "leader" && host.node.term > (leader?.node?.term ?? -1)) leader = host;
    }
    return leader;
  }

  get configuration(): Configuration | null {
    let newest: Configuration | null = null;
    let applied: number = -1;
    for (const { node } of this.up) {
      if (node !== null && node.applied > applied) {
        newest = node.configuration;
        applied = node.applied;
      }
    }
    return newest;
  }

  get failed(): boolean {
    return this.failure !== null;
  }

  get hasHadFaults(): boolean {
    return hasHadFaults(this.#faultHistory);
  }

  get isDisturbed(): boolean {
    return isDisturbed(this.#faultHistory, this.clock.now());
  }

  get #faultHistory(): FaultHistory {
    return { plan: this.plan, counts: this.observer.counted.faults, hasLastingFaults: this.hasLastingFaults };
  }

  chance(name: string): Random {
    return randomStream(this.plan.seed, name);
  }

  sleep(ms: number): Promise<void> {
    return wait(ms, this.clock);
  }

  readonly watch = (work: Promise<unknown>): void => {
    work.catch((error) => this.failWith(error));
  };

  /** Fails because of an exception. */
  failWith(error: unknown): void {
    if (error instanceof Violation) return this.fail(error.check, error.sentence);
    this.fail(
      "No unexpected exceptions",
      isInstance(error, Error) ? error.stack ?? error.message : `${error}`,
    );
  }

  fail(check: string, sentence: string): void {
    if (this.failure !== null) return;
    this.tell(`${check}: ${sentence}`);
    this.failure = { check, sentence, at: this.clock.now(), story: this.trace.lines };
  }

  tell(line: string): void {
    this.trace.tell(line);
  }

  fault(name: FaultName, sentence: string): void {
    this.observer.fault(name);
    this.tell(sentence);
  }

  note(event: PlannedEvent): void {
    this.fault(event.type, describeEventAsSentence(event, this.hosts.length));
  }

  countRetry(): void {
    this.observer.fault("clientRetries");
  }

  newHost(): AppHost<Command, Reply, Query, Answer> {
    const host = new AppHost(this.hosts.length + 1, this.#environment);
    host.release = Math.max(...this.hosts.map(({ release }) => release));
    this.hosts.push(host);
    this.links.refresh();
    return host;
  }

  changeMembers(host: SimulatedHost, changes: MemberChanges, timeoutMs: number): Promise<void> {
    const change = (): Promise<void> => this.confirmedChanges.change(host, changes, timeoutMs);
    return STRICT_CHANGES in this.plan ? this.changePauses.during(changes, change) : change();
  }

  async canDetectWipe(id: NodeId, commit: number): Promise<boolean> {
    for (const member of this.configuration?.members ?? []) {
      if (member !== id && !await this.hosts[member - 1].audit.remembers(id, commit)) return false;
    }
    return true;
  }

  async lose(id: NodeId, afterMs: number, ms: number, disk?: MemoryDisk): Promise<void> {
    const host = this.hosts[id - 1];
    host.retire();
    this.observer.wiped(host);
    await this.sleep(afterMs);
    await host.close();
    const outcast = this.#outcast(id);
    if (disk !== undefined) outcast.replaceDisk(disk);
    this.tell(`Node ${id} restarts with an ${disk === undefined ? "empty" : "old"} disk.`);
    for (const share of OUTCAST_RUN_SHARES) {
      outcast.crash();
      await outcast.start();
      await this.sleep(share * ms);
    }
    this.tell(`Node ${id} is switched off.`);
    await outcast.close();
  }

  retire(id: NodeId): void {
    this.hosts[id - 1].retire();
  }

  #linkChanged(from: NodeId, to: NodeId, before: Link): void {
    const { delayMs, isCut } = this.links.get(from, to);
    if (isCut) this.network.cut(from, to);
    else this.network.heal(from, to);
    if (delayMs === before.delayMs) return;
    const [minDelayMs, maxDelayMs] = this.plan.faults.delayMs;
    this.network.set({ minDelayMs, maxDelayMs: maxDelayMs + delayMs }, { from, to });
  }

  /** A host that reuses a member's ID without its data. Its peers must refuse it. */
  #outcast(id: NodeId): AppHost<Command, Reply, Query, Answer> {
    const fail = (check: string, sentence: string): void => this.fail(check, sentence);
    return new AppHost(id, {
      ...this.#environment,
      observer: new Observer({ checks: [], cluster: this, fail }),
      // The checks of correct nodes do not apply: an outcast may stop, or be refused by another outcast.
      fail: (_, sentence) => this.tell(`Outcast ${sentence}`),
      wrap: (_, machine) => machine,
      recorder: () => undefined,
      arrived: (from) => {
        if (this.hosts[from - 1].gone) return; // two wiped nodes may connect to each other
        fail(
          "A node that has lost its disk is refused",
          `node ${id} lost its disk but receives messages from node ${from}`,
        );
      },
    }, `outcast ${id}`); // the name selects its random stream
  }
}
