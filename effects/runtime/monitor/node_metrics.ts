// Converts a node's status and latencies to metrics. docs/reference/metrics.md lists them.
import * as O from "fp-ts/lib/Option.js";
import type { RoleName } from "../../../core/outbox.ts";
import type { Observation } from "../diagnosis/observation.ts";
import type { AlertCode } from "../findings/finding.ts";
import { JOB_STATES } from "../node/contract/job_status.ts";
import type { IntegrityStatus, MemberStatus, Status } from "../node/contract/raft_node.ts";
import type { Meters } from "../node/contract/settings.ts";
import { Histogram, type Metric, type Sample } from "../telemetry/metric.ts";

export function nodeMetrics(status: Status, running: boolean, observed: readonly Observation[]): readonly Metric[] {
  const { cluster, id, incarnation, role } = status;
  return [
    gauge("raftfold_info", "Always 1. The labels identify the node.", [
      { labels: { cluster, node: String(id), incarnation }, value: 1 },
    ]),
    gauge("raftfold_running", "1 until the node has stopped.", [{ value: running ? 1 : 0 }]),
    gauge("raftfold_stalled", "1 while the disk or the state machine makes no progress.", [
      { value: status.stalled === undefined ? 0 : 1 },
    ]),
    gauge(
      "raftfold_role",
      "1 for the node's current role, 0 for the others.",
      ROLES.map((name) => ({
        labels: { role: name },
        value: name === role ? 1 : 0,
      })),
    ),
    ...positionGauges(status),
    ...memberGauges(status),
    ...diskGauges(status),
    ...archiveGauges(status),
    ...jobGauges(status),
    ...machineGauges(status),
    gauge(
      "raftfold_integrity_problem",
      "1 while the node has this problem with its data.",
      INTEGRITY_PROBLEMS.map((problem) => ({
        labels: { problem },
        value: Number(status.integrity?.problem === problem),
      })),
    ),
    ...alarmGauges(observed),
    expiryGauge("peer", status.certificateExpiresAt),
    gauge("raftfold_requests_waiting", "Proposals and reads in flight.", [{ value: status.waiting }]),
    ...Object.entries(status.counters).map(([name, value]) => counter(name, value)),
  ];
}

/** `at` is in Unix milliseconds, or undefined without TLS. */
export function expiryGauge(use: "peer" | "client", at: number | undefined): Metric {
  const samples = at === undefined ? [] : [{ value: at / 1_000 }];
  return gauge(
    `raftfold_${use}_cert_expiry_seconds`,
    `The Unix time at which the ${use} certificate expires.`,
    samples,
  );
}

const ROLES: readonly RoleName[] = ["follower", "preCandidate", "candidate", "leader"];
const MEMBER_KINDS: readonly MemberStatus["part"][] = ["voter", "learner", "outgoing"];

const INTEGRITY_PROBLEMS: readonly IntegrityStatus["problem"][] = [
  "logLost",
  "stateCorrupt",
  "replicasDiffer",
  "checkFails",
];

function memberGauges({ members }: Status): readonly Metric[] {
  return [
    gauge(
      "raftfold_members",
      "Members of the applied configuration.",
      MEMBER_KINDS.map((part) => ({
        labels: { part },
        value: members.filter((member) => member.part === part).length,
      })),
    ),
    gauge(
      "raftfold_member_connected",
      "1 if this node is connected to the member.",
      members.map((member) => ({
        labels: { member: String(member.id) },
        value: member.connected ? 1 : 0,
      })),
    ),
    gauge(
      "raftfold_member_match_index",
      "The highest index replicated to the member (leader only).",
      members.flatMap(matchIndexSamples),
    ),
    gauge(
      "raftfold_member_clock_ahead_seconds",
      "The member's clock offset from this node; negative if behind.",
      members.flatMap(({ clockAheadMs, id }) =>
        clockAheadMs === undefined ? [] : [{ labels: { member: String(id) }, value: clockAheadMs / 1_000 }]
      ),
    ),
  ];
}

/** One gauge for each kind of alert, which is 1 while such an alert is ongoing. */
function alarmGauges(observed: readonly Observation[]): readonly Metric[] {
  const alarm = (code: AlertCode): readonly Sample[] => [
    { value: Number(observed.some((alert) => alert.type === "Alert" && alert.code === code && alert.to === null)) },
  ];
  return [
    gauge(
      "raftfold_other_cluster",
      "1 while a second cluster answers at this cluster's addresses.",
      alarm("OtherCluster"),
    ),
    gauge("raftfold_directory_deleted", "1 if the data directory was deleted or moved.", alarm("DirectoryDeleted")),
    gauge("raftfold_heap_full", "1 while the heap is over 40 % full after garbage collection.", alarm("HeapFull")),
    gauge(
      "raftfold_migration_failed",
      "1 while this node's trial of the next version has failed.",
      alarm("MigrationFailed"),
    ),
    gauge("raftfold_dead_voter", "1 while an unreachable voter leaves no failure to spare.", alarm("DeadVoter")),
    gauge(
      "raftfold_certificate_expiring",
      "1 if a certificate expires soon or has expired.",
      alarm("CertificateExpiry"),
    ),
  ];
}

function archiveGauges({ archive }: Status): readonly Metric[] {
  if (archive === undefined) return [];
  return [
    gauge("raftfold_archive_index", "The last index to which the archive can be replayed.", [{ value: archive.index }]),
    gauge("raftfold_archive_lag_seconds", "How long an applied entry has been missing from the archive.", [
      { value: archive.lagMs / 1_000 },
    ]),
    gauge("raftfold_archive_failed", "1 while the node cannot write its archive.", [
      { value: Number(archive.problem !== undefined) },
    ]),
  ];
}

