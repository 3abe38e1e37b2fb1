// The nemesis of a simulation (Jepsen's name for the part that injects faults). It schedules a plan's events, and heals
// the cluster afterwards. The faults that a real cluster can suffer too are left to the shared `Nemesis` of `trials/`.
import type { EventName, EventOf, PlannedEvent, Target } from "../../trials/events.ts";
import type { ClusterFault } from "../../trials/faults.ts";
import { isClusterEvent, Nemesis } from "../../trials/nemesis.ts";
import { corruptEveryLog, divergeState, shrinkDisk } from "./repair_faults.ts";
import { corruptState, flipBit } from "./bit_rot.ts";
import { continuousFaults, HEALED_NETWORK } from "./conditions.ts";
import { recoverOneNode } from "./disaster_recovery.ts";
import type { FaultyWorld, SimulatedHost } from "./faulty_world.ts";
import { MembershipFaults } from "./membership_faults.ts";
import { failTransfer, hang, setWrongClock } from "./node_faults.ts";
import { removeLiveVoters, scaleInAndReturnEmpty, startFromOldCopy } from "./operator_mistakes.ts";
import { changeSettings, compact, forceSnapshot, transferLeadership } from "./operator_actions.ts";

type TimedEvent = PlannedEvent & { readonly forMs: number };
type NodeEvent = { readonly node: Target };

/** The scheduled faults that only a simulation can inject. */
type SimulatedFault = Exclude<EventName, ClusterFault>;
type Injector<Name extends SimulatedFault> = (event: EventOf<Name>) => Promise<void>;

const NETWORK_FAULTS: ReadonlySet<PlannedEvent["type"]> = new Set([
  "slowLinks",
  "partitions",
  "oneWayCuts",
  "partialCuts",
  "bridges",
]);

const MAX_FREE_BYTES_OF_FULL_DISK = 64;

/** A slowdown, which ends early if the process exits. */
interface Slowdown {
  readonly host: SimulatedHost;
  readonly incarnation: number;
  readonly delayMs: number;
}

export class SimulatedNemesis {
  readonly #cluster: FaultyWorld;
  readonly #membership: MembershipFaults;
  readonly #nemesis: Nemesis<SimulatedHost>;
  /** The active slowdowns, newest last. */
  readonly #slowdowns = new Set<Slowdown>();
  #isHealed = false;

  readonly #injectors: { readonly [Name in SimulatedFault]: Injector<Name> } = {
    slowNodes: this.#onNode((host, event) => this.#slow(host, event)),
    failedSyncs: this.#onNode((host, { forMs }) => this.#failSync(host, forMs)),
    fullDisks: this.#onNode((host, event) => this.#fill(host, event)),
    flippedBits: this.#onNode((host, event) => flipBit(this.#cluster, this.#membership, host, event)),
    wipedDisks: this.#onNode((host, event) => this.#wipe(host, event)),
    memberChanges: this.#onNode((host, { change }) => this.#membership.change(host, change)),
    transfers: ({ to }) => transferLeadership(this.#cluster, this.#nemesis, to),
    snapshots: this.#onNode((host) => compact(this.#cluster, this.#nemesis, host)),
    failedTransfers: this.#onNode((host, event) => failTransfer(this.#cluster, host, event)),
    hungDisks: this.#onNode((host, event) => hang(this.#cluster, host, event)),
    hungMachines: this.#onNode((host, event) => hang(this.#cluster, host, event)),
    corruptStates: this.#onNodeExclusively((host, event) => corruptState(this.#cluster, host, event)),
    lowDisks: this.#onNodeExclusively((host, event) => shrinkDisk(this.#cluster, host, event)),
    corruptLogs: (event) => this.#membership.exclusively(() => corruptEveryLog(this.#cluster, event)),
    divergedStates: this.#onNodeExclusively((host, event) => divergeState(this.#cluster, host, event)),
    wrongClocks: this.#onNodeExclusively((host, event) => setWrongClock(this.#cluster, host, event)),
    settingChanges: this.#onNode((host, event) => changeSettings(this.#cluster, host, event)),
    unsafeRemovals: this.#onNodeExclusively((host, event) => removeLiveVoters(this.#cluster, host, event)),
    staleDisks: this.#onNodeExclusively((host, event) =>
      startFromOldCopy(this.#cluster, this.#membership, host, event)
    ),
    recoveries: (event) => this.#membership.exclusively(() => recoverOneNode(this.#cluster, this.#membership, event)),
    scaleIns: this.#onNodeExclusively((host, event) =>
      scaleInAndReturnEmpty(this.#cluster, this.#membership, host, event)
    ),
  };

  constructor(cluster: FaultyWorld) {
    this.#cluster = cluster;
    this.#membership = new MembershipFaults(cluster);
    this.#nemesis = new Nemesis(cluster);
  }

  /** Whether all operator actions have finished. */
  get idle(): boolean {
    return this.#membership.idle;
  }

