// A running node: the shell around the reducer. Read this file first.
//
// The node works in turns. A turn starts when a peer's messages arrive, a client makes a request, an fsync completes or
// the tick timer fires, and runs the first three of these stages. This file shows all four in order:
//
// 1. **Receive.** Peer messages and queued client requests enter the inbox.
// 2. **Step.** Each message goes through the reducer, which returns the next state and a list of effects.
// 3. **Effects.** Each effect is passed to the component that executes it. Once the inbox is empty they are flushed
//    together, so the messages share socket writes and one fsync. If effects deliver further messages, stages 2 and 3
//    repeat.
// 4. **Tick.** Timeouts and periodic work. This runs only when the tick timer fires, just before that turn.
//
// The constructor builds the components in dependency order: each one holds direct references to earlier components
// only. A component reaches the reducer through {@linkcode Engine}, which this class implements.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import type { EntryId, NodeId, Proposal } from "../../../core/entry.ts";
import type { FormingStep } from "../../../core/forming/action.ts";
import type { Message, PeerMessage, Ticket } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Effect, Outbox, Persist, Rejected, RoleChanged } from "../../../core/outbox.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { step } from "../../../core/step.ts";
import { instantOf, TimeSlice } from "../../base/clock/clock.ts";
import { Journal } from "../diagnosis/journal.ts";
import { logObservation } from "../diagnosis/log_observation.ts";
import { isStateOutdated } from "../storage/outdated_state.ts";
import type { Identity, OpenStorage } from "../storage/storage.ts";
import type { OpenTransport } from "../transport/transport.ts";
import { ChangeRequests } from "./admin/change_requests.ts";
import { ClusterGuard } from "./peers/admission.ts";
import type { Start } from "./peers/local_state.ts";
import { RecordUpdates } from "./peers/record_updates.ts";
import { Applier, type ApplyObserver } from "./replica/apply.ts";
import type { ApplyBatch, EntryOutcome } from "./replica/apply_batch.ts";
import { ChangeHistory } from "./requests/change_history.ts";
import { ClientDirectory } from "./peers/client_directory.ts";
import { Connections } from "./leadership/connections.ts";
import { NodeForming } from "./forming/node_forming.ts";
import type { CommandReader } from "./forming/node_view.ts";
import { Arrivals, type LocalArrival } from "../session/log_time.ts";
import { DiskWatch } from "./replica/disk_space.ts";
import type { AppendResult, CloseConnection, Engine, NodeContext } from "./state/engine.ts";
import { Events } from "./state/events.ts";
import { describeStop, stopReason } from "./contract/failures.ts";
import { Inbound } from "./inbound.ts";
import { Integrity } from "./replica/integrity.ts";
import { type Marks, startMarks } from "./replica/marks.ts";
import { Releases } from "./releases/releases.ts";
import { type MachineSwitch, supports } from "./state/cluster_record.ts";
import { EarlierRuns } from "./leadership/earlier_runs.ts";
import { JobRecord } from "./leadership/job_record.ts";
import { LeaderWork } from "./leadership/leader_work.ts";
import { Delays } from "./leadership/delays.ts";
import { Leadership } from "./leadership/leadership.ts";
import { Moves } from "./leadership/moves.ts";
import { LeaseClock } from "./requests/lease.ts";
import { Confirmation } from "./forming/confirmation.ts";
import { AddressChanges, Membership } from "./forming/membership.ts";
import { saveMetadata } from "./state/metadata.ts";
import { PeerNetwork } from "./peers/peer_network.ts";
import { PeerProbes } from "./peers/peer_probes.ts";
import { PeerClient } from "./peers/peer_rpc.ts";
import { Persistence } from "./state/persistence.ts";
import { PromiseRecord } from "./leadership/promise_record.ts";
import type { StopReason } from "./contract/raft_node.ts";
import { ReadRounds, Reads } from "./requests/reads.ts";
import { Requests } from "./requests/requests.ts";
import { type ContainedSelfWatch, startSelfWatch } from "./leadership/self_watch.ts";
import type { CompleteSettings } from "./contract/settings.ts";
import { Transfers } from "./leadership/transfers.ts";
import { SnapshotOffers } from "./replica/snapshot_offers.ts";
import { MachineSnapshots } from "./replica/snapshots.ts";
import { DeletedFiles } from "./replica/deleted_files.ts";
import { Compaction } from "./replica/compaction.ts";
import type { SystemState } from "./state/system_state.ts";
import { PauseDetector, Ticker } from "./state/ticker.ts";
import { ClusterClock, ExpiryBarrier, Stamping } from "./requests/time.ts";
import { WriteQueue } from "./requests/write_queue.ts";
import { EarlyCommands } from "./requests/early_commands.ts";
import { type ManagedMachine, managedOf } from "../../machine/managed.ts";
import { ReplyTrail } from "../../machine/marks/reply_trail.ts";
import { Writes } from "./requests/writes.ts";
import { bindContext } from "../../base/async_context.ts";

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
}

