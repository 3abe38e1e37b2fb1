// Runs `core/leadership`, which decides who should lead: whether this node resigns, or challenges a slow leader. This
// file passes it events and the current view (`leadership_view.ts`), and carries out its actions. It also starts
// requested transfers, and reports the node's condition to the Raft reducer.
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import {
  decideLeadership,
  initialLeadership,
  isEligible,
  type LeadershipState,
  reasonBehind,
  whyIgnored,
} from "../../../../core/leadership/decide.ts";
import { stallLimitMs } from "../../../../core/leadership/fitness.ts";
import {
  decideTransfer,
  forwardedTimeoutMs,
  needsPoll,
  type TransferVerdict,
} from "../../../../core/leadership/requested_transfer.ts";
import { resign } from "../../../../core/leadership/resignation.ts";
import type { LeadershipEvent, LeadershipView, Poll, WorkReport } from "../../../../core/leadership/view.ts";
import { workReportOf } from "../../../../core/leadership/work.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { Leader, Transfer } from "../../../../core/node.ts";
import { claimedPriority } from "../../../../core/priority.ts";
import { isOutOfReach } from "../../../../core/transfer.ts";
import type { ProposeError, RequestOptions, StalledComponent } from "../contract/raft_node.ts";
import type { TransferRequest } from "../peers/peer_requests.ts";
import { TIE_BREAKER_APP_VERSION } from "../state/cluster_versions.ts";
import { deadlineOf, hasAppliedEarlierTerms } from "../state/engine.ts";
import { hasNews, type LastDecision, leadershipView } from "./leadership_view.ts";
import { poll } from "./poll.ts";
import { type ActionParts, LeadershipActions } from "./leadership_actions.ts";
import { type OwnStatusParts, reportOwnStatus } from "./own_status.ts";

type LeadershipParts = OwnStatusParts & ActionParts;

/** The consequences of a write or an election, such as a new cluster record, are over after this time. */
const REST_AFTER_MS = 3_000;

export class Leadership {
  readonly #parts: LeadershipParts;
  readonly #actions: LeadershipActions;
  #state: LeadershipState;
  #seen: LastDecision = { at: -Infinity, hasLeader: false, term: 0 };
  /** The last term in which this node has led and applied an entry. */
  #appliedTerm = 0;
  /** The transfer that was last announced. */
  #announced: Transfer | undefined;

  constructor(parts: LeadershipParts) {
    this.#parts = parts;
    this.#actions = new LeadershipActions(parts, () => this.notify({ type: "Probed" }));
    const isTieBreaker = parts.settings.appVersion === TIE_BREAKER_APP_VERSION;
    this.#state = initialLeadership(parts.settings.leaderPriority, isTieBreaker);
  }

  get stalled(): StalledComponent | null {
    return this.#state.stalled;
  }

