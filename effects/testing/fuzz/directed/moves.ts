// The moves of a directed schedule, which steers a cluster through a series of elections and partial replications.
// `plan.ts` draws the moves from a seed, and `director.ts` plays them. Each begins when the nodes have reacted to the last.
//
// A move names a node by its position, counted from the first leader, so a schedule fits whichever node that is.

/** Every seed below 2^32 has a random schedule, so the directed ones are numbered above those. */
export const DIRECTED_SEEDS = { from: 5_000_000_001, to: 5_999_999_999 } as const;

export const MESSAGE_KINDS = ["vote request", "vote", "append", "acknowledgement", "rejection", "snapshot"] as const;

export type MessageKind = typeof MESSAGE_KINDS[number];

/** The peers that a candidate or a leader reaches, and whether their answers reach it. */
interface Reach {
  readonly peers: readonly number[];
  readonly isAnswered: boolean;
}

export type Move =
  /** The nodes hear from no leader until each has begun a campaign. Their requests wait for their next moves. */
  | { readonly type: "timeout"; readonly nodes: readonly number[] }
  /** The node asks for votes. Unless it has just timed out, it first hears from no leader until it begins a campaign. */
  | ({ readonly type: "campaign"; readonly node: number } & Reach)
  /** The node continues its campaign, or begins others, until it wins. */
  | { readonly type: "elect"; readonly node: number; readonly peers: readonly number[] }
  /** The leader is offered commands, and sends its log. */
  | ({ readonly type: "replicate"; readonly commands: number } & Reach)
  /**
   * For a while, the node gets only the answers to its own requests, or only the leader's requests. With `asCandidate`,
   * it first begins a campaign that reaches no node.
   */
  | {
    readonly type: "observe";
    readonly node: number;
    readonly hears: "answers" | "leader";
    readonly asCandidate?: true;
  }
  /** Messages arrive that their receivers have moved past. */
  | { readonly type: "late"; readonly kind: MessageKind }
  /** The node restarts right after its next answer. */
  | { readonly type: "restart"; readonly node: number }
  /** The node compacts its log, except for the last `kept` entries that it has applied. */
  | { readonly type: "compact"; readonly node: number; readonly kept: number };

/** Only a partition can depose a leader at will. */
export const NEED_PARTITIONS: readonly Move["type"][] = ["timeout", "campaign", "elect", "observe"];

/** Whether the schedule has moves instead of events. That includes the scripted ones. */
export function isDirected(seed: number): boolean {
  return seed >= DIRECTED_SEEDS.from;
}

/** A leader needs five nodes to give entries to a follower and still lose them. */
export function directedSize(seed: number): number {
  return seed % 5 < 2 ? 3 : 5;
}