/** A message that waits to be stepped. Only messages from peers have a connection. */
type Received =
  | { readonly message: PeerMessage; readonly closeConnection: CloseConnection }
  | { readonly message: Message; readonly closeConnection: null };

/** The maximum number of times that one turn drains the inbox before it yields to other work. */
const MAX_ROUNDS = 8;

/** Owns the reducer's state and the components that execute its effects. It is idle until `run` is called. */
export class RunningNode<Command, Reply, Query, Answer> implements Engine, ApplyObserver<Command, Reply> {
  node: Node;
  readonly settings: CompleteSettings<Command, Reply, Query, Answer>;
  readonly context: NodeContext;
  /** Resolves when every component has stopped. */
  readonly stopped: Promise<StopReason>;
  readonly counters = { turns: 0, messages: 0, refused: 0 };
  /** Closes the monitoring server, if there is one. */
  closeMonitor: (() => Promise<void>) | undefined;

  readonly network: PeerNetwork;
  readonly rpc: PeerClient;
  readonly pauses: PauseDetector;
  readonly persistence: Persistence;
  readonly history: ChangeHistory<Command, Reply>;
  readonly applier: Applier<Command, Reply, Query, Answer>;
  readonly cluster: ClusterGuard;
  readonly #recordUpdates: RecordUpdates;
  readonly probes: PeerProbes;
  readonly disk: DiskWatch;
  readonly snapshots: MachineSnapshots<Command, Reply, Query, Answer>;
  readonly deletedFiles: DeletedFiles;
  readonly #marks: Marks | null;
  readonly compaction: Compaction<Command, Reply, Query, Answer>;
  readonly integrity: Integrity;
  readonly time: ClusterClock;
  readonly stamping: Stamping;
  readonly expiry: ExpiryBarrier;
  /** Undefined unless the machine has versions. */
  readonly releases: Releases | undefined;
  readonly clients: ClientDirectory;
  readonly requests: Requests;
  readonly #arrivals: Arrivals;
  readonly writeQueue: WriteQueue<Command, Reply>;
  readonly earlyCommands: EarlyCommands<Command, Reply>;
  readonly #managed: ManagedMachine | null;
  readonly writes: Writes<Command, Reply>;
  readonly lease: LeaseClock;
  readonly #promises: PromiseRecord;
  readonly readRounds: ReadRounds;
  readonly reads: Reads;
  readonly leaderWork: LeaderWork;
  readonly earlierRuns: EarlierRuns;
  readonly job: JobRecord;
  readonly #delays: Delays;
  readonly transfers: Transfers;
  readonly leadership: Leadership;
  readonly membership: Membership<Reply>;
  readonly confirmation: Confirmation;
  readonly changeRequests: ChangeRequests;
  readonly addressChanges: AddressChanges;
  readonly forming: NodeForming;
  readonly selfWatch: ContainedSelfWatch;
  readonly inbound: Inbound;

