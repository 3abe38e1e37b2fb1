// Short recorded scenarios with three nodes.
import type { NodeId } from "../../../core/mod.ts";
import type { Run } from "../../../effects/recording/run.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import type { Action } from "../../core/properties/action.ts";
import { PLAIN } from "../../core/properties/setup.ts";
import { runsOf, timelineOf } from "./chaos.ts";

/** Delivers all messages and completes all writes and applies, `rounds` times. With `ticking`, nodes also tick. */
export function settle(rounds: number, ticking = false): Action {
  return { type: "settle", rounds, slow: 0, idle: 0, shuffle: 0, ticking };
}

/** Node 1 leads. */
export const LEADER_ELECTED: readonly Action[] = [{ type: "campaign", node: 1 }, settle(6)];

/** Node 1 leads and commits one local proposal and one forwarded by node 3. */
const TWO_COMMITS: readonly Action[] = [
  ...LEADER_ELECTED,
  { type: "propose", node: 1, count: 1 },
  settle(5),
  { type: "propose", node: 3, count: 1 },
  settle(5),
];

/** The leader is partitioned with an unreplicated proposal, node 2 is elected, and the partition heals. */
export const LEADER_PARTITIONED: readonly Action[] = [
  ...TWO_COMMITS,
  { type: "partition", mask: 1, lossy: true },
  { type: "propose", node: 1, count: 1 },
  settle(9, true),
  { type: "propose", node: 2, count: 1 },
  settle(4),
  { type: "heal" },
  settle(6, true),
];

/** The leader crashes, and another one is elected. */
export const LEADER_CRASHED: readonly Action[] = [
  ...TWO_COMMITS,
  { type: "crash", node: 1, restart: false },
  settle(8, true),
];

/** A node loses an election because its log is behind. */
export const STALE_CANDIDATE: readonly Action[] = [
  ...LEADER_ELECTED,
  { type: "partition", mask: 4, lossy: true },
  { type: "propose", node: 1, count: 1 },
  settle(5),
  { type: "heal" },
  { type: "campaign", node: 3 },
  settle(4),
];

/** Node 3 is partitioned, and campaigns after the partition heals. */
export const FOLLOWER_REJOINS: readonly Action[] = [
  { type: "campaign", node: 1 },
  settle(8),
  { type: "partition", mask: 4, lossy: true },
  settle(3, true),
  { type: "heal" },
  { type: "tick", node: 3, count: 9, random: 0 },
  settle(3),
];

/** The timeline of a scenario with CheckQuorum and PreVote enabled. */
export function preVoteTimeline(story: readonly Action[]): Promise<Timeline> {
  return timelineOf(runsOf({ ...PLAIN, options: { electionTick: 4, checkQuorum: true, preVote: true } }, story));
}

export function runsIn(story: readonly Action[]): ReadonlyMap<NodeId, readonly Run[]> {
  return runsOf({ ...PLAIN, options: { electionTick: 3 } }, story);
}

export function timelineIn(story: readonly Action[]): Promise<Timeline> {
  return timelineOf(runsIn(story));
}
