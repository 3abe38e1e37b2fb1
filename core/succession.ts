// When a leader gives up leadership, and to whom: `Resign`, and the options `autoTransfer` and `nominateSuccessor`.
import type { Option } from "fp-ts/lib/Option.js";
import { shortTicks } from "./blocking.ts";
import { isFit } from "./campaign.ts";
import { isVoter, positionOf } from "./configuration.ts";
import type { NodeId } from "./entry.ts";
import { O, pipe } from "./fp_ts.ts";
import { type Handled, noEffects, withEffect } from "./handled.ts";
import { isLeaseRevoked } from "./lease.ts";
import type { Resign } from "./message.ts";
import type { Leader, Node, Succession, Successor, WhyTransfer } from "./node.ts";
import type { Rejected } from "./outbox.ts";
import { claimedPriority, JOB_PRIORITY_BONUS } from "./priority.ts";
import { startTransfer, stepTransferLeader } from "./transfer.ts";

/** How many election timeouts a preferred voter must stay healthy, so that an unstable one does not cause churn. */
export const STABLE_TIMEOUTS = 5;

/** The longest pause between two attempts, in election timeouts. */
const MAX_BACKOFF: Readonly<Record<WhyTransfer, number>> = { LeaderImpaired: 4, LeaseRevoked: 4, HigherPriority: 256 };

/** Another voter, with everything that ranks it. */
interface Ranked extends Successor {
  readonly isHealthy: boolean;
  readonly priority: number;
  readonly match: number;
}

/** Observes the other voters for one tick, and starts a transfer if one is due. */
export function tickSuccession(before: Leader): Handled {
  const leader = withSuccession(before, observe(before));
  const reason = reasonToLeave(leader);
  if (reason === "HigherPriority" && !isOutranked(leader)) return noEffects(leader); // no need to rank the voters
  return pipe(
    target(leader, reason),
    O.filter((voter: Ranked) => O.isNone(leader.own.transfer) && hasBackedOff(leader, voter, reason)),
    O.match(() => noEffects(leader), ({ id }) => attempt(leader, id, reason)),
  );
}

/** Transfers leadership to the best other voter, even if none is healthy. */
export function stepResign(node: Node, { among, ticket }: Resign): Handled {
  const rejected: Rejected = { type: "Rejected", ticket: O.some(ticket), reason: "TransfereeUnknown" };
  if (node.role !== "leader") return withEffect(node, rejected);
  const transferTo = ({ id }: Ranked): Handled => {
    const leader = among === undefined ? node : countAttempt(node, id);
    return stepTransferLeader(leader, { type: "TransferLeader", ticket, transferee: id });
  };
  return pipe(
    among === undefined ? bestInTurn(node) : bestAmong(node, among),
    O.match(() => withEffect(node, rejected), transferTo),
  );
}

/** Among equals it is the next ID after the leader's, so that leaders who resign one after the other reach every voter. */
function bestInTurn(leader: Leader): Option<Ranked> {
  const inTurn = otherVoters(leader).toSorted((a, b) => Number(a.id < leader.id) - Number(b.id < leader.id));
  return O.fromNullable(ranking(inTurn).at(0));
}

/** The logs of healthy voters differ only by the entries in flight, which must not override the host's order. */
function bestAmong(leader: Leader, among: readonly NodeId[]): Option<Ranked> {
  const listed = otherVoters(leader).filter(({ id }) => among.includes(id))
    .toSorted((a, b) => among.indexOf(a.id) - among.indexOf(b.id))
    .map((voter) => voter.isHealthy ? { ...voter, match: leader.commit } : voter);
  return O.fromNullable(ranking(listed).at(0));
}

/**
 * The voter that a leader without a quorum asks to campaign. Every majority includes an inactive voter, and the one with
 * the longest replicated log is the most likely to win.
 */
export function nominee({ configuration, own: { progress } }: Leader): Option<NodeId> {
  const inactive = configuration.members.map((id, i) => ({ id, ...progress[i] }))
    .filter(({ id, recentActive }) => !recentActive && isVoter(configuration, id));
  return O.fromNullable(inactive.toSorted((a, b) => b.match - a.match).at(0)?.id);
}

