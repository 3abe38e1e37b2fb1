// The stages of a running node. A node passes `Listening` or `Founding` only at the first start of a cluster, and
// `Settling`, `Rejoining` and `Leaving` only if it is ephemeral.
//
// docs/maintainers/forming.md defines the terms.
import type { NodeId } from "../entry.ts";
import type { Address } from "./addresses.ts";
import type { Roster } from "./probe.ts";
import type { Config } from "./config.ts";

/** What a running node waits for, if anything. */
export type Stage =
  /** A sole founder waits for members of an earlier cluster to dial it. */
  | { readonly type: "Listening" }
  /** One of several founders is empty, and waits for the others. */
  | { readonly type: "Founding" }
  | Settling
  /** An ordinary member, which waits for nothing. */
  | { readonly type: "Member" }
  /** An ephemeral member was removed. It keeps its data, and asks to join again. */
  | { readonly type: "Rejoining" }
  | Leaving;

/** An ephemeral member has joined, but a deploy cannot yet stop an old process in its favor. */
export interface Settling {
  readonly type: "Settling";
  /** For how long the member has been a voter. */
  readonly voterMs: number;
}

/** An ephemeral member is closing. */
export interface Leaving {
  readonly type: "Leaving";
  /** The time until the member gives up waiting for its removal. */
  readonly remainingMs: number;
  /** For how long the timers of this stage have been paused, to wait for a blocked voter or an election. Default: 0. */
  readonly heldMs?: number;
  /** How much longer the last voter waits for a sign of a process that could take over. */
  readonly lingerMs: number;
  /** For how long the member has remained the leader although another voter could take over. */
  readonly transferMs: number;
  /** The members' addresses when it began to leave. Any other address in a DNS answer is a sign of a new process. */
  readonly known: readonly Address[];
  /** The stored lists of members that no longer include this node, by the node that reported each. */
  readonly confirmations: ReadonlyMap<NodeId, Roster>;
}

/** The stage of a node that may campaign. */
export function firstStage({ isEphemeral }: Config): Stage {
  return isEphemeral ? { type: "Settling", voterMs: 0 } : { type: "Member" };
}
