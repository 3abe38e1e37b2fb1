/**
 * Puts the parts of a running node together. Nothing runs yet.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Proposal } from "../../../core/entry.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { Journal } from "../diagnosis/journal.ts";
import { logObservation } from "../diagnosis/log_observation.ts";
import { limitRepeats } from "../logging/repeats.ts";
import { randomName } from "../random/random.ts";
import type { Identity, OpenStorage } from "../storage/storage.ts";
import { ClientReplies } from "./clients/client_replies.ts";
import type { Start } from "./folder_rollback.ts";
import { FailedRequestCounter } from "./clients/failed_requests.ts";
import { Gathering, type GatheringRules, READS, WRITES } from "./clients/gathering.ts";
import { Patience } from "./clients/patience.ts";
import { Proposals } from "./clients/proposals.ts";
import { readableProposal } from "./clients/readable.ts";
import { Reads } from "./clients/reads.ts";
import type { EventLoop } from "./event_loop.ts";
import { Events } from "./events.ts";
import { turnTime } from "../clock/turn_time.ts";
import { ClockDifferences } from "./leader/clock_differences.ts";
import { LeaderClient } from "./leader/leader_client.ts";
import { Leadership } from "./leader/leadership.ts";
import { Lease } from "./leader/lease.ts";
import { Stamping } from "./leader/stamping.ts";
import { serveLeaderRequest } from "./leader/serve_leader_request.ts";
import { everybodyReadsTime } from "./leader/time_readers.ts";
import { Applier, type ApplyObserver } from "./machine/applier.ts";
import { Compaction } from "./machine/compaction.ts";
import { MachineSnapshots } from "./machine/machine_snapshots.ts";
import type { SystemState } from "./machine/system_state.ts";
import { AddressChanges } from "./members/address_changes.ts";
import { ClientDirectory, CLIENTS_SINCE_MINOR } from "./members/client_directory.ts";
import { Membership } from "./members/membership.ts";
import { PeerAdmission } from "./peer_admission.ts";
import { PeerHandler } from "./peer_handler.ts";
import { PeerNetwork } from "./peer_network.ts";
import { Persistence } from "./persistence.ts";
import type { NodeEvent } from "./raft_node.ts";
import type { CompleteSettings } from "./settings.ts";
import { SelfWatch } from "./self_watch.ts";
import { SplitVote } from "./split_vote.ts";
import { Standstill } from "./standstill.ts";
import { ChangeHistory } from "./watch/change_history.ts";

/** A node as it was started: its disk is open, its state machine up to date. */
export interface StartedNode<Command, Reply, Query, Answer> {
  /** What it was started with. */
  readonly settings: CompleteSettings<Command, Reply, Query, Answer>;
  readonly identity: Identity;
  readonly storage: OpenStorage;
  /** The shell's part of the replicated state, as of `applied`. */
  readonly system: SystemState;
  /** Up to where the state machine has applied the log. */
  readonly applied: number;
  readonly start: Start;
  /** What steps its messages. */
  readonly engine: EventLoop;
  /** The effects of the start. */
  readonly outbox: Outbox;
}

/** The parts of a running node. */
export interface NodeParts<Command, Reply, Query, Answer> extends StartedNode<Command, Reply, Query, Answer> {
  /** Tells listeners what happens. */
  readonly events: Events;
  /** What it has noticed in the last hours. */
  readonly journal: Journal;
  readonly failedRequests: FailedRequestCounter;
  readonly selfWatch: SelfWatch;
  /** Aborts when the node stops. */
  readonly stopping: AbortController;
  /** Reaches the other members. */
  readonly network: PeerNetwork;
  /** Knows who may connect. */
  readonly admission: PeerAdmission;
  /** Takes what they send. */
  readonly peerHandler: PeerHandler;
  readonly standstill: Standstill;
  readonly splitVote: SplitVote;
  readonly persistence: Persistence;
  /** Runs `Apply` and `RestoreSnapshot`. */
  readonly applier: Applier<Command, Reply, Query, Answer>;
  /** What watchers can still be told. */
  readonly history: ChangeHistory<Command, Reply>;
  /** Makes and sends snapshots. */
  readonly snapshots: MachineSnapshots<Command, Reply, Query, Answer>;
  readonly compaction: Compaction<Command, Reply, Query, Answer>;
  readonly proposals: Proposals<Reply>;
  readonly reads: Reads;
  /** Knows for how long requests wait. */
  readonly patience: Patience;
  /** What clients are told. */
  readonly replies: ClientReplies<Reply>;
  /** Asks the leader where that is another node. */
  readonly leaderClient: LeaderClient;
  /** What this node does while it leads. */
  readonly leadership: Leadership;
  readonly membership: Membership<Reply>;
  /** Puts time into the log. */
  readonly stamping: Stamping;
  /** Compares the clocks of the members. */
  readonly clocks: ClockDifferences;
  /** Knows where clients reach the members. */
  readonly clients: ClientDirectory;
  /** Follows members to other addresses. */
  readonly addressChanges: AddressChanges;
}

