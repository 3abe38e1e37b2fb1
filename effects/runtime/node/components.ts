// Builds the components of a running node, and connects them. `node.ts` drives them.
//
// The constructor creates them in dependency order: each one holds direct references to earlier components only. The few
// references to later ones are callbacks, which run only once the node has started.
import type { NodeId } from "../../../core/entry.ts";
import type { FormingStep } from "../../../core/forming/action.ts";
import type { Node } from "../../../core/node.ts";
import { TimeSlice } from "../../base/clock/clock.ts";
import type { Archiver } from "../archive/archiver.ts";
import { Journal } from "../diagnosis/journal.ts";
import { logObservation } from "../diagnosis/log_observation.ts";
import { isStateOutdated } from "../storage/outdated_state.ts";
import type { Identity, OpenStorage } from "../storage/storage.ts";
import { ChangeRequests } from "./admin/change_requests.ts";
import { PeerAdmission } from "./peers/admission.ts";
import type { Start } from "./peers/local_state.ts";
import { RecordUpdates } from "./peers/record_updates.ts";
import { Applier } from "./replica/apply.ts";
import type { ApplyObserver } from "./replica/apply_observer.ts";
import { ChangeHistory } from "./requests/change_history.ts";
import { ClientDirectory } from "./peers/client_directory.ts";
import { Connections } from "./leadership/connections.ts";
import { NodeForming } from "./forming/node_forming.ts";
import type { CommandReader } from "./forming/node_view.ts";
import { Arrivals, type LocalArrival } from "../session/arrivals.ts";
import { DiskWatch } from "./replica/disk_space.ts";
import { abilitiesOf, type Engine, type NodeContext } from "./state/engine.ts";
import { Events } from "./state/events.ts";
import { Eraser } from "./erasure/eraser.ts";
import { Inbound } from "./inbound.ts";
import { Integrity } from "./replica/integrity.ts";
import { ResultGate } from "./replica/result_gate.ts";
import { Runaways } from "./replica/runaways.ts";
import { type Marks, startMarks } from "./replica/marks.ts";
import { Questions } from "./peers/questions.ts";
import { Releases } from "./releases/releases.ts";
import { supports } from "./state/cluster_versions.ts";
import { EarlierRuns } from "./leadership/earlier_runs.ts";
import { JobRecord } from "./leadership/job_record.ts";
import { LeaderWork } from "./leadership/leader_work.ts";
import { Delays } from "./leadership/delays.ts";
import { Leadership } from "./leadership/leadership.ts";
import { Moves } from "./leadership/moves.ts";
import { LeaseClock } from "./requests/lease.ts";
import { Confirmation } from "./forming/confirmation.ts";
import { AddressChanges } from "./forming/address_changes.ts";
import { Membership } from "./forming/membership.ts";
import { PeerNetwork } from "./peers/peer_network.ts";
import { PeerProbes } from "./peers/peer_probes.ts";
import { PeerClient } from "./peers/peer_rpc.ts";
import { Persistence } from "./state/persistence.ts";
import { PromiseRecord } from "./leadership/promise_record.ts";
import { Reads } from "./requests/reads.ts";
import { ReadRounds } from "./requests/read_rounds.ts";
import { Requests } from "./requests/requests.ts";
import { type ContainedSelfWatch, startSelfWatch } from "./leadership/self_watch.ts";
import type { CompleteSettings } from "./contract/settings.ts";
import { Transfers } from "./leadership/transfers.ts";
import { SnapshotOffers } from "./replica/snapshot_offers.ts";
import { MachineSnapshots } from "./replica/snapshots.ts";
import { DeletedFiles } from "./replica/deleted_files.ts";
import { Compaction } from "./replica/compaction.ts";
import type { SystemState } from "./state/system_state.ts";
import { PauseDetector } from "./state/pause_detector.ts";
import { ClusterClock } from "./requests/cluster_clock.ts";
import { Stamping } from "./requests/stamping.ts";
import { ExpiryBarrier } from "./requests/expiry_barrier.ts";
import { WriteQueue } from "./requests/write_queue.ts";
import { EarlyCommands } from "./requests/early_commands.ts";
import type { ManagedMachine } from "../../machine/managed.ts";
import { ReplyTrail } from "../../machine/marks/reply_trail.ts";
import { Writes } from "./requests/writes.ts";