function diskGauges({ disk, diskFull }: Status): readonly Metric[] {
  const known = (value: number | undefined): readonly Sample[] => value === undefined ? [] : [{ value }];
  return [
    gauge("raftfold_disk_free_bytes", "Free space on the data volume.", known(disk?.freeBytes)),
    gauge("raftfold_disk_total_bytes", "The size of the data volume.", known(disk?.totalBytes)),
    gauge(
      "raftfold_disk_reserve_bytes",
      "The free space below which growing writes are rejected.",
      known(disk?.reserveBytes),
    ),
    gauge(
      "raftfold_disk_full",
      "1 while a voter's disk makes this node reject growing writes.",
      known(diskFull ? 1 : 0),
    ),
  ];
}

function machineGauges({ machine, members }: Status): readonly Metric[] {
  if (machine === undefined) return [];
  return [
    gauge("raftfold_machine_version", "The version of the machine that is in force.", [{ value: machine.version }]),
    gauge("raftfold_machine_oldest_needed_version", "The oldest version that the data of any member needs.", [
      { value: machine.oldestNeeded },
    ]),
    gauge(
      "raftfold_machine_member_awaited",
      "1 while the machine's next version waits for this member.",
      members.map(({ id }) => ({ labels: { member: String(id) }, value: Number(machine.waitsFor.includes(id)) })),
    ),
  ];
}

function jobGauges({ id, job }: Status): readonly Metric[] {
  if (job === undefined) return [];
  return [
    gauge(
      "raftfold_job_state",
      "1 for the job's state in the cluster, as this node knows it, 0 for the others.",
      JOB_STATES.map((state) => ({ labels: { state }, value: Number(state === job.state) })),
    ),
    gauge("raftfold_job_running", "1 while this process runs the job.", [{ value: Number(job.run?.node === id) }]),
    gauge("raftfold_job_stuck", "1 while an aborted run does not return in this process.", [
      { value: Number(job.stuck?.includes(id) ?? false) },
    ]),
  ];
}

function positionGauges(status: Status): readonly Metric[] {
  const single = (name: string, help: string, value: number): Metric => gauge(name, help, [{ value }]);
  return [
    single(
      "raftfold_leader_id",
      "The leader's id, or 0 if unknown.",
      O.isSome(status.lead) ? status.lead.value : 0,
    ),
    single("raftfold_term", "The current term.", status.term),
    single("raftfold_log_first_index", "The first index that has not been compacted.", status.first),
    single("raftfold_log_last_index", "The last log index.", status.last),
    single("raftfold_log_stable_index", "The last index synced to disk.", status.stable),
    single("raftfold_commit_index", "The commit index.", status.commit),
    single("raftfold_applied_index", "The applied index.", status.applied),
    single("raftfold_snapshot_index", "The index of the latest snapshot, or 0.", status.snapshot),
  ];
}

function matchIndexSamples({ id, match }: MemberStatus): readonly Sample[] {
  return O.isNone(match) ? [] : [{ labels: { member: String(id) }, value: match.value }];
}

function gauge(name: string, help: string, samples: readonly Sample[]): Metric {
  return { name, type: "gauge", help, samples };
}

/** Help texts for `Status.counters`. Counters that are not listed get a generic one. */
const COUNTER_HELP: Readonly<Record<string, string>> = {
  turns: "Event loop turns that processed messages.",
  messages: "Messages processed by the reducer, including local ones.",
  refused: "Messages that the reducer refused as invalid.",
  groups: "Batches written to the log.",
  syncs: "Log fsyncs.",
  slowSyncs: "Slow log fsyncs.",
  appliedEntries: "Entries applied.",
  applyBatches: "Batches applied.",
  slowApplies: "Batches that were slow to apply.",
  readRounds: "Quorum rounds for linearizable reads.",
  leaseReads: "Reads served under the leader lease.",
  snapshotsMade: "Snapshots created.",
  snapshotsSent: "Snapshots delivered to peers.",
  snapshotsFailed: "Snapshot transfers that failed.",
  jobRuns: "Runs of the job that this process started.",
  jobFailures: "Runs of the job that threw.",
  jobAborts: "Runs of the job that were aborted, except by a shutdown or a leadership transfer.",
  peersRefused: "Peers refused because of their identity or data directory.",
  violations: "Peer messages that violated the protocol.",
  transportViolations: "Peer connections refused or closed for invalid input.",
};

function counter(name: string, value: number): Metric {
  const help = Object.hasOwn(COUNTER_HELP, name) ? COUNTER_HELP[name] : `The node's ${name} counter.`;
  return { name: `raftfold_${snakeCase(name)}_total`, type: "counter", help, samples: [{ value }] };
}

function snakeCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`).replace(/[^a-z0-9_]/g, "_");
}

export class NodeHistograms implements Meters {
  readonly #syncs = new Histogram();
  readonly #applies = new Histogram();

  sync(ms: number): void {
    this.#syncs.observe(ms / 1_000);
  }

  apply(ms: number): void {
    this.#applies.observe(ms / 1_000);
  }

  metrics(): readonly Metric[] {
    return [
      {
        name: "raftfold_log_sync_seconds",
        type: "histogram",
        help: "Latency of log fsyncs.",
        distributions: [{ histogram: this.#syncs }],
      },
      {
        name: "raftfold_apply_seconds",
        type: "histogram",
        help: "Latency of applying a batch of entries.",
        distributions: [{ histogram: this.#applies }],
      },
    ];
  }
}
