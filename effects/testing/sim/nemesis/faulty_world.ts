// What the nemesis, which injects a simulation's faults, may do to a cluster and its hosts. These interfaces hide the
// application's types, so that the faults need no type parameters.
import type { Configuration } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { HostView } from "../../../checks/invariants/mod.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import type { MemoryDisk } from "../../../base/disk/memory_disk.ts";
import type { MemberChanges, RaftNode } from "../../../runtime/node/contract/raft_node.ts";
import type { MemoryNetwork } from "../../../runtime/transport/memory/memory_network.ts";
import type { ConnectionReports } from "../simulated_host/connection_reports.ts";
import type { PlannedEvent } from "../../trials/events.ts";
import type { FaultyCluster, FaultyHost } from "../../trials/nemesis.ts";
import type { ComponentFaults } from "../simulated_host/component_faults.ts";
import type { ByteLocation } from "../simulated_host/corruption.ts";
import type { Plan } from "../plan/plan.ts";
import type { DiskFault } from "../simulated_host/stop_check.ts";

/** A simulated host and the faults that it supports. */
export interface SimulatedHost extends FaultyHost, HostView {
  /** The client API, or null while the node is down. */
  readonly raft:
    | Pick<
      RaftNode<never, unknown, never, unknown>,
      "transferLeadership" | "changeMembers" | "compact" | "openSession" | "status" | "stopped"
    >
    | null;
  /** Whether the disk is too corrupt for the node to restart. */
  readonly lost: boolean;
  /** Whether its state machine has marks. */
  readonly hasMarks: boolean;
  readonly diskFaults: ReadonlySet<DiskFault>;
  /** Whether timers and messages reach the process late. */
  readonly delayed: boolean;
  /** The factor between this node's timeouts and the plan's. */
  readonly timeScale: number;
  /** The speed of its clock. */
  readonly rate: number;
  /** The injected error of the wall clock. */
  clockErrorMs: number;
  readonly faults: ComponentFaults;
  readonly disk: MemoryDisk;
  /** Replaces a stopped host's disk with a copy of `source`. */
  replaceDisk(source: MemoryDisk): void;
  /** Crashes the host and keeps it down until the returned function restarts it. */
  holdDown(): () => Promise<void>;
  /** Shuts the node down gracefully and restarts it with scaled timeouts and a leader priority. */
  restartWith(timeScale: number, priority: number): Promise<void>;
  /** The newest version of the machine that its program has. */
  readonly release: number;
  /** Whether the `migrate` of its program throws. */
  readonly isBuildFaulty: boolean;
  readonly isClosing: boolean;
  /** Replaces its program, and restarts it if it runs. */
  deploy(release: number, isFaulty?: boolean): Promise<void>;
  /** Ends all temporary faults. */
  heal(): void;
  /** Delays every event by up to `ms` milliseconds. */
  slow(ms: number): void;
  /** Makes the next fsync fail. */
  failSync(): void;
  /** Limits the free disk space to `room` bytes. */
  fill(room: number): void;
  /** Like `fill`, but the limit survives a crash and is no excuse for the node to stop. */
  limitDisk(room: number): void;
  /** Undoes `fill` and `limitDisk`. */
  makeRoom(): void;
  /** Flips one bit of a byte on the disk. */
  flip(place: ByteLocation): Promise<void>;
}

export interface FaultyWorld extends FaultyCluster<SimulatedHost> {
  readonly plan: Plan;
  readonly clock: Clock;
  readonly network: MemoryNetwork;
  readonly reports: Pick<ConnectionReports, "report">;
  /** The leader with the highest term. */
  readonly leader: SimulatedHost | null;
  /** The latest committed configuration known to any running node. */
  readonly configuration: Configuration | null;
  /** Whether the run has failed. */
  readonly failed: boolean;
  /** Fails the run if the background task rejects. */
  watch(work: Promise<unknown>): void;
  fail(check: string, sentence: string): void;
  /** Counts an event and adds it to the trace. */
  note(event: PlannedEvent): void;
  /** Asks `host` for a membership change, and checks that a success would survive the loss of the leader. */
  changeMembers(host: SimulatedHost, changes: MemberChanges, timeoutMs: number): Promise<void>;
  /** Adds a host with a new ID and an empty disk. */
  newHost(): SimulatedHost;
  /**
   * Whether every other member has durably recorded this node's data directory ID, and so would detect a wiped disk,
   * and a commit index of at least `commit`.
   */
  canDetectWipe(id: NodeId, commit: number): Promise<boolean>;
  /** Retires a host. After `afterMs`, its node returns for `ms` on `disk` (default: an empty one) and must be refused. */
  lose(id: NodeId, afterMs: number, ms: number, disk?: MemoryDisk): Promise<void>;
  /** Shuts a host down permanently. */
  retire(id: NodeId): void;
}