  get isEligible(): boolean {
    return isEligible(this.#state);
  }

  /** The priority that this node claims now. */
  get priority(): number {
    return claimedPriority(this.#parts.engine.node, this.#state.priority);
  }

  /** How leader work fares here, for the answer to a probe. */
  get work(): WorkReport | undefined {
    const { clock, leaderWork, probes } = this.#parts;
    const now = clock.now();
    return leaderWork.measure(now).isPresent ? workReportOf(this.#state.work, now, probes.timing) : undefined;
  }

  /** Why this node has stopped listening to the message's sender, if it has. */
  whyIgnored(message: PeerMessage): Option<string> {
    const { ignored } = this.#state.challenge;
    return O.isNone(ignored) ? ignored : whyIgnored(this.#state, message, this.#parts.clock.now());
  }

  /** Decides and acts at once. Resolves when the actions, such as a transfer, have ended. */
  notify(event: LeadershipEvent): Promise<unknown> {
    const before = this.#state;
    const [after, actions] = decideLeadership(before, event, this.#view());
    this.#state = after;
    if (event.type === "PrioritySet" || after.priority !== before.priority) this.#parts.engine.wake();
    return Promise.all(actions.map((action) => this.#actions.execute(action)));
  }

  /** Carries out a requested transfer. Without `to`, it avoids voters that are leaving or about to be `removed`. */
  transfer(
    { reason = "Requested", removed = [], to }: Omit<TransferRequest, "type">,
    options: RequestOptions,
  ): Promise<Either<ProposeError, NodeId>> {
    const { clock, engine: { node }, settings, transfers } = this.#parts;
    const view = this.#view();
    const request = { removed, to };
    if (node.role !== "leader" || O.isNone(view.leading)) return transfers.transfer(to, reason, options);
    const current = O.toUndefined(node.own.transfer)?.transferee;
    if (!needsPoll(request, reason, view.leading.value, current)) {
      return transfers.transfer(to, reason, options, resign(reason, view, view.leading.value, removed).among);
    }

    const voters = view.leading.value.voters.map(({ id }) => id);
    const targets = (): readonly NodeId[] => O.isSome(to) ? [to.value] : voters;
    // The poll may outlast the caller's timeout, but must try to end within it.
    const timeoutMs = deadlineOf(clock, options, settings.requestTimeoutMs) - clock.now();
    const decide = (polled: Poll): Option<TransferVerdict> =>
      decideTransfer(request, { ...polled, timeoutMs }, this.#view());
    // `decideTransfer` gives up after an election timeout, so the poll needs no timeout of its own.
    const pollTargets = (signal: AbortSignal): Promise<Option<TransferVerdict>> =>
      poll(this.#parts, targets, { signal, timeoutMs: Infinity }, decide);
    return transfers.transferAfter(request, reason, options, pollTargets);
  }

  /** The options with which this node waits for a transfer that it forwards to the leader. */
  optionsForForwarding(options: RequestOptions): RequestOptions {
    const { clock, probes: { timing }, settings: { requestTimeoutMs } } = this.#parts;
    const timeoutMs = deadlineOf(clock, options, requestTimeoutMs) - clock.now();
    return { signal: options.signal, timeoutMs: forwardedTimeoutMs(timeoutMs, requestTimeoutMs, timing) };
  }

  /** Transfers leadership before a shutdown, to another voter if the first one ends. */
  async transferForShutdown(): Promise<void> {
    const { clock, connections, engine, settings: { electionMs, waits }, signal } = this.#parts;
    const deadline = clock.now() + (connections.canEndLease ? waits.shutdownTransferMs : electionMs);
    const tried = new Set<NodeId>();
    while (engine.node.role === "leader" && !signal.aborted && clock.now() < deadline) {
      const transferred = this.transfer({ to: O.none, reason: "Shutdown" }, { timeoutMs: deadline - clock.now() });
      const target = O.toUndefined(engine.node.own.transfer)?.transferee;
      if (target === undefined || tried.has(target)) break;
      tried.add(target);
      await transferred;
      if (!isOutOfReach(engine.node, target)) break;
    }
  }

  /** Whether nothing has happened for a while that needed a decision: no write, no election and no late probe. */
  isAtRest(now: number): boolean {
    return now - this.#seen.at >= REST_AFTER_MS && this.#seen.hasLeader && this.#parts.delays.isIdle;
  }

  tick(now: number): void {
    if (now < this.#state.nextAt && !hasNews(this.#parts, this.#seen, now)) return;
    const { engine: { node }, probes } = this.#parts;
    const { stalled } = this.#state;
    this.#seen = { at: now, hasLeader: O.isSome(node.lead), term: node.term };
    void this.notify({ type: "Tick" });
    probes.follow(this.#state);
    this.#reportStall(stalled);
  }

  /** Call at the end of each turn. */
  observe(): void {
    const { connections, engine, moves, settings } = this.#parts;
    moves.record();
    // If this turn has finished replaying the log, the election must not wait for a slow tick.
    const isUnreported = !engine.node.election.status.connected && connections.isListening;
    if (isUnreported && settings.waits.isLong) this.report();
    if (engine.node.role !== "leader") return;
    if (engine.node.term !== this.#appliedTerm && hasAppliedEarlierTerms(engine.node)) {
      this.#appliedTerm = engine.node.term;
      void this.notify({ type: "OwnTermApplied" });
    }
    const { transfer } = engine.node.own;
    if (O.isSome(transfer) && transfer.value !== this.#announced) this.#announce(engine.node, transfer.value);
  }

  /** Tells the members why a transfer has started: on request, or because the reducer looks for a successor. */
  #announce({ own, term }: Leader, transfer: Transfer): void {
    const { logger, moves, transfers } = this.#parts;
    const { attempt } = own.succession;
    this.#announced = transfer;
    const { ticket, transferee: to } = transfer;
    const announce = (reason = "Requested"): void => moves.announce({ term, to: O.some(to), reason });
    if (O.isSome(ticket)) return announce(transfers.reasonOf(ticket.value));
    if (O.isNone(attempt)) return;
    const { reason } = attempt.value;
    logger.log(reason === "LeaderImpaired" ? "warn" : "info", "Transferring leadership", { to, reason });
    announce(reasonBehind(this.#state, reason, to, this.#view()));
  }

  /** Reports what the repair of the log has removed. Call before the first peer message is stepped. */
  reportLostEntries(): void {
    const { engine, storage: { found: { lost } } } = this.#parts;
    if (lost !== undefined) engine.step({ type: "EntriesLost", last: { index: lost.index, term: lost.term } });
  }

  /** Reports any change of this node's condition. Call before stepping the inbox, whose messages may depend on it. */
  report(): void {
    const { cluster, engine } = this.#parts;
    if (cluster.local.metadata.sawCluster && !engine.node.election.clusterExists) engine.step({ type: "ClusterFound" });
    reportOwnStatus(this.#parts, this.#state);
  }

  #view(): LeadershipView {
    return leadershipView(this.#parts, this.#actions.speedTests);
  }

  #reportStall(before: StalledComponent | null): void {
    const { applier, delays, engine, journal, logger, probes } = this.#parts;
    const { commit, id } = engine.node;
    const applied = applier.index;
    const { stalled } = this.#state;
    if (stalled !== before) {
      if (stalled === null) logger.log("info", "The node has recovered from a stall");
      else logger.log("warn", STALL_MESSAGES[stalled], { limitMs: stallLimitMs(probes.timing), applied, commit });
    }
    if (stalled !== "stateMachine") return;
    const what = `its state machine is stalled after index ${applied}`;
    journal.recordOngoing({ type: "Alert", peer: id, what }, delays.unappliedMs);
  }
}

const STALL_MESSAGES: Readonly<Record<StalledComponent, string>> = {
  disk: "The disk is stalled: an fsync of the log has not returned",
  stateMachine: "The state machine is stalled: committed entries are not being applied",
};