/** The parts of the node that was started. They know each other by functions, which are not called before all are there. */
export function assemble<Command, Reply, Query, Answer>(
  started: StartedNode<Command, Reply, Query, Answer>,
): NodeParts<Command, Reply, Query, Answer> {
  const { engine, identity, settings, storage, system } = started;
  const { clock, electionTick, logger, meters, mostWaiting, random, stateMachine: machine, tickMs } = settings;
  const timeoutMs = settings.requestTimeoutMs;
  const events = new Events();
  const emit = (event: NodeEvent): void => events.emit(event);
  const stopping = new AbortController();
  const { signal } = stopping;
  const network = new PeerNetwork(identity.id, system, clock, 3 * tickMs);
  const transport = () => network.transport;
  const replies = new ClientReplies<Reply>(engine, system, {
    about: (id) => clients.about(id),
  });
  let tickets = 0;
  const request = { engine, clock, timeoutMs, rejected: replies.rejected, ticket: () => ++tickets };

  const electionMs = electionTick * tickMs;
  const journal = new Journal({ clock, tell: (observation) => logObservation(identity.id, observation, logger) });
  const { count, crashes, stoppedAt } = started.start;
  const downMs = stoppedAt === null ? 0 : Math.max(0, journal.now - stoppedAt);
  if (count > 1) journal.add({ type: "Started", start: count, crashes }, downMs);
  const failedRequests = new FailedRequestCounter(journal);
  const leads = (): boolean => engine.node.role === "leader";
  const standstill = new Standstill({ clock, journal, leads, limitMs: electionMs / 2 });
  const persistence = new Persistence({
    engine,
    storage,
    send: (message) => network.send(message),
    clock: { now: () => standstill.awakeMs() },
    journal,
    meters,
    slowMs: tickMs,
    notedMs: electionMs / 4,
  });
  const leaderClient = new LeaderClient({ run: randomName(random), clock, timeoutMs, transport, signal });
  const clients = new ClientDirectory({
    engine,
    client: leaderClient,
    hears: (id): boolean =>
      admission.speaks(id, CLIENTS_SINCE_MINOR) && transport()?.counters().get(id)?.connected === true,
    own: () => settings.clients(system.addresses.get(identity.id)),
    logger: limitRepeats(logger, { clock, everyMs: 60_000 }),
  });
  const patience = new Patience({ engine, clock, timeoutMs, electionMs: electionTick * tickMs });
  const time = turnTime(clock);
  const gathering = (rules: GatheringRules): Gathering => new Gathering(rules, clock, () => engine.wake());
  const proposals = new Proposals<Reply>({
    ...request,
    clock: time,
    get timeoutMs() {
      return patience.ms;
    },
    forward: (leader, proposals) => leaderClient.ask(leader, { type: "Propose", term: engine.node.term, proposals }),
    stamp: (entries) => stamping.stamp(entries),
    failed: (error) => failedRequests.write(error),
    holdBack: () => persistence.busy,
    gathering: gathering(WRITES),
    tracer: settings.tracer,
    mostWaiting,
    mostBytes: settings.mostWaitingBytes,
  });
  const lease = new Lease(clock, electionTick, tickMs);
  const reads = new Reads({
    ...request,
    clock: time,
    get timeoutMs() {
      return patience.ms;
    },
    gathering: gathering(READS),
    random,
    // Whoever leads by then can be asked again, and reads that come meanwhile wait for this response.
    ask: async (leader) =>
      pipe(
        await leaderClient.ask(leader, { type: "Read" }, { timeoutMs: electionTick * tickMs }),
        O.map(E.map(({ index }) => index)),
      ),
    failed: (error) => failedRequests.read(error),
    applied: () => applier.index,
    lease,
    leaseReads: settings.leaseReads,
    mostWaiting,
  });
  const leadership = new Leadership({ ...request, lease, renewLease: () => reads.renewLease() });
  const membership = new Membership<Reply>({
    ...request,
    system,
    // Versions that cannot keep them are gone when the log has time.
    met: () => new Map(stamping.hasBegun ? [...admission.incarnations, [identity.id, identity.incarnation]] : []),
    propose: (entry, options) => proposals.enqueue(entry, options, E.right),
    stopping: signal,
    tickMs,
  });

  const history = new ChangeHistory<Command, Reply>(engine, machine, { index: started.applied, time: system.time.now });
  const observer: ApplyObserver<Command, Reply> = {
    batchApplied: (batch) => history.applied(batch),
    applied: (id, outcome) => proposals.applied(id, outcome),
    appliedUpTo: (index, bytes) => {
      reads.applied(index);
      history.appliedUpTo(index);
      compaction.appliedMore(bytes);
    },
    reconfigured: (configuration, index) => {
      network.updateAddresses();
      admission.membersChanged(engine.node.configuration.members);
      snapshots.reconfigured();
      emit({ type: "MembershipChanged", configuration, index });
    },
    restored: (snapshot) => {
      proposals.passedOver(snapshot);
      history.restored({ index: snapshot.index, time: applier.time });
      compaction.restored();
      snapshots.restored(snapshot);
      network.updateAddresses();
      admission.membersChanged(engine.node.configuration.members);
    },
  };
  const applier = new Applier(
    { engine, machine, system, storage, clock, logger, meters, slowMs: tickMs, skip: settings.skipEntries, observer },
    started.applied,
  );
  const snapshots = new MachineSnapshots(
    { engine, machine, system, applier, storage, transport, signal, emit, clock, logger },
    engine.node.snapshot,
  );
  const applied = (): number => applier.index;
  const compaction = new Compaction({
    engine,
    machine,
    applied,
    snapshots,
    limits: settings.compaction,
    emit,
    clock,
    logger,
  });

  const readable = (forwarded: Proposal): Proposal => readableProposal(machine.codec.command, forwarded);
  const { timing } = network;
  const leader = { engine, proposals, reads, leadership, membership, applied, clients, clock, readable, timing };
  const admission = new PeerAdmission({
    engine,
    storage,
    wantSync: (durable) => persistence.wantSync(durable),
    emit,
    journal,
    met: (id, session) => selfWatch.connected(id, session),
    network,
    clients,
    replicated: system.incarnations,
    hasTime: (): boolean => stamping.hasBegun,
  });
  const stamping = new Stamping({
    engine,
    clock,
    time: () => system.time.now,
    isUnderstood: (): boolean => everybodyReadsTime(engine, network, admission),
    due: () => earliest(system.sessions.due(), machine.due?.() ?? null),
    append: (entry) => void proposals.append([entry]),
    rememberMs: wholeMs(Math.max(settings.sessions?.rememberMs ?? 0, 10 * timeoutMs)),
    electionMs: electionTick * tickMs,
  });
  const clocks = new ClockDifferences({
    engine,
    clock,
    client: leaderClient,
    answers: (id) => admission.readsTime(id),
    holds: (id, index) => admission.holds(id, index),
  });
  const peerHandler = new PeerHandler({
    engine,
    admission,
    rounds: network.rounds,
    storage,
    serve: (request) => serveLeaderRequest(leader, request),
    clock,
    // After a restart a node does not remember that it has heard from a leader, whose lease may still hold.
    silentUntil: engine.node.term > 0 ? clock.now() + electionTick * tickMs : clock.now(),
  });
  const selfWatch = new SelfWatch({
    engine,
    clock,
    journal,
    waiting: () => proposals.size,
    applied,
    transport,
    clockAheadMs: (id) => clocks.aheadOf(id),
    roundTripMs: (id) => clocks.roundTripTo(id),
    electionMs,
  });
  const addressChanges = new AddressChanges({
    engine,
    clock,
    network,
    tell: (leader, id, address) =>
      leader === identity.id ? membership.move(id, address) : leaderClient.ask(leader, { type: "Moved", id, address }),
    patienceMs: 2 * electionTick * tickMs,
  });

  return {
    ...started,
    events,
    journal,
    failedRequests,
    selfWatch,
    stopping,
    network,
    admission,
    peerHandler,
    standstill,
    splitVote: new SplitVote(engine),
    persistence,
    applier,
    history,
    snapshots,
    compaction,
    proposals,
    reads,
    patience,
    replies,
    leaderClient,
    leadership,
    membership,
    stamping,
    clocks,
    clients,
    addressChanges,
  };
}

function earliest(a: number | null, b: number | null): number | null {
  return a === null || b === null ? a ?? b : Math.min(a, b);
}

/** A duration as the log can have it: in whole milliseconds. */
function wholeMs(ms: number): number {
  return Math.min(Math.ceil(ms), Number.MAX_SAFE_INTEGER);
}