/** A node whose storage is open and whose state machine is recovered. */
export interface RecoveredNode<Command, Reply, Query, Answer> {
  readonly settings: CompleteSettings<Command, Reply, Query, Answer>;
  readonly identity: Identity;
  readonly storage: OpenStorage;
  readonly system: SystemState;
  /** The applied index at startup. */
  readonly applied: number;
  readonly start: Start;
  /** The reducer's initial state. */
  readonly node: Node;
  /** The step with which forming has let the node run. */
  readonly forming: FormingStep;
  readonly commands: CommandReader;
  /** The highest cluster version to which this node raises its cluster. */
  readonly maxVersion: number;
  /** Loaded only for the option `archive`. */
  readonly Archiver?: typeof Archiver;
}

export class NodeComponents<Command, Reply, Query, Answer> {
  /** What every component gets. */
  readonly context: NodeContext;
  readonly network: PeerNetwork;
  readonly rpc: PeerClient;
  readonly pauses: PauseDetector;
  readonly persistence: Persistence;
  readonly history: ChangeHistory<Command, Reply>;
  readonly applier: Applier<Command, Reply, Query, Answer>;
  readonly gate: ResultGate;
  readonly cluster: PeerAdmission;
  readonly recordUpdates: RecordUpdates;
  readonly probes: PeerProbes;
  readonly disk: DiskWatch;
  readonly snapshots: MachineSnapshots<Command, Reply, Query, Answer>;
  readonly deletedFiles: DeletedFiles;
  readonly marks: Marks | null;
  readonly compaction: Compaction<Command, Reply, Query, Answer>;
  readonly integrity: Integrity;
  /** Null unless a majority confirms the machine's results. */
  readonly runaways: Runaways | null;
  readonly time: ClusterClock;
  readonly stamping: Stamping;
  readonly expiry: ExpiryBarrier;
  /** Undefined without the option `archive`. */
  readonly archive: Archiver<Command, Reply, Query, Answer> | undefined;
  /** Undefined unless the machine has versions. */
  readonly releases: Releases | undefined;
  readonly clients: ClientDirectory;
  readonly requests: Requests;
  readonly arrivals: Arrivals;
  readonly writeQueue: WriteQueue<Command, Reply>;
  readonly earlyCommands: EarlyCommands<Command, Reply>;
  readonly managed: ManagedMachine | null;
  readonly writes: Writes<Command, Reply>;
  readonly lease: LeaseClock;
  readonly promises: PromiseRecord;
  readonly readRounds: ReadRounds;
  readonly reads: Reads;
  readonly leaderWork: LeaderWork;
  readonly earlierRuns: EarlierRuns;
  readonly questions: Questions;
  readonly job: JobRecord;
  readonly delays: Delays;
  readonly transfers: Transfers;
  readonly leadership: Leadership;
  readonly membership: Membership<Reply>;
  readonly confirmation: Confirmation;
  readonly eraser: Eraser;
  readonly changeRequests: ChangeRequests;
  readonly addressChanges: AddressChanges;
  readonly forming: NodeForming;
  readonly selfWatch: ContainedSelfWatch;
  readonly inbound: Inbound;

