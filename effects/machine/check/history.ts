// The input on which `checkMachine` runs a state machine: a starting state, the commands after it, and any snapshots
// that real nodes took. A "position" is a number of applied commands, so position 0 is the start, and the command that
// leads to position `n` is `commands[n - 1]`.
import type { Bytes, NodeId } from "../../../core/entry.ts";

/** Commands without a gap between them, and the snapshots that real nodes have taken of their results. */
export interface History {
  /** The snapshot on which the commands follow, or null if they follow on the initial state. */
  readonly start: Pick<RecordedSnapshot, "index" | "data"> & { readonly node?: NodeId } | null;
  /** Whether the log begins with the copy of `initial` that 0.16.0 made. */
  readonly hasOldInitial: boolean;
  readonly commands: readonly LoggedCommand[];
  /** How many of the commands come from a real log. The test's own commands follow them. */
  readonly recorded: number;
  /** The test's own commands as it has given them, by position, if a `commandCodec` has encoded them. */
  readonly originals?: ReadonlyMap<number, unknown>;
  /** By position. */
  readonly snapshots: ReadonlyMap<number, readonly RecordedSnapshot[]>;
  /** Names the command that leads to `position`, such as `commands[3]`. */
  readonly nameOf: (position: number) => string;
}

export interface LoggedCommand {
  readonly index: number;
  readonly data: Bytes;
  /** The log time, which only a history of `startNode` has. */
  readonly time?: number;
}

export interface RecordedSnapshot {
  readonly node: NodeId;
  readonly index: number;
  readonly data: Bytes;
}
