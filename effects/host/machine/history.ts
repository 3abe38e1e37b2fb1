// What `checkMachine` runs a machine through. A *position* counts the commands of a history that have been applied.
import type { Bytes, Entry, NodeId } from "../../../core/entry.ts";

/** Commands without a gap between them, and the snapshots that real nodes have taken of their results. */
export interface History {
  /** The snapshot on which the commands follow, or null if they follow on the initial state. */
  readonly start: RecordedSnapshot | null;
  readonly commands: readonly Entry[];
  /** The commands as the test has given them, if a `commandCodec` has encoded them. */
  readonly originals?: readonly unknown[];
  /** By position. */
  readonly snapshots: ReadonlyMap<number, readonly RecordedSnapshot[]>;
  /** Names the command that leads to `position`, such as `commands[3]`. */
  readonly nameOf: (position: number) => string;
}

export interface RecordedSnapshot {
  readonly node: NodeId;
  readonly index: number;
  readonly data: Bytes;
}
