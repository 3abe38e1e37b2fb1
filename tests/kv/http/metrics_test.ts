import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { Clock } from "../../../effects/base/clock/clock.ts";
import { Histogram } from "../../../effects/runtime/telemetry/metric.ts";
import { type ParsedMetric, parseMetrics } from "../../runtime/telemetry/prometheus.ts";
import { serverTest, type Subject } from "./client.ts";
import { ManualClock } from "../../runtime/http/manual_clock.ts";

async function metricsOf({ ask }: Pick<Subject, "ask">): Promise<ReadonlyMap<string, ParsedMetric>> {
  return parseMetrics(await (await ask("GET", "/metrics")).text());
}

/** The values of a metric, by their labels. */
function valuesOf(metrics: ReadonlyMap<string, ParsedMetric>, name: string): Record<string, number> {
  const samples = metrics.get(name)?.samples ?? [];
  return Object.fromEntries(samples.map(({ labels, value }) => [Object.values(labels).join(" "), value]));
}

serverTest("/metrics shows a full disk and an integrity problem", async ({ ask, node }) => {
  const status = node.status();
  const disk = { freeBytes: 5, totalBytes: 100, reserveBytes: 10 };
  node.status = () => ({ ...status, disk, diskFull: [1], integrity: { problem: "logLost", message: "" } });
  const text = await (await ask("GET", "/metrics")).text();
  assertEquals(text.split("\n").filter((line) => /^raftfold_(disk|integrity).* [1-9]/.test(line)), [
    "raftfold_disk_free_bytes 5",
    "raftfold_disk_total_bytes 100",
    "raftfold_disk_reserve_bytes 10",
    "raftfold_disk_full 1",
    'raftfold_integrity_problem{problem="logLost"} 1',
  ]);
});

serverTest("/metrics reflects the node's status", async ({ ask, node }) => {
  const metrics = await metricsOf({ ask });
  const all: Record<string, Record<string, number>> = {
    raftfold_info: { "00112233aabbccdd 1 0123456789abcdef": 1 },
    raftfold_running: { "": 1 },
    raftfold_stalled: { "": 0 },
    raftfold_role: { follower: 0, preCandidate: 0, candidate: 0, leader: 1 },
    raftfold_leader_id: { "": 1 },
    raftfold_term: { "": 7 },
    raftfold_log_first_index: { "": 3 },
    raftfold_log_last_index: { "": 12 },
    raftfold_log_stable_index: { "": 11 },
    raftfold_commit_index: { "": 10 },
    raftfold_certificate_expiring: { "": 0 },
    raftfold_dead_voter: { "": 0 },
    raftfold_heap_full: { "": 0 },
    raftfold_migration_failed: { "": 0 },
    raftfold_directory_deleted: { "": 0 },
    raftfold_other_cluster: { "": 0 },
    raftfold_peer_cert_expiry_seconds: {},
    raftfold_applied_index: { "": 9 },
    raftfold_snapshot_index: { "": 2 },
    raftfold_members: { voter: 2, learner: 1, outgoing: 0 },
    raftfold_member_connected: { 1: 0, 2: 1, 3: 0 },
    raftfold_member_match_index: { 1: 12, 2: 10 },
    raftfold_member_clock_ahead_seconds: { 2: 0.25 },
    raftfold_disk_free_bytes: {},
    raftfold_disk_total_bytes: {},
    raftfold_disk_reserve_bytes: {},
    raftfold_disk_full: { "": 0 },
    raftfold_integrity_problem: { logLost: 0, stateCorrupt: 0, replicasDiffer: 0, checkFails: 0 },
    raftfold_requests_waiting: { "": 4 },
    raftfold_syncs_total: { "": 21 },
    raftfold_slow_syncs_total: { "": 1 },
    raftfold_applied_entries_total: { "": 9 },
    raftfold_something_else_total: { "": 5 },
    raftfold_http_requests_waiting: { "": 0 },
    raftfold_http_buffered_bytes: { "": 0 },
    raftfold_http_unread_bytes: { "": 0 },
    raftfold_http_watchers: { "": 0 },
    raftfold_http_requests_total: {},
    raftfold_http_request_duration_seconds: {},
  };
  assertEquals(Object.fromEntries([...metrics.keys()].map((name) => [name, valuesOf(metrics, name)])), all);
  assertEquals(metrics.get("raftfold_something_else_total")?.help, "The node's somethingElse counter.");
  node.about = { role: "follower", lead: O.none };
  node.stop({ type: "Closed" });
  const later = await metricsOf({ ask });
  assertEquals(valuesOf(later, "raftfold_role"), { follower: 1, preCandidate: 0, candidate: 0, leader: 0 });
  assertEquals([valuesOf(later, "raftfold_leader_id"), valuesOf(later, "raftfold_running")], [{ "": 0 }, { "": 0 }]);
});

serverTest("requests are counted by method, route and status with bounded cardinality", async (subject) => {
  const { ask } = subject;
  for (const key of ["a", "b", "c"]) await ask("PUT", `/raw/default/${key}`, { body: "1" });
  for (const path of ["/raw/default/a", "/raw/default/x", "/x", "/y"]) await (await ask("GET", path)).body?.cancel();
  for (const method of ["MADEUP", "INVENTED"]) await (await ask(method, "/raw/default/a")).body?.cancel();
  const metrics = await metricsOf(subject);
  assertEquals(valuesOf(metrics, "raftfold_http_requests_total"), {
    "PUT /raw/{cf}/{key} 204": 3,
    "GET /raw/{cf}/{key} 200": 1,
    "GET /raw/{cf}/{key} 404": 1,
    "GET other 404": 2,
    "OTHER /raw/{cf}/{key} 405": 2,
  });
});

/** A clock that advances 250 ms on every read. */
const ticking: Clock = Object.assign(new ManualClock(), {
  now: (() => {
    let now = 0;
    return () => now += 250;
  })(),
});

serverTest("durations are counted in seconds", async (subject) => {
  for (const path of ["/leader", "/leader"]) await (await subject.ask("GET", path)).body?.cancel();
  const samples = (await metricsOf(subject)).get("raftfold_http_request_duration_seconds")?.samples ?? [];
  const value = (name: string, le?: string) => samples.find((s) => s.name.endsWith(name) && s.labels.le === le)?.value;
  assertEquals([value("_count"), value("_sum"), value("_bucket", "0.1"), value("_bucket", "0.25")], [2, 0.5, 0, 2]);
}, { clock: ticking });

const extra = new Histogram();
extra.observe(0.002);

serverTest("a program may add metrics of its own", async (subject) => {
  const metrics = await metricsOf(subject);
  assertEquals(valuesOf(metrics, "myapp_queue_length"), { "": 3 });
  assertEquals(metrics.get("myapp_sync_seconds")?.type, "histogram");
}, {
  metrics: () => [
    { name: "myapp_queue_length", type: "gauge", help: "Its length.", samples: [{ value: 3 }] },
    { name: "myapp_sync_seconds", type: "histogram", help: "How long.", distributions: [{ histogram: extra }] },
  ],
});
