// Which voters a leader is in contact with. A transfer to a voter that does not answer stops writes and leader work for
// an election timeout, and the reducer takes a silent voter for healthy for just as long.
import type { NodeId } from "../entry.ts";
import type { Timing, Trip } from "./links.ts";
import type { LeadershipView, Leading, OtherVoter } from "./view.ts";

/** A live member answers within this many heartbeat intervals. */
const ANSWER_HEARTBEATS = 2;

/** A voter whose round trip takes longer than this would noticeably prolong a transfer. */
export function promptMs({ lateMs, waits }: Timing): number {
  return waits.pollMs ?? lateMs;
}

/** A member that has been heard within this time was heard recently. */
export function recentMs(timing: Timing): number {
  return Math.max(ANSWER_HEARTBEATS * timing.tickMs, promptMs(timing));
}

/** Silence counts only beyond that of the voter that was heard last, because a blocked leader has heard nobody. */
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
  const prompt = voters.filter(({ id }) => (peers.get(id)?.trips.findLast(isAnswered)?.ms ?? 0) <= promptMs(timing));
  return voters.filter((voter) => prompt.includes(voter) || prompt.every((other) => outranks(voter, other)));
}

export function outranks(voter: OtherVoter, other: OtherVoter): boolean {
  return voter.isHealthy && (!other.isHealthy || voter.priority > other.priority);
}

/** The order in which the reducer breaks a tie by itself: the longest log, and then the next id after the leader's. */
export function inTurn(leader: NodeId, voters: readonly OtherVoter[]): readonly NodeId[] {
  return voters.toSorted((a, b) => b.match - a.match || Number(a.id < leader) - Number(b.id < leader) || a.id - b.id)
    .map(({ id }) => id);
}

/** A member that receives nothing still sends its own probes, so only a missing answer reveals it. */
function overdueMs(trips: readonly Trip[], now: number): number {
  const unanswered = trips.at(trips.findLastIndex(isAnswered) + 1);
  return unanswered === undefined ? 0 : now - unanswered.sentAt - (trips.findLast(isAnswered)?.ms ?? 0);
}

function isAnswered({ ms }: Trip): boolean {
  return Number.isFinite(ms);
}
