// Which voters a leader is in contact with. A transfer to a voter that does not answer stops writes and leader work for
// an election timeout. The reducer needs just as long to notice that a voter is silent, so these rules decide sooner.
import type { NodeId } from "../entry.ts";
import type { Timing, Trip } from "./links.ts";
import type { LeadershipView, Leading, OtherVoter } from "./view.ts";

/** A live member answers within this many heartbeat intervals. */
const ANSWER_HEARTBEATS = 2;

/** The longest round trip that counts as prompt. A slower voter would noticeably prolong a transfer. */
export function promptMs({ lateMs, waits }: Timing): number {
  return waits.pollMs ?? lateMs;
}

/** The longest silence after which a member still counts as recently heard. */
export function recentMs(timing: Timing): number {
  return Math.max(ANSWER_HEARTBEATS * timing.tickMs, promptMs(timing));
}

/**
 * Whether a voter was heard recently. Its silence is measured against the shortest one, because a leader that was blocked has
 * heard nobody.
 */
export function isHeard(silentMs: number, allSilentMs: readonly number[], timing: Timing): boolean {
  return silentMs <= Math.min(...allSilentMs) + recentMs(timing);
}

/** The other voters that were heard recently, and whose answer to a probe is not overdue. */
export function heardVoters({ now, peers, timing }: LeadershipView, { voters }: Leading): readonly OtherVoter[] {
  const silences = voters.map(({ id, silentMs }) => Math.max(silentMs, overdueMs(peers.get(id)?.trips ?? [], now)));
  return voters.filter((_, i) => isHeard(silences[i], silences, timing));
}

/** Omits the voters on slow links, unless their health or priority ranks them above all others. */
export function withoutSlow({ peers, timing }: LeadershipView, voters: readonly OtherVoter[]): readonly OtherVoter[] {
  const prompt = voters.filter(({ id }) => lastRoundTripMs(peers.get(id)?.trips ?? []) <= promptMs(timing));
  return voters.filter((voter) => prompt.includes(voter) || prompt.every((other) => outranks(voter, other)));
}

/** Whether the reducer would prefer `voter` to `other` as a successor. */
export function outranks(voter: OtherVoter, other: OtherVoter): boolean {
  return voter.isHealthy && (!other.isHealthy || voter.priority > other.priority);
}

/** The order in which the reducer breaks a tie by itself: the longest log, and then the next id after the leader's. */
export function inTurn(leader: NodeId, voters: readonly OtherVoter[]): readonly NodeId[] {
  const byId = voters.toSorted((a, b) => a.id - b.id);
  const afterLeader = [...byId.filter(({ id }) => id >= leader), ...byId.filter(({ id }) => id < leader)];
  return afterLeader.toSorted((a, b) => b.match - a.match).map(({ id }) => id);
}

/**
 * By how much the oldest unanswered probe has exceeded the last round trip. A member that receives nothing still sends its own
 * probes, so only a missing answer reveals it.
 */
function overdueMs(trips: readonly Trip[], now: number): number {
  const unanswered = trips.at(trips.findLastIndex(isAnswered) + 1);
  return unanswered === undefined ? 0 : now - unanswered.sentAt - lastRoundTripMs(trips);
}

/** Returns 0 if no probe has been answered. */
function lastRoundTripMs(trips: readonly Trip[]): number {
  return trips.findLast(isAnswered)?.ms ?? 0;
}

function isAnswered({ ms }: Trip): boolean {
  return Number.isFinite(ms);
}
