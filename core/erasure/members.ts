// Decides which member may pause for an erasure, and which members its caller still waits for.
import type { NodeId } from "../entry.ts";

/** Concerns the work that pauses a member. It is `Working` from before it asks its peers whether it may begin, so that of two members, one sees the other. */
export type ErasurePhase = "Idle" | "Waiting" | "Working";

/** What a member reports about its own files. */
export interface MemberErasure {
  /** Its files have nothing that was deleted up to this index. */
  readonly erased: number;
  readonly phase: ErasurePhase;
  /** The end of its log. */
  readonly last: number;
  /** Why it cannot erase now, or null. */
  readonly obstacle: string | null;
  /** The places on its server that erasure does not change, once `erased` is not 0. */
  readonly copies: readonly string[];
}

/**
 * Whether a member may pause for its erasure, given the reports of the peers that have answered. The leader goes last, so
 * that leadership moves only once, and to a member that has finished.
 */
export function mayTakeTurn(isLeader: boolean, peers: readonly MemberErasure[]): boolean {
  return peers.every(({ phase }) => phase === "Idle" || (phase === "Waiting" && !isLeader));
}

/** The latest news of one member. `silentMs` is the time since it last answered, or since the call began. */
export interface MemberProgress {
  readonly id: NodeId;
  readonly report: MemberErasure | null;
  readonly silentMs: number;
}

export type Standing = "Erased" | "Pending" | "Blocked" | "Unreachable";

/** Where a member stands with the erasure at `index`. Only a `Pending` one is worth waiting for. */
export function standingOf({ report, silentMs }: MemberProgress, index: number, maxSilentMs: number): Standing {
  if (report !== null && report.erased >= index) return "Erased";
  if (silentMs > maxSilentMs) return "Unreachable";
  return report !== null && report.obstacle !== null ? "Blocked" : "Pending";
}