  readonly #stopping = new AbortController();
  #resolveStopped: (reason: StopReason) => void = () => {};
  /** Null until `run` is called. */
  #ticker: Ticker | null = null;
  #inbox: Received[] = [];
  #lastTicket = 0;
  /** The callback for each `Propose` message that the reducer has yet to append or reject. */
  readonly #appends = new Map<Ticket, (result: AppendResult) => void>();
  /** The index up to which the stored log is compacted. */
  #compacted: number;
  #isScheduled = false;
  #isInTurn = false;
  /** Whether `wake` was called during the current turn. */
  #isWoken = false;
  /** Whether a message was stepped outside the inbox, so that its effects still need a flush. */
  #isUnflushed = false;
  #stopReason: StopReason | null = null;

  constructor(recovered: RecoveredNode<Command, Reply, Query, Answer>) {
    const { applied, commands, identity, maxVersion, node, settings, start, storage, system } = recovered;
    const { clock, logger, meters, skipEntries: skip, stateMachine: machine, tickMs } = settings;
    this.node = node;
    this.settings = settings;
    this.stopped = new Promise((resolve) => this.#resolveStopped = resolve);
    this.#compacted = node.log.snapshot.index;
    const journal = new Journal({ clock, tell: (seen) => logObservation(identity.id, seen, logger) }, logger);
    const { crashes, starts, stoppedAt } = start.metadata;
    const downMs = stoppedAt === null ? 0 : Math.max(0, journal.now - stoppedAt);
    if (starts > 1) journal.add({ type: "Started", start: starts, crashes }, downMs);
    for (const notice of [...machine.durability?.notices ?? [], ...storage.found.corruption ?? []]) {
      const what = `it could not use all of its stored data at startup. ${notice.replace(/\.$/, "")}`;
      journal.add({ type: "Alert", peer: identity.id, what });
    }
    const events = new Events();
    const signal = this.#stopping.signal;
    const context = { engine: this, settings, identity, storage, system, clock, logger, journal, events, signal };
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
    this.history = new ChangeHistory(this, machine, { index: applied, time: system.time.now });
    const applier = new Applier(
      { ...context, machine, meters, skip, slowMs: tickMs, observer: this },
      applied,
    );
    this.applier = applier;
    const stored = machine.durability?.index ?? 0;
    if (isStateOutdated(stored, storage.found)) {
      applier.suspendUntilSnapshot(stored + 1, "The node stopped before it had loaded a snapshot.");
    }
    const cluster = new ClusterGuard({ ...context, applier, network, persistence, rpc, start });
    this.cluster = cluster;
    const managed = managedOf(machine);
    this.#managed = managed;
    managed?.attach({
      keepsArrayFields: () => supports(system.cluster.version, "arrayFields"),
      holdBatches: () => applier.hold(),
      newSlice: () => new TimeSlice(clock),
      report: (problem) => logger.log("error", problem),
    });
    const recordUpdates = new RecordUpdates({
      ...context,
      cluster,
      commands,
      machine,
      maxVersion,
    });
    this.#recordUpdates = recordUpdates;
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
    this.#marks = marks;
    this.compaction = new Compaction({ ...context, applier, disk, machine, probes, snapshots });
    const integrity = new Integrity({
      ...context,
      applier,
      cluster,
      machine,
      marks,
      network,
      snapshots,
      trail,
      heldReplies: () => this.writes.heldReplies,
      protocols: () => Object.keys(this.clients.about(identity.id).clients ?? {}),
    });
    this.integrity = integrity;

    // Log time.
    const time = new ClusterClock({ ...context, probes });
    this.time = time;
    const stamping = new Stamping({ ...context, applier, time });
    this.stamping = stamping;
    const expiry = new ExpiryBarrier({ ...context, applier, machine, rpc, stamping, time });
    this.expiry = expiry;

    const versions = managed?.versions ?? undefined;
    const releases = versions && new Releases({
      ...context,
      applier,
      cluster,
      compaction: this.compaction,
      isDurable: machine.durability !== undefined,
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
    const requests = new Requests({ ...context, clients });
    this.requests = requests;
    const arrivals = new Arrivals(() => this.#arrivalAt(time.best()), tickMs);
    this.#arrivals = arrivals;
    const queue = new WriteQueue({
      ...context,
      applier,
      arrivals,
      disk,
      machine,
      releases,
      requests,
    });
    this.writeQueue = queue;
    this.earlyCommands = new EarlyCommands({ ...context, managed, queue, releases, requests, reads: () => this.reads });
    const writes = new Writes({
      ...context,
      cluster,
      disk,
      machine,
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
    this.#promises = new PromiseRecord({ ...context, connections, local: cluster.local });
    const leaderWork = new LeaderWork({ ...context, lease, network, readRounds, requests });
    this.leaderWork = leaderWork;
    const earlierRuns = new EarlierRuns({ ...context, probes, rpc });
    this.earlierRuns = earlierRuns;
    const job = new JobRecord({ ...context, cluster, earlierRuns, leaderWork, probes });
    this.job = job;
    const transfers = new Transfers({ ...context, leaderWork, requests });
    this.transfers = transfers;
    const moves = new Moves({ ...context, cluster, rpc });
    const delays = new Delays({ ...context, applier, persistence });
    this.#delays = delays;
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
      probes,
      queue,
      requests,
    });
    this.membership = membership;
    const confirmation = new Confirmation({ ...context, rpc });
    this.confirmation = confirmation;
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
      job,
      leaderWork,
      moves,
      snapshots,
      stamping,
      writes,
    });
  }

  /** Starts the ticks and runs the reducer's initial effects. */
  run(transport: OpenTransport, outbox: Outbox): void {
    const { address, clock, id, peers, random, tickMs } = this.settings;
    this.network.open(transport);
    for (const [peer, there] of peers) this.network.announced(peer, there);
    if (address !== undefined) this.network.announced(id, address);
    const deliver = (message: Message): void => {
      if (this.forming.admitsTick()) this.#inbox.push({ message, closeConnection: null });
    };
    this.#ticker = new Ticker({
      engine: this,
      deliver,
      writes: (): readonly Persist[] => this.persistence.pending,
      isTimerStopped: () => this.releases?.mayBlockNodes ?? false,
      clock,
      random,
      tickMs,
      onTick: () => this.#tick(),
    });
    // A handshake can stop the node while its transport is still opening.
    if (this.#stopReason !== null) {
      void this.#shutDown(this.#stopReason);
      return;
    }
    this.integrity.replies?.review(); // A stored doubt must hold even the first reply back.
    for (const effect of outbox) this.#runEffect(effect);
    this.forming.begin();
    this.lease.reportInheritedPromise();
    this.#promises.start();
    this.leadership.reportLostEntries();
    this.wake();
  }

