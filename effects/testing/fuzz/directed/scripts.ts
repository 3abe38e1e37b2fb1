// The scripted schedules. Each sets up one situation that random faults reach rarely, or too briefly to prove a bug.
//
// They have four nodes, because only an even size shows a quorum of half the nodes. Their links are as fast as healthy
// ones, so that the warnings can expect a node to act on every message that it receives.
import { type Move, NEED_PARTITIONS } from "./moves.ts";
import { movesOf } from "./plan.ts";

export const SCRIPTED_SEEDS = { from: 6_000_000_001, to: 6_999_999_999 } as const;
export const SCRIPTED_SIZE = 4;

interface Script {
  /** `nodes` has the positions of all nodes. The first leader is at position 0. */
  readonly moves: (nodes: readonly number[], seed: number, omitted: ReadonlySet<string>) => readonly Move[];
  /** What is checked after the moves: a recovery without new commands, or the reason of each refused vote. */
  readonly check?: "replication" | "refusals";
}

/** Consecutive numbers take these scripts in turn. A released number keeps its events, so the list cannot change. */
const SCRIPTS: readonly Script[] = [
  { moves: reachHalf },
  // A deposed leader learns of the later term only from the answers to its appends.
  { moves: (nodes) => [...electWithout(0, nodes, 1), { type: "observe", node: 0, hears: "answers" }] },
  // A follower misses the last command.
  { moves: (nodes) => [replicate(nodes, 1), replicate(without(1, nodes), 1)], check: "replication" },
  // A node misses an election, campaigns in the same term, and then hears from the winner.
  {
    moves: (nodes) => [...electWithout(1, nodes, 1), { type: "observe", node: 1, hears: "leader", asCandidate: true }],
  },
  // A candidate that is several terms behind learns that only from refusals.
  { moves: (nodes) => [...electWithout(1, nodes, 3), { type: "observe", node: 1, hears: "answers" }] },
  // All followers campaign in one term. Among four nodes, none of them can win it.
  { moves: (nodes) => [{ type: "timeout", nodes: without(0, nodes) }] },
  // A deposed leader or a follower learns of the later term only from appends.
  { moves: (nodes) => hearLaterLeader(0, nodes) },
  { moves: (nodes) => hearLaterLeader(1, nodes) },
  { moves: campaignRepeatedly },
  { moves: askLongerLog, check: "refusals" },
  // Random moves, as in a directed schedule.
  { moves: (nodes, seed, omitted) => movesOf(seed, nodes.length, new Set([...omitted, "snapshots"])) },
];

export const SCRIPT_COUNT: number = SCRIPTS.length;

export function isScripted(seed: number): boolean {
  return seed >= SCRIPTED_SEEDS.from;
}

function scriptOf(seed: number): Script {
  return SCRIPTS[(seed - SCRIPTED_SEEDS.from) % SCRIPT_COUNT];
}

export function checkOf(seed: number): Script["check"] {
  return isScripted(seed) ? scriptOf(seed).check : undefined;
}

/** `omitted` has types of events, as for a random schedule. */
export function scriptedMoves(seed: number, size: number, omitted: ReadonlySet<string>): readonly Move[] {
  return scriptOf(seed).moves(Array.from({ length: size }, (_, i) => i), seed, omitted)
    .filter(({ type }) => !omitted.has("partitions") || !NEED_PARTITIONS.includes(type))
    .map((move) => move.type === "replicate" && omitted.has("proposal") ? { ...move, commands: 0 } : move);
}

function without(node: number, nodes: readonly number[]): readonly number[] {
  return nodes.filter((other) => other !== node);
}

function replicate(peers: readonly number[], commands: number): Move {
  return { type: "replicate", peers, commands, isAnswered: true };
}

/** The leader and then a candidate each reach one node too few for a majority. */
function reachHalf(nodes: readonly number[]): readonly Move[] {
  const half = Math.floor(nodes.length / 2);
  const [candidate, ...voters] = nodes.slice(-half);
  return [
    replicate(nodes.slice(0, half), 1),
    { type: "campaign", node: candidate, peers: voters, isAnswered: true },
  ];
}

/** The other nodes elect `count` leaders, one after the other, while `absent` stays in its term. */
function electWithout(absent: number, nodes: readonly number[], count: number): readonly Move[] {
  const others = without(absent, nodes);
  return Array.from({ length: count }, (_, i) => others[(i + 1) % others.length])
    .flatMap((node): Move[] => [{ type: "elect", node, peers: without(node, others) }, replicate(others, 0)]);
}

/** The node's next campaign shows whether it has adopted the leader's term. */
function hearLaterLeader(node: number, nodes: readonly number[]): readonly Move[] {
  return [
    ...electWithout(node, nodes, 2),
    { type: "observe", node, hears: "leader" },
    { type: "campaign", node, peers: [], isAnswered: false },
  ];
}

/** A candidate loses twice, each time with the vote of one other node, and then reaches all nodes. */
function campaignRepeatedly(nodes: readonly number[]): readonly Move[] {
  const [candidate, ...voters] = without(0, nodes);
  return [
    ...voters.slice(0, 2).map((voter): Move => ({
      type: "campaign",
      node: candidate,
      peers: [voter],
      isAnswered: true,
    })),
    { type: "observe", node: candidate, hears: "answers" },
  ];
}

/** A deposed leader is asked by a candidate whose log is shorter but newer. Its own campaign then shows its log. */
function askLongerLog(nodes: readonly number[]): readonly Move[] {
  const [candidate, voter] = nodes;
  return [
    { type: "elect", node: voter, peers: without(voter, nodes) },
    replicate(nodes, 0),
    replicate([], 4),
    ...electWithout(voter, nodes, 1),
    replicate(without(voter, nodes), 1),
    { type: "campaign", node: candidate, peers: [voter], isAnswered: false },
    { type: "campaign", node: voter, peers: [], isAnswered: false },
  ];
}
