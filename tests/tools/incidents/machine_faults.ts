// The control file of `faulty_machine.ts`.

import type { NodeId } from "../../../core/entry.ts";

/** Zero disables a fault. */
export interface MachineFaults {
  /** The added fsync latency. */
  readonly syncMs: number;
  /** The clock offset, applied at startup. */
  readonly clockMs: number;
  /** The follower to which this node, as leader, sends an invalid commit index. */
  readonly misleads: NodeId;
}

export const NO_FAULTS: MachineFaults = { syncMs: 0, clockMs: 0, misleads: 0 };

/** The control file of the node with the data directory `data`. */
export function faultsFilePath(data: string): string {
  return `${data}.machine.json`;
}