  // ---- 1. Receive ----

  receive(messages: readonly PeerMessage[], closeConnection: CloseConnection): void {
    this.#ticker?.received(messages);
    for (const message of messages) this.#inbox.push({ message, closeConnection });
    this.runNow();
  }

  deliver(message: Message): void {
    this.#inbox.push({ message, closeConnection: null });
    this.wake();
  }

  append(entries: readonly Proposal[], report?: (result: AppendResult) => void): void {
    const ticket = this.ticket();
    if (report !== undefined) this.#appends.set(ticket, report);
    this.deliver({ type: "Propose", ticket, entries });
  }

  ticket(): Ticket {
    return ++this.#lastTicket;
  }

  wake(): void {
    this.#isWoken = true;
    if (this.#isScheduled || this.#isInTurn || this.#stopReason !== null) return;
    this.#isScheduled = true;
    this.settings.clock.soon(this.#runIfScheduled);
  }

  /** A synchronous turn may have run since `wake`. A turn serves all callers, so it takes the async context of none. */
  readonly #runIfScheduled = bindContext((): void => {
    if (this.#isScheduled) this.runNow();
  });

  // ---- 2. Step ----

  runNow(begin: () => void = () => {}): void {
    this.#isScheduled = false;
    if (this.#isInTurn || this.#stopReason !== null || this.#ticker === null) return begin();
    this.#isInTurn = true;
    this.#isWoken = false;
    this.#isUnflushed = false;
    this.counters.turns++;
    try {
      begin();
      this.writes.flush();
      this.reads.flush();
      this.readRounds.flush();
      // Effects can deliver further messages, which are stepped in the same turn.
      for (let round = 0; round === 0 || (this.#inbox.length > 0 && round < MAX_ROUNDS); round++) {
        this.leadership.report();
        const inbox = this.#inbox;
        this.#inbox = [];
        for (const { closeConnection, message } of inbox) {
          this.#step(closeConnection === null ? message : this.inbound.gate(message), closeConnection);
          if (this.#stopReason !== null) return;
        }
        this.#flushEffects();
      }
    } catch (error) {
      this.stop(stopReason(error, "Failed"));
    } finally {
      this.#isInTurn = false;
    }
    const hasNewRequests = this.#isWoken &&
      (this.writes.hasQueued || this.reads.hasQueued || this.readRounds.hasQueued);
    if (this.#inbox.length > 0 || this.#isUnflushed || hasNewRequests) this.wake();
  }

  step(message: Message): Outbox {
    const before = this.node;
    const outbox = this.#step(message, null);
    if (this.node !== before || outbox.some(({ type }) => type !== "ReadReady")) {
      this.#isUnflushed = true;
      this.wake();
    }
    return outbox;
  }

  /** The only place where a running node calls the reducer. */
  #step(message: Message, closeConnection: CloseConnection | null): Outbox {
    const [after, outbox] = step(this.node, message);
    this.node = after;
    this.counters.messages++;
    this.settings.recorder?.folded(message, after, outbox);
    for (const effect of outbox) {
      if (effect.type !== "Refused") this.#runEffect(effect);
      else {
        this.counters.refused++;
        const { type: reason } = effect.reason;
        this.settings.logger.log("warn", "A message was refused", { message: message.type, reason });
        closeConnection?.(`${message.type}: ${reason}`);
      }
    }
    return outbox;
  }

  // ---- 3. Effects ----

  #runEffect(effect: Effect): void {
    switch (effect.type) {
      case "Persist":
        for (const { data } of effect.entries) this.disk.written(data.length);
        return this.persistence.add(effect);
      case "Send":
        if (effect.message.type === "InstallSnapshot") return this.snapshots.send(effect.message);
        return this.send(effect.message);
      case "Apply":
        this.writes.committed(effect.entries);
        return this.applier.add(effect.entries);
      case "RestoreSnapshot":
        this.writes.skipped(effect.snapshot);
        return this.applier.restore(effect.snapshot);
      case "SnapshotWanted":
        return this.snapshots.wanted(effect.to);
      case "ReadReady":
        return this.readRounds.confirmed(effect);
      case "Appended":
        this.writes.batchAppended();
        return this.#reportAppend(effect.ticket, E.right({ index: effect.first, term: this.node.term }));
      case "Rejected":
        return this.#rejected(effect);
      case "RoleChanged":
        return this.#roleChanged(effect);
      case "Fault":
        return this.stop({ type: "Fault", reason: effect.reason });
      case "ForwardedReadReady": // followers ask for a read index outside the reducer (`reads.ts`)
      case "Refused": // handled in `#step`, which knows the message
        return;
    }
  }

  send(message: PeerMessage): void {
    if (this.cluster.isRefused(message.to)) return;
    this.integrity.replies?.sendNoteBefore(message);
    if (message.type === "HeartbeatResponse") return this.network.send(this.#promises.guard(message));
    this.network.send(message);
  }

  /** Ends a round of the turn by writing, sending and applying everything that its effects queued. */
  #flushEffects(): void {
    this.#isUnflushed = false;
    this.leadership.observe();
    this.transfers.observe();
    this.leaderWork.update(); // before a vote or `TimeoutNow` can leave the node
    this.network.timing.endTurn(); // before the disk, so that the leader's fsync overlaps with replication
    this.persistence.flush();
    const { snapshot } = this.node.log;
    if (snapshot.index !== this.#compacted && snapshot.index > 1) { // `Compaction` discards entry 1 only in memory
      this.#compacted = snapshot.index;
      this.context.storage.compact(snapshot); // after the turn's entries are written
    }
    this.applier.flush();
    this.network.timing.endTurn();
    this.readRounds.prepare();
  }

  /** Offers the rejection to appends, read rounds and transfers. Tickets are unique, so at most one of them takes it. */
  #rejected(rejected: Rejected): void {
    if (O.isSome(rejected.ticket)) this.#reportAppend(rejected.ticket.value, E.left(rejected.reason));
    this.readRounds.reject(rejected);
    this.transfers.reject(rejected);
  }

  #reportAppend(ticket: Ticket, result: AppendResult): void {
    const report = this.#appends.get(ticket);
    this.#appends.delete(ticket);
    report?.(result);
  }

  #roleChanged(changed: RoleChanged): void {
    const { from, lead, reason, term, to } = changed;
    const fields = { from, to, term, lead: O.toNullable(lead), reason: reason.type };
    this.settings.logger.log("info", "The role, the term or the leader changed", fields);
    this.selfWatch.roleChanged(changed);
    this.context.events.emit(changed);
    this.clients.reportLeader();
    this.#recordUpdates.proposeIfDue();
    if (to === "leader") this.forming.observe({ type: "Tick", elapsedMs: 0 });
    this.writes.requeueRetries();
    this.wake(); // submits requests that were waiting for a leader
  }

