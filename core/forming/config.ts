// The configuration of forming. Entry points such as `startNode`, `replicate` and `serve` share all rules, and differ
// only in these settings.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import type { Waits } from "../blocking.ts";
import type { NodeId } from "../entry.ts";
import type { Address, Founders } from "./addresses.ts";
import type { ProbeRequest } from "./probe.ts";

/** A node's id, and the cluster in which it has that id. */
export interface Place {
  readonly id: NodeId;
  readonly founders: Founders;
}

/** The settings of forming, which the entry point derives from its options. They never change. */
export interface Config {
  /** The id and the founders that the program has configured. None if discovery assigns them. */
  readonly claim: Option<Place>;
  /** Whether the process has an id of its own and waits for an operator to add it. */
  readonly isAddedByOperator: boolean;
  /** The addresses at which discovery looks for the cluster. Empty if there is a `claim`. */
  readonly seeds: readonly Address[];
  /** The number of processes that found a new cluster. */
  readonly expect: Option<number>;
  /** The address that this process advertises, if the program has configured one. */
  readonly address: Option<Address>;
  /** The versions to state in a request to join. */
  readonly versions: Pick<ProbeRequest, "appVersion" | "version">;
  /** Whether this is a process of `replicate` or `runOnLeader`. It has no operator, and may issue fencing tokens. */
  readonly isProgram: boolean;
  /**
   * When the process may move its data aside to join another cluster. Otherwise it stops. `AfterGrowth` allows that only if its
   * list has been extended since the other cluster was founded.
   */
  readonly startsOver: "Always" | "AfterGrowth" | "Never";
  /** False if the process has its own clock, which it may not advance until the start is complete. */
  readonly mayWait: boolean;
  /** Whether the process may never return with its data, and so leaves the cluster when it closes. */
  readonly isEphemeral: boolean;
  /** Whether this node, as the leader, adds the processes that ask to join. */
  readonly acceptsJoins: boolean;
  /** The election timeout. */
  readonly electionMs: number;
  /** The limits that depend on how long a process may be blocked. */
  readonly waits: Waits;
}

export function isSoleFounder({ founders, id }: Place): boolean {
  return founders.size === 1 && founders.has(id);
}
