// The parameters of a simulated cluster.
import type { Entry, Options } from "../../../core/mod.ts";

/** A cluster's size, options and host behavior. */
export interface Setup {
  /** The number of initial voters, with IDs 1 to `voters`. */
  readonly voters: number;
  /** The number of extra nodes that can be added later. */
  readonly spare: number;
  readonly options: Partial<Options>;
  /** The index of the initial voters' snapshot, which new nodes then need. 0 means an empty log without a snapshot. */
  readonly genesis: number;
  /** Whether a write that needs no fsync is deferred until the next synced write. */
  readonly lazyCommit: boolean;
  /** Whether applied state survives a crash. Otherwise the state machine reverts to its last snapshot. */
  readonly durableApplies: boolean;
  /** Whether a batch of writes delivers only its last `Persisted`. */
  readonly groupCommit: boolean;
  /** Whether the host discards unapplied entries when it writes a snapshot, as the contract requires. */
  readonly forgetsSuperseded: boolean;
  /** Initial disk contents, in ID order. */
  readonly past?: readonly Past[];
}

/** A node's initial disk contents. */
export interface Past {
  readonly term: number;
  readonly commit: number;
  readonly entries: readonly Entry[];
}

/** Three voters with a short election timeout and the simplest host behavior. */
export const PLAIN: Setup = {
  voters: 3,
  spare: 0,
  options: { electionTick: 3 },
  genesis: 0,
  lazyCommit: false,
  durableApplies: true,
  groupCommit: false,
  forgetsSuperseded: true,
};

/** The number of nodes. */
export function sizeOf(setup: Setup): number {
  return setup.voters + setup.spare;
}

/** Describes a setup for a failure report. */
export function describeSetup(setup: Setup): string {
  const { voters, spare, genesis, lazyCommit, durableApplies, groupCommit, past, forgetsSuperseded } = setup;
  const words = [`${voters} voters`];
  if (spare > 0) words.push(`${spare} spare nodes`);
  if (genesis > 0) words.push(`a first snapshot at ${genesis}`);
  if (lazyCommit) words.push("lazy commits");
  if (!durableApplies) words.push("volatile state machines");
  if (groupCommit) words.push("group commit");
  if (!forgetsSuperseded) words.push("hosts that apply what a snapshot supersedes");
  if (past !== undefined) words.push("preloaded disks");
  const options = Object.entries(setup.options).map(([name, value]) => `${name} ${value}`);
  return `${words.join(", ")}; ${options.join(", ")}`;
}