  // The applier executes `Apply` and `RestoreSnapshot`, possibly after the turn, and reports its progress here.

  timeAdvancing(from: number, to: number): void {
    this.integrity.check.timeAdvancing(from, to);
    this.#marks?.timeAdvancing(from, to);
  }

  batchApplied(batch: ApplyBatch<Command, Reply>): void {
    this.history.applied(batch);
    this.integrity.replies?.batchApplied(batch);
  }

  applied(id: EntryId, outcome: EntryOutcome<Reply>): void {
    this.writes.applied(id, outcome);
  }

  appliedUpTo(index: number, bytes: number): void {
    this.reads.applied(index);
    this.confirmation.applied(index);
    this.history.appliedUpTo(index);
    this.compaction.appliedMore(bytes);
    this.integrity.replies?.appliedUpTo(index);
  }

  paused(): void {
    this.#marks?.storeTrail();
  }

  switching(index: number, change: MachineSwitch): void {
    this.releases?.switching(index, change);
  }

  switched(index: number, change: MachineSwitch): void {
    this.releases?.switched(index, change);
    this.#marks?.switched();
  }

  reconfigured(configuration: ConfigurationIds, index: number): void {
    const { events, system } = this.context;
    this.#marks?.reconfigured();
    this.network.updateAddresses();
    this.cluster.recordChanged();
    this.earlyCommands.review();
    this.changeRequests.reconfigured();
    if (!system.changedMembership) return;
    this.forming.view.syncRoster();
    events.emit({ type: "MembershipChanged", configuration, index });
  }