  /** Schedules all events. */
  start(): void {
    const { clock, network, plan, watch } = this.#cluster;
    network.set(continuousFaults(plan));
    for (const event of plan.events) {
      clock.after(event.at, () => {
        if (!this.#isHealed) watch(this.#inject(event));
      });
    }
  }

  /** Ends all faults and keeps restarting stopped nodes, including those that an earlier fault stops later. */
  heal(): void {
    this.#isHealed = true;
    const { hosts, links, network, watch } = this.#cluster;
    links.heal();
    network.set(HEALED_NETWORK);
    for (const host of hosts) host.heal();
    watch(this.#keepRestarting());
  }

  async #keepRestarting(): Promise<void> {
    const { electionMs } = this.#cluster.plan;
    while (!this.#cluster.failed) {
      for (const host of this.#cluster.hosts) {
        if (host.lost) this.#membership.replace(host, electionMs);
        else if (!host.up && !host.gone) this.#cluster.watch(host.start());
      }
      await this.#cluster.sleep(electionMs / 2);
    }
  }

  async #inject(event: PlannedEvent): Promise<void> {
    if (NETWORK_FAULTS.has(event.type)) resetLeaderConnections(this.#cluster, event);
    if (isClusterEvent(event)) return await this.#nemesis.inject(event);
    return await this.#injectorOf(event.type)(event);
  }

  #injectorOf<Name extends SimulatedFault>(name: Name): Injector<Name> {
    return this.#injectors[name];
  }

  /** Injects a fault into the event's node, unless that node does not exist by then. */
  #onNode<Event extends NodeEvent>(
    inject: (host: SimulatedHost, event: Event) => Promise<void> | void,
  ): (event: Event) => Promise<void> {
    return async (event) => {
      const host = await this.#nemesis.find(event.node);
      if (host !== null && !host.gone) await inject(host, event);
    };
  }

  /** Like `#onNode`, for a fault that must not overlap with an operator's action. */
  #onNodeExclusively<Event extends NodeEvent>(
    inject: (host: SimulatedHost, event: Event) => Promise<void>,
  ): (event: Event) => Promise<void> {
    return this.#onNode((host, event) => this.#membership.exclusively(() => inject(host, event)));
  }

  async #slow(
    host: SimulatedHost,
    event: Extract<PlannedEvent, { readonly type: "slowNodes" }>,
  ): Promise<void> {
    if (!host.up) return;
    const { delayMs, forMs } = event;
    this.#nemesis.note({ ...event, node: host.id });
    const { incarnation } = host;
    const slowdown = { host, incarnation, delayMs };
    this.#slowdowns.add(slowdown);
    host.slow(delayMs);
    await this.#cluster.sleep(forMs);
    this.#slowdowns.delete(slowdown);
    if (this.#isHealed || host.incarnation !== incarnation) return; // the slowdown ended with its process
    const remaining = [...this.#slowdowns].findLast((other) =>
      other.host === host && other.incarnation === incarnation
    );
    host.slow(remaining?.delayMs ?? 0);
  }

  async #failSync(host: SimulatedHost, forMs: number): Promise<void> {
    if (!host.up || host.diskFaults.size > 0) return;
    this.#cluster.tell(`The next fsync of node ${host.id} will fail.`);
    host.failSync();
    await this.#cluster.sleep(forMs);
    await this.#nemesis.restart(host, 0);
  }

  // A full disk is noticed only when a log segment or snapshot is created, so force a snapshot.
  async #fill(host: SimulatedHost, event: TimedEvent): Promise<void> {
    if (!host.up || host.diskFaults.size > 0) return;
    this.#cluster.fault("fullDisks", `The disk of node ${host.id} becomes full.`);
    host.fill(Math.floor(this.#nemesis.chance(event).next() * MAX_FREE_BYTES_OF_FULL_DISK));
    forceSnapshot(this.#cluster, host);
    const { clock, plan: { electionMs } } = this.#cluster;
    while (host.diskFaults.has("fullDisks") && clock.now() < event.at + event.forMs) {
      await this.#cluster.sleep(electionMs / 2);
    }
    host.makeRoom();
    await this.#nemesis.restart(host, 0);
  }

  // Half of the time another node restarts meanwhile, to check that it still refuses the wiped node.
  async #wipe(host: SimulatedHost, event: TimedEvent): Promise<void> {
    if (!await this.#membership.canLose(host)) return;
    this.#nemesis.note({ type: "wipedDisks", at: event.at, node: host.id, forMs: event.forMs });
    this.#membership.replace(host, event.forMs);
    const random = this.#nemesis.chance(event);
    const { up } = this.#cluster;
    const other = up[Math.floor(random.next() * up.length)];
    if (other === undefined || random.next() < 0.5) return;
    await this.#nemesis.crash(other, { ...event, forMs: event.forMs + random.next() * this.#cluster.plan.electionMs });
  }
}

/** A firewall or proxy that changes the network often closes connections as well, although the leader is alive. */
function resetLeaderConnections(cluster: FaultyWorld, { at }: PlannedEvent): void {
  const { leader, reports } = cluster;
  if (leader === null || cluster.chance(`reset at ${at}`).next() < 0.5) return;
  cluster.tell(`Connections of node ${leader.id} are reset.`);
  reports.report(leader.id);
}
