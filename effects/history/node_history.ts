// The type of a node's history, as `readHistory` reads it from a data directory. It has a file of its own because
// `/log` imports it and must load in browsers, whereas the reader needs `node:fs`.
import type { Bytes } from "../../core/entry.ts";

/**
 * What `readHistory` returns: a state of a node, and the commands that follow it. Pass it to `checkMachine` of `/log`.
 *
 * @category State machines
 */
export interface NodeHistory {
  /** The snapshot at which the history starts, or null if it starts at the machine's `initial`. */
  readonly snapshot: {
    /** The index of the last entry that the snapshot covers. */
    readonly index: number;
    /** The log time at that entry, in Unix milliseconds. */
    readonly time: number;
    /** The state, as the machine's `stateCodec` has encoded it. */
    readonly data: Bytes;
    /** The version of `defineMachine` that was in force. Absent for a machine without a version. */
    readonly version?: number;
  } | null;
  /** The commands that the node gives to `apply`, so without retries. The last ones may not be committed. */
  readonly commands: readonly {
    /** The index that `apply` gets. */
    readonly index: number;
    /** The log time that `withTime` gets, in Unix milliseconds. */
    readonly time: number;
    /** The command, as the machine's `commandCodec` has encoded it. */
    readonly data: Bytes;
    /** The version of `defineMachine` that was in force. Absent for a machine without a version. */
    readonly version?: number;
  }[];
  /** Whether the cluster was founded before 0.17.0, and so has copied `initial` through JSON. Default: false. */
  readonly hasOldInitial?: boolean;
  /** The entries after the snapshot at which the version has changed, with the time that `migrate` got. Default: none. */
  readonly switches?: readonly {
    readonly index: number;
    readonly time: number;
    readonly from: number;
    readonly to: number;
    /** For a machine in SQLite, the edition of the rules for SQL. Absent for that of 0.17.0. */
    readonly edition?: number;
  }[];
}
