// Replaces a leader that is alive, but serves far worse than this follower would.
//
// Raft replaces only a silent leader. One with slow links, a slow process or a slow disk keeps sending heartbeats, and
// so does one that a single follower cannot reach. No absolute limit tells such a leader from a slow cluster, so each
// follower compares the leader with itself, using the probes that all nodes send anyway. If it would reach more members
// in time, or applies entries much sooner, it asks for leadership as an operator would. A leader that is slow towards a
// majority may be unable to complete the transfer. That majority then stops listening to it and holds an election.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { isVoter } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { voteResult } from "../../../../core/quorum.ts";
import { IGNORED_TIMEOUTS } from "../../diagnosis/observation.ts";
import { DEFAULT_LIMITS } from "../../transport/limits.ts";
import type { ApplyProgress } from "../replica/apply.ts";
import { supports } from "../state/cluster_record.ts";
import type { NodeContext } from "../state/engine.ts";
import type { Health } from "./leadership.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import type { LinkReport } from "../peers/round_trips.ts";

interface SlowLeaderParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly health: Health;
  readonly probes: PeerProbes;
  readonly rpc: PeerClient;
}

/** How many times quicker than the leader's a round trip must be. Equal links never differ by this much. */
const ADVANTAGE = 4;

/** Without a lease that could lapse, a round trip may take this many times longer. A leader on any continent then stays. */
const TOLERANCE_WITHOUT_LEASE = 2;

/**
 * The ways in which a leader can be worse, and for how long the comparison must hold. Each time exceeds the probe
 * interval, so every report has been renewed since.
 */
const DEFECTS = {
  slowToMajority: { confirmMs: 1_200, why: "its round trips to a majority are slow" },
  missesMember: { confirmMs: 3_200, why: "it reaches a member late or not at all" },
  lags: { confirmMs: 1_200, why: "it applies entries much later than its followers" },
} as const;

interface Verdict {
  readonly defect: keyof typeof DEFECTS;
  /** The nodes that are known to do better. */
  readonly nodes: readonly NodeId[];
}

/** A leader that applies entries this much later than its follower lags. Up to a second of it is the report's age. */
const LAG_MS = 2_000;

/** A leader stays a suspect for this long after it was last worse, because a lossy link passes some of the probes. */
const SUSPICION_MS = 3_000;

/** After this time without a slow leader, the earlier ones are forgotten. A speed test is valid for as long. */
const MEMORY_MS = 60_000;

/** If a new leader is not slow within this time, the load did not follow it, so its predecessors are forgotten. */
const SUCCESSOR_WATCH_MS = 10_000;

/** The sizes of a speed test's first probe and of its largest. */
const TEST_BYTES = { first: 4 << 10, max: 4 << 20 };

/** A leader that has recently been worse than this node. */
interface Suspect {
  readonly id: NodeId;
  readonly term: number;
  /** For how long it has been worse in all, and when it last was. */
  worseMs: number;
  worseAt: number;
  askAt: number;
  /** When a transfer has had its chance. */
  ignoreAt?: number;
}

/** A probe with `bytes` of padding took `ms`. */
interface SpeedTest {
  bytes: number;
  ms: number;
  readonly at: number;
  isRunning: boolean;
}

export class SlowLeader {
  readonly #parts: SlowLeaderParts;
  #suspect: Suspect | null = null;
  /** The number of slow leaders in a row that were replaced. */
  #replaced = 0;
  /** When that number returns to zero. */
  #forgetAt = -Infinity;
  #ignored = { id: 0, term: 0, until: 0 };
  /** This node's applied index over the last `LAG_MS`, oldest first. */
  readonly #applied: { readonly index: number; readonly at: number }[] = [];
  readonly #tests = new Map<NodeId, SpeedTest>();

  constructor(parts: SlowLeaderParts) {
    this.#parts = parts;
  }

  /** Drops the messages of a leader that this node has stopped listening to, as if its slow link had lost them. */
  withoutIgnored(from: NodeId, messages: readonly PeerMessage[]): readonly PeerMessage[] {
    const { id, term, until } = this.#ignored;
    return from === id && this.#parts.clock.now() < until
      ? messages.filter((message) => message.term !== term)
      : messages;
  }