  restored(snapshot: Snapshot, isRepair: boolean): void {
    this.integrity.restored(snapshot, isRepair);
    this.writes.snapshotRestored(snapshot);
    this.changeRequests.restored();
    this.history.restored({ index: snapshot.index, time: this.applier.time });
    this.compaction.restored();
    this.snapshots.restored(snapshot);
    this.network.updateAddresses();
    this.cluster.recordChanged();
    this.forming.view.syncRoster();
  }

  // ---- 4. Tick ----

  /** The periodic work of the components. The ticker has already put the reducer's `Tick` into the inbox. */
  #tick(): void {
    this.#isScheduled = true; // A turn follows below, so `wake` need not schedule one.
    try {
      // Measurements come first, so that the decisions below use current values.
      const awakeMs = this.pauses.awakeMs();
      this.lease.report();
      this.#promises.tick();
      this.persistence.tick();
      this.#delays.tick(awakeMs);
      this.disk.tick();
      const instant = instantOf(this.settings.clock); // after the disk's measurement, which may block
      const isActive = this.probes.tick(instant, this.leadership.isAtRest(instant.now));
      // At rest, only a probe brings news of the time. A stale reading can make an arrival earlier, which is safe.
      if (isActive) this.#arrivals.tick(this.#arrivalAt(this.time.tick(instant)));

      const { now } = instant;
      this.requests.noteLeader(now);
      this.earlyCommands.review();
      this.writes.expire(now);
      this.reads.expire(now);
      this.transfers.expire(now);
      this.rpc.expire(now);

      this.leadership.tick(now);
      this.leaderWork.renew();
      this.stamping.tick();
      if (isActive) {
        this.deletedFiles.tick(now);
        this.snapshots.tick();
        this.compaction.tick();
      }
      this.snapshots.room.tick();
      this.#managed?.tick(this.settings.tickMs);
      this.releases?.tick();
      this.#marks?.tick();
      this.integrity.tick();

      // These follow changes of members and connections, so a node at rest checks them only when it probes its peers.
      if (isActive || this.node.configuration.learners.length > 0) {
        this.clients.tick();
        void this.addressChanges.replicate();
        this.membership.tick(now);
        this.#recordUpdates.proposeIfDue();
        this.cluster.sendProfiles();
      }
      this.forming.tick(awakeMs, isActive);

      this.selfWatch.tick(instant, isActive);
      this.job.tick(now);
      this.requests.reportFailures();
      this.context.journal.tick();
    } catch (error) {
      this.stop(stopReason(error, "Failed")); // an exception in a timer would end the whole process
    }
    this.runNow();
  }

  #arrivalAt(time: number): LocalArrival {
    return { time, index: this.applier.index, age: this.context.system.time.age };
  }

  // ---- Stopping ----

  stop(reason: StopReason): void {
    if (this.#stopReason !== null) return;
    this.#stopReason = reason;
    if (this.#ticker !== null) void this.#shutDown(reason);
  }

  /** Stops client requests first and the storage last. */
  async #shutDown(reason: StopReason): Promise<void> {
    const { events, journal, logger, storage } = this.context;
    this.#ticker?.stop();
    this.lease.stop();
    this.network.timing.stop();
    const why = reason.type === "Closed" ? undefined : reason.type === "Fault" ? describeStop(reason) : reason.message;
    if (why !== undefined) {
      // A process that starts over reports that itself.
      logger.log(this.forming.restarts ? "info" : "error", "The node stopped", { reason: reason.type, why });
      journal.add({ type: "Stopped", why, ..."code" in reason && { code: reason.code } });
    }
    const message = `The node has stopped: ${describeStop(reason)}`;
    this.requests.stopped(message);
    this.transfers.close(message);
    this.writes.close(message);
    for (const ticket of [...this.#appends.keys()]) this.#reportAppend(ticket, E.left("Aborted"));
    this.reads.close(message);
    this.requests.reportFailures();
    journal.close();
    this.#stopping.abort();
    await this.applier.stop();
    this.snapshots.close();
    // A successor may start as soon as the storage is closed, and needs both ports.
    await Promise.all([this.network.transport?.close(), this.closeMonitor?.()]);
    await this.persistence.idle();
    try {
      const marks = reason.type === "Closed" ? this.#marks : null;
      const metadata = marks === null ? this.cluster.local.metadata : await marks.metadataAtClose();
      if (reason.type === "Closed") saveMetadata(storage, { ...metadata, stoppedAt: journal.now });
      if (reason.type === "Fault" && reason.reason.type === "CommitBeyondLog") {
        saveMetadata(storage, { ...metadata, rolledBack: true });
        await storage.sync();
      }
    } catch {
      // No acknowledged write depends on this metadata, so a disk failure here is ignored.
    }
    if (this.#managed?.close !== undefined) await this.#managed.close();
    await storage.close().catch(() => {});
    await this.settings.recorder?.close(why);
    events.emit({ type: "Stopped", reason });
    events.end();
    this.#resolveStopped(reason);
  }
}