function reasonToLeave(leader: Leader): WhyTransfer {
  const { needsLease, stalled } = leader.election.status;
  if (stalled || !isFit(leader)) return "LeaderImpaired";
  return needsLease && isLeaseRevoked(leader) ? "LeaseRevoked" : "HigherPriority";
}

/** Whether any peer has reported a higher priority than the leader's. */
function isOutranked(leader: Leader): boolean {
  const own = claimedPriority(leader);
  return leader.election.peers.some(({ priority }) => priority > own);
}

/** How long a voter of this `priority` must have been healthy. A long timeout must not keep a job from running at all. */
function stableTicks(leader: Leader, priority: number): number {
  const ticks = STABLE_TIMEOUTS * leader.options.electionTick;
  const bringsJob = priority >= JOB_PRIORITY_BONUS && claimedPriority(leader) < JOB_PRIORITY_BONUS;
  return bringsJob ? shortTicks(leader, ticks) : ticks;
}

/** The voter to transfer to. Without a healthy one, even an impaired leader is better than none. */
function target(leader: Leader, reason: WhyTransfer): Option<Ranked> {
  const isPreferred = ({ healthyTicks, priority }: Ranked): boolean =>
    priority > claimedPriority(leader) && healthyTicks > stableTicks(leader, priority);
  return O.fromNullable(
    ranking(otherVoters(leader)).find((voter) =>
      voter.isHealthy && (reason !== "HigherPriority" || isPreferred(voter))
    ),
  );
}

/** A failing transfer blocks writes for an election timeout, so attempts back off exponentially. */
function hasBackedOff({ options, own: { succession } }: Leader, { attempts }: Ranked, reason: WhyTransfer): boolean {
  const timeouts = Math.min(2 * 4 ** attempts, MAX_BACKOFF[reason]);
  return O.isNone(succession.attempt) || succession.attempt.value.ticksAgo >= timeouts * options.electionTick;
}

function attempt(leader: Leader, to: NodeId, reason: WhyTransfer): Handled {
  const succession = { ...countAttempt(leader, to).own.succession, attempt: O.some({ to, reason, ticksAgo: 0 }) };
  return startTransfer(withSuccession(leader, succession), { transferee: to, ticket: O.none });
}

function countAttempt(leader: Leader, to: NodeId): Leader {
  const voters = otherVoters(leader).map(({ attempts, healthyTicks, id }) => ({
    id,
    healthyTicks,
    attempts: id === to ? attempts + 1 : attempts,
  }));
  return withSuccession(leader, { ...leader.own.succession, voters });
}

function observe(leader: Leader): Succession {
  const { commit, options, own: { succession: { attempt, commits } } } = leader;
  return {
    commits: [...commits, commit].slice(-Math.ceil(options.electionTick / 2)),
    voters: otherVoters(leader).map(({ attempts, healthyTicks, id, isHealthy }) => ({
      id,
      healthyTicks: isHealthy ? healthyTicks + 1 : 0,
      attempts,
    })),
    attempt: O.isSome(attempt) ? O.some({ ...attempt.value, ticksAgo: attempt.value.ticksAgo + 1 }) : O.none,
  };
}

/** Sorts voters: healthy ones first, then the least tried, the highest priority and the longest log. */
function ranking(voters: readonly Ranked[]): readonly Ranked[] {
  return voters.toSorted((a, b) =>
    Number(b.isHealthy) - Number(a.isHealthy) || a.attempts - b.attempts ||
    (a.isHealthy ? b.priority - a.priority : 0) || b.match - a.match
  );
}

function otherVoters({ commit, configuration, election, id: self, own }: Leader): readonly Ranked[] {
  const { commits, voters } = own.succession;
  return configuration.voters.filter((id) => id !== self).map((id) => {
    const { match } = own.progress[positionOf(configuration, id)];
    const { healthy = false, priority = 0 } = election.peers.find(({ peer }) => peer === id) ?? {};
    const { healthyTicks = 0, attempts = 0 } = voters.find((voter) => voter.id === id) ?? {};
    return { id, healthyTicks, attempts, priority, match, isHealthy: healthy && match >= (commits.at(0) ?? commit) };
  });
}

function withSuccession(leader: Leader, succession: Succession): Leader {
  return { ...leader, own: { ...leader.own, succession } };
}
