// Decides whether a node runs a command in which some member is stuck, or gives up on it. The nodes need not agree, because only
// a result that a majority has computed leaves a node. These rules make them agree anyway, unless a command ends at the last moment.
// docs/maintainers/runaways.md has the terms.
import type { NodeId } from "../entry.ts";
import { majority } from "../quorum.ts";

/** What a node tells its peers, as lists of log indexes. */
export interface RunawayDeclaration {
  /** It is stuck in these commands, or has given up on them without a confirmation so far. */
  readonly stuck: readonly number[];
  /** It has given up on these, and a majority has confirmed that. */
  readonly failed: readonly number[];
  /** It has finished these, although a peer is stuck in them. */
  readonly finished: readonly number[];
}

/** What a node knows. */
export interface Knowledge {
  readonly id: NodeId;
  /** The command in which the node is stuck (`strikes.ts`), or 0. */
  readonly stuckAt: number;
  /** The commands on which it has given up, in this run or an earlier one. */
  readonly abandoned: readonly number[];
  /** It has a result for each command up to this index, from this run or an earlier one. */
  readonly voted: number;
  readonly confirmed: number;
  /** Its log is compacted up to this index. */
  readonly compacted: number;
  readonly peers: ReadonlyMap<NodeId, RunawayDeclaration>;
}

export interface Electorate {
  readonly voters: readonly NodeId[];
  /** The old voters of a joint configuration. */
  readonly outgoing: readonly NodeId[];
  /** Whether every running peer has had the time to connect, and to answer. */
  readonly hasWaited: boolean;
}

export type Verdict = "Run" | "Abandon" | "Wait";

/** The commands that need a verdict. Any other one is run. */
export function doubtfulIndexes({ abandoned, peers, stuckAt }: Knowledge): readonly number[] {
  const ofPeers = [...peers.values()].flatMap(({ failed, stuck }) => [...failed, ...stuck]);
  return [...stuckAt > 0 ? [stuckAt] : [], ...abandoned, ...ofPeers];
}

export function verdictOn(knowledge: Knowledge, index: number, { hasWaited, outgoing, voters }: Electorate): Verdict {
  const { abandoned, id, stuckAt, voted } = knowledge;
  // A vote is final, so a replay does what the earlier run has done.
  if (abandoned.includes(index)) return "Abandon";
  if (index <= voted) return "Run";
  if (peersWith(knowledge, "failed", index).length > 0) return "Abandon";
  if (peersWith(knowledge, "finished", index).length > 0) return "Run";

  const stuck = [...stuckAt === index ? [id] : [], ...peersWith(knowledge, "stuck", index)];
  if (stuck.length === 0) return "Run";
  if ([...voters, ...outgoing].every((voter) => stuck.includes(voter))) return "Abandon";
  if (!hasWaited) return "Wait";
  // A minority may be stuck for a reason of its own, such as its disk. The other nodes then try the command.
  const isMajority = (ids: readonly NodeId[]): boolean =>
    ids.filter((voter) => stuck.includes(voter)).length >= majority(ids.length);
  if (isMajority(voters) && (outgoing.length === 0 || isMajority(outgoing))) return "Abandon";
  return stuckAt === index ? "Wait" : "Run";
}

export function peersWith({ peers }: Knowledge, list: keyof RunawayDeclaration, index: number): readonly NodeId[] {
  return [...peers].filter(([, declaration]) => declaration[list].includes(index)).map(([id]) => id);
}

/** A peer can get a command only from a log, so a failure that is compacted is declared only to a peer that is stuck in it. */
export function declarationOf(knowledge: Knowledge): RunawayDeclaration {
  const { abandoned, compacted, confirmed, peers, stuckAt, voted } = knowledge;
  const asked = [...new Set([...peers.values()].flatMap(({ stuck }) => stuck))];
  const isStuck = stuckAt > voted && !abandoned.includes(stuckAt) &&
    peersWith(knowledge, "finished", stuckAt).length === 0;
  return {
    stuck: [...abandoned.filter((index) => index > confirmed), ...isStuck ? [stuckAt] : []],
    failed: abandoned.filter((index) => index <= confirmed && (index > compacted || asked.includes(index))),
    finished: asked.filter((index) => index <= voted && !abandoned.includes(index)),
  };
}