  /** Stops listening to the leader of `term`, if this node follows it. */
  ignoreLeader(term: number): void {
    const { clock, engine, logger, settings: { electionMs } } = this.#parts;
    const { node } = engine;
    if (node.term !== term || node.role !== "follower" || O.isNone(node.lead) || this.#ignored.term === term) return;
    logger.log("warn", "Ignoring a slow leader, so that another one is elected", { leader: node.lead.value });
    this.#ignored = { id: node.lead.value, term, until: clock.now() + IGNORED_TIMEOUTS * electionMs };
    engine.deliver({ type: "ForgetLeader" }); // Requests then wait for the successor, and a recording shows the decision.
  }

  tick(): void {
    const { applier, clock, engine: { node }, probes, settings: { tickMs }, system } = this.#parts;
    const now = clock.now();
    this.#applied.push({ index: applier.index, at: now });
    while (this.#applied.length > 1 && this.#applied[1].at <= now - LAG_MS) this.#applied.shift();
    if (this.#suspect !== null && this.#suspect.term !== node.term) {
      this.#suspect = null;
      this.#replaced++;
      this.#forgetAt = now + SUCCESSOR_WATCH_MS;
    }
    if (now > this.#forgetAt) this.#replaced = 0;
    const leader = node.role === "follower" && isVoter(node.configuration, node.id) ? O.toNullable(node.lead) : null;
    if (leader === null || !supports(system.cluster.version, "linkReports")) return;
    const verdict = this.#compare(leader);
    if (verdict === null) {
      if (this.#suspect !== null && now - this.#suspect.worseAt > SUSPICION_MS) this.#suspect = null;
      return;
    }
    const suspect = this.#suspect ??= { id: leader, term: node.term, worseMs: -tickMs, worseAt: now, askAt: 0 };
    suspect.worseMs += tickMs;
    suspect.worseAt = now;
    if (suspect.worseMs < DEFECTS[verdict.defect].confirmMs) return;
    // Medians and the leader's reports outlast a short spell of slowness.
    if (verdict.defect === "slowToMajority" && probes.hasRecovered(leader)) return;
    this.#forgetAt = now + MEMORY_MS;
    // Only a minority can be faulty. If more leaders in a row are slow, the cause is the load, which follows them.
    const mayReplace = this.#replaced < Math.floor((node.configuration.voters.length - 1) / 2);
    if (mayReplace) this.#replace(suspect, verdict);
  }

  /** Returns how the leader is worse than this node, if it is. */
  #compare(leader: NodeId): Verdict | null {
    const { clock, engine: { node: { configuration, id: self } }, probes } = this.#parts;
    const [now, earlier, report] = [clock.now(), this.#applied[0], probes.currentReportOf(leader)];
    const lags = report !== undefined && report.applied < earlier.index && earlier.at <= now - LAG_MS;
    // This runs on every tick, and a healthy cluster needs no closer look.
    if (!lags && !probes.mayHaveLateLink(leader, now)) return null;
    const lateMs = probes.lateMs * (probes.reportOf(leader)?.hasLeaderWork ? 1 : TOLERANCE_WITHOUT_LEASE);
    const isLate = (ms: number): boolean => ms > lateMs;
    const others = configuration.members.filter((id) => id !== self && id !== leader)
      .map((id) => ({ id, link: this.#linkBetween(leader, id), ownMs: probes.slowestTo(id) }));
    if (isLate(this.#linkBetween(leader, self).medianMs)) {
      const gained = others.filter(({ id, link }) => isLate(link.medianMs) && this.#isQuickerTo(id, link));
      const nodes = [self, ...gained.map(({ id }) => id)];
      const votes = configuration.members.map((id) => nodes.includes(id));
      return voteResult(configuration, votes) === "won" ? { defect: "slowToMajority", nodes } : null;
    }
    // The cluster works, and the fault may lie with the member that is cut off. This needs stronger evidence.
    const gained = others.filter(({ id, link, ownMs }) =>
      isLate(link.quickestMs) && !isLate(ownMs) && this.#isQuickerTo(id, link)
    );
    const lost = others.filter(({ link, ownMs }) => !isLate(link.medianMs) && isLate(ownMs));
    if (gained.length > lost.length) return { defect: "missesMember", nodes: [self] };
    return lags && lost.length === 0 ? { defect: "lags", nodes: [self] } : null;
  }

  /** The worse direction of a link. A node whose reports do not arrive is judged by the other end alone. */
  #linkBetween(a: NodeId, b: NodeId): LinkReport {
    const { identity, probes } = this.#parts;
    const reports = [[a, b], [b, a]].map(([from, to]) =>
      from === identity.id ? probes.linkTo(to) : probes.currentReportOf(from)?.links?.get(to)
    );
    return {
      quickestMs: Math.max(0, ...reports.map((report) => report?.quickestMs ?? 0)),
      medianMs: Math.max(0, ...reports.map((report) => report?.medianMs ?? 0)),
      backlogBytes: Math.max(0, ...reports.map((report) => report?.backlogBytes ?? 0)),
    };
  }

  /** A follower's links are idle, so it proves its advantage with as many bytes as are queued on the leader's link. */
  #isQuickerTo(id: NodeId, { backlogBytes, medianMs }: LinkReport): boolean {
    const { clock, probes } = this.#parts;
    const [bytes, limitMs] = [Math.min(backlogBytes, DEFAULT_LIMITS.queueBytes), medianMs / ADVANTAGE];
    if (probes.slowestTo(id) > limitMs) return false;
    if (bytes === 0) return true;
    let test = this.#tests.get(id);
    if (test === undefined || clock.now() - test.at > MEMORY_MS) {
      this.#tests.set(id, test = { bytes: 0, ms: 0, at: clock.now(), isRunning: false });
    }
    if (test.bytes * ADVANTAGE > bytes || test.bytes >= TEST_BYTES.max) {
      return test.ms * Math.max(1, bytes / test.bytes) <= limitMs;
    }
    if (!test.isRunning) void this.#test(id, test, bytes, limitMs);
    return false;
  }

  /** Sends ever larger probes, and stops at the first slow one, so that a slow link is not flooded. */
  async #test(id: NodeId, test: SpeedTest, backlogBytes: number, limitMs: number): Promise<void> {
    const { clock, probes, rpc } = this.#parts;
    const maxBytes = Math.min(backlogBytes, TEST_BYTES.max);
    test.isRunning = true;
    while (test.bytes < maxBytes && test.ms <= limitMs) {
      const [bytes, began] = [Math.min(Math.max(4 * test.bytes, TEST_BYTES.first), maxBytes), clock.now()];
      const response = await rpc.ask(id, { type: "SpeedTest", bytes }, { timeoutMs: probes.timeoutMs });
      test.ms = O.isSome(response) && E.isRight(response.value) ? clock.now() - began : Infinity;
      test.bytes = bytes;
    }
    test.isRunning = false;
  }

  #replace(suspect: Suspect, { defect, nodes }: Verdict): void {
    const { clock, engine: { node }, health, journal, logger, probes, rpc, settings: { electionMs } } = this.#parts;
    const [{ id, term, worseMs }, { confirmMs, why }] = [suspect, DEFECTS[defect]];
    const now = clock.now();
    // A leader with a higher priority would only take leadership back.
    const priorityOf = (peer: NodeId): number =>
      peer === node.id ? health.priority : probes.reportOf(peer)?.priority ?? 0;
    const mayLead = (peer: NodeId): boolean => priorityOf(peer) >= priorityOf(id);
    if (!nodes.some(mayLead)) return;
    journal.recordOngoing({ type: "Alert", peer: id, code: "SlowLeader", what: `it is too slow to lead: ${why}` });
    // Followers take turns, because a second request would replace the first transfer.
    const turnMs = node.configuration.voters.indexOf(node.id) / node.configuration.voters.length * electionMs;
    if (
      now >= suspect.askAt && worseMs >= confirmMs + turnMs && health.isEligible && mayLead(node.id) &&
      !this.#lagsBehind(id)
    ) {
      // A transfer that fails blocks writes for an election timeout, so the pauses between requests grow.
      suspect.askAt = now + Math.max(IGNORED_TIMEOUTS * electionMs, worseMs);
      logger.log("warn", "Asking a slow leader to transfer leadership to this node", { leader: id, why });
      void rpc.ask(id, { type: "Transfer", to: O.some(node.id) });
    }
    if (defect !== "slowToMajority" || this.#ignored.term === term) return;
    suspect.ignoreAt ??= now + electionMs;
    if (now < suspect.ignoreAt) return;
    // The majority must act together. A follower that ignores the leader alone only cuts itself off.
    this.ignoreLeader(term);
    for (const peer of nodes) if (peer !== node.id) void rpc.ask(peer, { type: "IgnoreLeader", term });
  }

  /** Whether the leader had applied more a moment ago than this node has now. */
  #lagsBehind(leader: NodeId): boolean {
    const { applier, probes } = this.#parts;
    return applier.index < probes.previouslyApplied(leader);
  }
}