  /** `engine` steps the reducer, `observer` receives the applier's progress, and `signal` aborts when the node stops. */
  constructor(
    recovered: RecoveredNode<Command, Reply, Query, Answer>,
    engine: Engine,
    observer: ApplyObserver<Command, Reply>,
    signal: AbortSignal,
  ) {
    const { applied, commands, identity, maxVersion, node, settings, start, storage, system } = recovered;
    const { clock, logger, meters, skipEntries: skip, stateMachine: machine, tickMs } = settings;
    const journal = startJournal(recovered);
    const events = new Events();
    const abilities = abilitiesOf(machine, storage);
    const context = { engine, settings, identity, storage, abilities, system, clock, logger, journal, events, signal };
    this.context = context;

    // Network and disk.
    const network = new PeerNetwork(identity.id, system, clock, 3 * tickMs);
    this.network = network;
    const rpc = new PeerClient({ ...context, network });
    this.rpc = rpc;
    const pauses = new PauseDetector(context);
    this.pauses = pauses;
    const persistence = new Persistence({ ...context, pauses });
    this.persistence = persistence;

    // The state machine, and this node's place in the cluster.
    this.history = new ChangeHistory(engine, machine, { index: applied, time: system.time.now });
    const applier = new Applier(
      { ...context, machine, meters, skip, slowMs: tickMs, observer },
      applied,
    );
    this.applier = applier;
    const gate = new ResultGate(context);
    this.gate = gate;
    const stored = machine.durability?.index ?? 0;
    if (isStateOutdated(stored, storage.found)) {
      applier.suspendUntilSnapshot(stored + 1, "The node stopped before it had loaded a snapshot.");
    }
    const cluster = new PeerAdmission({ ...context, applier, network, persistence, rpc, start });
    this.cluster = cluster;
    const { managed } = abilities.machine;
    this.managed = managed;
    managed?.attach({
      hashesStoredValues: () => supports(system.cluster.version, "storedDigests"),
      hasSqlEditions: () => supports(system.cluster.version, "sqlRules"),
      hashesRows: () => supports(system.cluster.version, "confirmedResults"),
      isAbandoned: (index) => system.runaways.has(index),
      isCheckingReplay: () => applier.isChecking,
      followState: () => gate.follow(),
      presentTime: () => this.time.best(),
      holdBatches: () => applier.hold(),
      newSlice: () => new TimeSlice(clock),
      report: (problem) => logger.log("error", problem),
      warn: (message) => logger.log("warn", message),
    });
    const recordUpdates = new RecordUpdates({
      ...context,
      cluster,
      commands,
      maxVersion,
    });
    this.recordUpdates = recordUpdates;
    const isLeaving = (id: NodeId): boolean => this.forming.isLeaving(id);
    const probes = new PeerProbes({ ...context, cluster, isLeaving, network, pauses, rpc });
    this.probes = probes;
    const disk = new DiskWatch({ ...context, machine, persistence, probes });
    this.disk = disk;
    const offers = new SnapshotOffers({ ...context, applier, cluster, disk, machine, probes });
    const onOutrun = (): void => void this.leadership.notify({ type: "SnapshotOutrun" });
    const trail = new ReplyTrail(applied);
    const onCapture = (index: number): void => trail.anchor(index, this.snapshots.storedIndex);
    const snapshots = new MachineSnapshots(
      { ...context, applier, disk, machine, network, offers, onCapture, onOutrun },
      node.snapshot,
    );
    this.snapshots = snapshots;
    this.deletedFiles = new DeletedFiles({ ...context, machine, snapshots });
    const marks = startMarks({
      ...context,
      applier,
      cluster,
      disk,
      machine,
      network,
      snapshots,
      trail,
      onChange: () => this.integrity.replies?.review(),
    });
    this.marks = marks;
    this.compaction = new Compaction({ ...context, applier, disk, gate, machine, probes, snapshots });
    const integrity = new Integrity({
      ...context,
      applier,
      cluster,
      gate,
      machine,
      marks,
      network,
      snapshots,
      trail,
      onConfirmed: () => this.history.wake(),
      heldReplies: () => this.writes.heldReplies,
      protocols: () => Object.keys(this.clients.about(identity.id).clients ?? {}),
    });
    this.integrity = integrity;
    const { results } = integrity;
    const stuckAt = managed?.stuckAt ?? 0;
    this.runaways = results &&
      new Runaways({ ...context, applier, cluster, stuckAt, confirmer: () => results.confirmer });
    applier.runaways = this.runaways;

    // Log time.
    const time = new ClusterClock({ ...context, probes });
    this.time = time;
    const stamping = new Stamping({ ...context, applier, time });
    this.stamping = stamping;
    const expiry = new ExpiryBarrier({ ...context, applier, machine, rpc, stamping, time });
    this.expiry = expiry;

    this.archive = recovered.Archiver && settings.archive &&
      new recovered.Archiver(
        { ...context, applier, cluster, disk, gate, machine, marks, time, trail },
        settings.archive,
      );

    const versions = managed?.versions ?? undefined;
    const releases = versions && new Releases({
      ...context,
      applier,
      cluster,
      compaction: this.compaction,
      isDurable: machine.durability !== undefined,
      needsEqualStates: machine.durability !== undefined || cluster.hasMarks || managed?.rows !== undefined,
      machine,
      network,
      probes,
      recordUpdates,
      snapshots,
      time,
      versions,
    });
    this.releases = releases;

    // Client requests.
    const clients = new ClientDirectory({ ...context, cluster, network, rpc });
    this.clients = clients;
    this.questions = new Questions({ ...context, cluster, network, rpc });
    const requests = new Requests({ ...context, clients });
    this.requests = requests;
    const arrivals = new Arrivals(() => this.arrivalAt(time.best()), tickMs);
    this.arrivals = arrivals;
    const queue = new WriteQueue({
      ...context,
      applier,
      arrivals,
      cluster,
      coding: applier.commands,
      disk,
      machine,
      releases,
      requests,
      whyPaused: () => this.eraser.whyPaused(),
    });
    this.writeQueue = queue;
    this.earlyCommands = new EarlyCommands({ ...context, managed, queue, releases, requests, reads: () => this.reads });
    const writes = new Writes({
      ...context,
      cluster,
      coding: applier.commands,
      disk,
      gate,
      persistence,
      probes,
      queue,
      releases,
      requests,
      rpc,
      stamping,
    });
    this.writes = writes;
    const lease = new LeaseClock({ ...context, local: cluster.local });
    this.lease = lease;
    const readRounds = new ReadRounds({ ...context, applier, expiry, lease, network });
    this.readRounds = readRounds;
    const reads = new Reads({ ...context, applier, expiry, requests, rounds: readRounds, rpc });
    this.reads = reads;

    // Leadership.
    const connections = new Connections({ ...context, cluster, persistence, probes, reads, writes });
    this.promises = new PromiseRecord({ ...context, connections, local: cluster.local });
    const earlierRuns = new EarlierRuns({ ...context, probes, rpc });
    this.earlierRuns = earlierRuns;
    const leaderWork = new LeaderWork({ ...context, earlierRuns, lease, network, readRounds, requests });
    this.leaderWork = leaderWork;
    const job = new JobRecord({ ...context, cluster, earlierRuns, leaderWork, probes });
    this.job = job;
    const transfers = new Transfers({ ...context, leaderWork, requests });
    this.transfers = transfers;
    const moves = new Moves({ ...context, cluster, rpc });
    const delays = new Delays({ ...context, applier, persistence });
    this.delays = delays;
    const leadership = new Leadership({
      ...context,
      applier,
      cluster,
      connections,
      delays,
      disk,
      leaderWork,
      moves,
      network,
      pauses,
      probes,
      releases,
      rpc,
      transfers,
      awaitsChosenState: () => marks !== null && marks.donor !== null,
      isLeaving,
    });
    this.leadership = leadership;

    // Membership, diagnosis and incoming traffic.
    const membership = new Membership<Reply>({
      ...context,
      cluster,
      offers,
      results: integrity.results,
      probes,
      queue,
      requests,
    });
    this.membership = membership;
    const confirmation = new Confirmation({ ...context, rpc });
    this.confirmation = confirmation;
    this.eraser = new Eraser({
      ...context,
      applier,
      cluster,
      compaction: this.compaction,
      confirmation,
      disk,
      leadership,
      machine,
      network,
      rpc,
      snapshots,
      archivedCopies: async () => await this.archive?.copies() ?? [],
    });
    const changeRequests = new ChangeRequests({
      ...context,
      cluster,
      confirmation,
      leadership,
      membership,
      probes,
      reads,
      requests,
      rpc,
    });
    this.changeRequests = changeRequests;
    this.addressChanges = new AddressChanges({ ...context, membership, network, rpc });
    this.forming = new NodeForming(
      { ...context, cluster, commands, connections, membership, network, persistence, recordUpdates },
      recovered.forming,
    );
    const selfWatch = startSelfWatch({
      ...context,
      applier,
      cluster,
      delays,
      moves,
      network,
      pauses,
      probes,
      queue,
      rpc,
    });
    this.selfWatch = selfWatch;
    this.inbound = new Inbound({
      ...context,
      applier,
      clients,
      cluster,
      integrity,
      leadership,
      membership,
      network,
      probes,
      readRounds,
      releases,
      selfWatch,
      changeRequests,
      confirmation,
      connections,
      disk,
      eraser: this.eraser,
      job,
      leaderWork,
      moves,
      questions: this.questions,
      snapshots,
      stamping,
      writes,
    });
  }

  /** Describes a request that arrives now, at the log time `time`. */
  arrivalAt(time: number): LocalArrival {
    return { time, index: this.applier.index, age: this.context.system.time.age };
  }
}

/** Creates the journal, with what the start has found: a restart, and stored data that the node could not use. */
function startJournal<Command, Reply, Query, Answer>(
  { identity, settings, start, storage }: RecoveredNode<Command, Reply, Query, Answer>,
): Journal {
  const { clock, logger, stateMachine: machine } = settings;
  const journal = new Journal({ clock, tell: (seen) => logObservation(identity.id, seen, logger) }, logger);
  const { crashes, starts, stoppedAt } = start.metadata;
  const downMs = stoppedAt === null ? 0 : Math.max(0, journal.now - stoppedAt);
  if (starts > 1) journal.add({ type: "Started", start: starts, crashes }, downMs);
  for (const notice of [...machine.durability?.notices ?? [], ...storage.found.corruption ?? []]) {
    const what = `it could not use all of its stored data at startup. ${notice.replace(/\.$/, "")}`;
    journal.add({ type: "Alert", peer: identity.id, what });
  }
  return journal;
}
