// The pods of a simulated deployment, and the configuration that they share. As in Kubernetes, a pod has a stable name and a
// volume, but gets a new IP address on each start. `deployment.ts` runs them.
import type { NodeId } from "../../../../core/entry.ts";
import type { DiskOperation } from "../../../base/disk/memory_disk.ts";
import type { Address, Incarnation } from "../../../runtime/storage/storage.ts";
import type { Machine, Process } from "../simulated_host/machine.ts";
import type { Endpoint } from "./pod_network.ts";
import type { ProgramOptions, RunningProgram } from "./programs.ts";

export interface Configuration {
  readonly namespace: string;
  /** The name of the headless service, from which the pods' names derive. Without it, pods have fixed IP addresses. */
  readonly service?: string;
  /** Whether the configuration lists the service instead of the first pods. */
  readonly isShared: boolean;
  /** Whether each pod is configured with its own name. */
  readonly advertises: boolean;
  readonly expect?: number;
  /** Whether each listed pod has its position as its id. A majority can then found a cluster. */
  readonly isNumbered?: boolean;
  /** Whether no id or volume ever changes. All of Raft's invariants then apply, and wall clocks may jump. */
  readonly isPermanent?: boolean;
  /** Whether the cluster may remove members that still have their data. */
  readonly isEphemeral?: boolean;
  readonly program: (options: ProgramOptions, process: PodProcess) => Promise<RunningProgram>;
  /** Called when a program fails to start, or stops by itself. */
  readonly stopped: (process: PodProcess, error: unknown) => void;
}

export interface PodProcess extends Process {
  readonly pod: Pod;
}

export interface Pod {
  readonly name: Address;
  /** Replaced together with the volume. */
  machine: Machine;
  /** The member whose data is on the volume. */
  member: { readonly clusterId: string; readonly id: NodeId } | null;
  /** It changes when a process sets its data aside. */
  incarnation: Incarnation | null;
  /** Whether the volume was rolled back, which breaks Raft's assumptions. */
  isOldCopy: boolean;
  /** Null until the program has started. */
  program: RunningProgram | null;
  /** The program's node, unless its data has been set aside. */
  readonly node: RunningProgram["node"] | null;
  /** Whether the node has stopped because it belongs to a second cluster. */
  hasGivenWay: boolean;
  /** Whether the pod refuses to bootstrap because it has met a cluster. */
  hasMetCluster: boolean;
  /** Null while the pod is stopped. */
  endpoint: Endpoint | null;
  /** Called during each file operation. It may crash the pod. */
  onOperation?: (operation: DiskOperation) => void;
}

export const INITIAL_SIZE = 3;
