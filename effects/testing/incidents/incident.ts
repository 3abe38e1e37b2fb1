/**
 * A fault that is injected into real processes and that `explain` must find in their recordings.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import type { MachineFaults } from "./machine_faults.ts";
import type { IncidentContext } from "./incident_context.ts";
import type { ExpectedFinding } from "./expected_finding.ts";

export interface Incident {
  /** The name for `--only`. */
  readonly name: string;
  readonly summary: string;
  /** The cluster size. Default: 3. */
  readonly nodes?: number;
  /** The number of background clients. Default: 4. */
  readonly clients?: number;
  /** Faults that are present from startup. */
  readonly machines?: Readonly<Record<NodeId, Partial<MachineFaults>>>;
  /** Injects the fault and returns the expected findings. */
  readonly inject: (context: IncidentContext) => Promise<readonly ExpectedFinding[]>;
}
