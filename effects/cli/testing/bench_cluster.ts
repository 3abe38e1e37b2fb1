/**
 * `bench-cluster`: measures the throughput and latency of local node processes with durable writes.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { attempt, type Problem } from "../../runtime/problem.ts";
import { type Load, load } from "../../testing/bench/cluster_load.ts";
import { measureCatchUp } from "../../testing/bench/follower_load.ts";
import { ProcessCluster } from "../../testing/processes/cluster.ts";
import type { Output } from "../terminal/output.ts";
import { type ExitCode, Failure } from "../exit_code.ts";
import type { BenchClusterOptions } from "./bench_cluster_options.ts";

/** One row of the result. */
interface Row extends Load {
  readonly operation: string;
  readonly clients: number;
}

/** Starts a cluster, measures every operation at every number of clients, and stops it. */
export function benchCluster(options: BenchClusterOptions, output: Output): TaskEither<Problem, ExitCode> {
  return attempt(async () => {
    const folder = await Deno.makeTempDir({ prefix: "raftfold-bench-" });
    const cluster = new ProcessCluster({
      nodes: options.nodes,
      folder,
      electionMs: 1_000,
      heartbeatMs: 100,
      flags: ["--store", options.store, ...backlogFlags(options), ...tlsFlags(options)],
    });
    try {
      return await measure(cluster, options, output);
    } finally {
      await cluster.close();
      await Deno.remove(folder, { recursive: true });
    }
  });
}

async function measure(cluster: ProcessCluster, options: BenchClusterOptions, output: Output): Promise<ExitCode> {
  const started = await cluster.startAll();
  if (E.isLeft(started)) throw new Failure(started.left);
  const leader = await cluster.leader({ timeoutMs: 30_000 });
  if (O.isNone(leader)) throw new Failure("Cannot measure: the nodes have not elected a leader within 30 s.");
  if (options.catchUp !== undefined || options.snapshot !== undefined) {
    return await reportCatchUp(cluster, leader.value, options, output);
  }
  const { clients, json, operations, seconds, store } = options;
  const pids = cluster.ids.flatMap((id) => {
    const process = cluster.process(id);
    return O.isSome(process) ? [process.value.pid] : [];
  });
  const rows: Row[] = [];
  if (!json) output.out("operation  clients      rate/s   p50 ms   p99 ms   CPU ms/1,000   failures");
  for (const operation of ["put", "get"] as const) {
    if (!operations.includes(operation)) continue;
    for (const count of clients) {
      const measured = await load({
        leader: cluster.place(leader.value).resp,
        clients: count,
        operation,
        seconds,
        valueBytes: 64,
        keys: 10_000,
        pids,
      });
      rows.push({ operation, clients: count, ...measured });
      if (!json) output.out(line(operation, count, measured));
    }
  }
  if (json) output.out(JSON.stringify({ nodes: cluster.ids.length, store, rows }));
  return rows.some(({ failures }) => failures > 0) ? 1 : 0;
}

/** Keeps the whole log for `--catch-up`, and compacts aggressively to force a snapshot for `--snapshot`. */
function backlogFlags({ catchUp, snapshot }: BenchClusterOptions): readonly string[] {
  if (catchUp !== undefined) return ["--compact-entries", "10000000"];
  return snapshot === undefined ? [] : ["--compact-entries", "2000", "--keep-entries", "100"];
}

/** Certificates `ca.pem`, and for each node `N.pem` with its key `N.key`. */
function tlsFlags({ tls }: BenchClusterOptions): readonly string[] {
  if (tls === undefined) return [];
  return ["--tls-ca", `${tls}/ca.pem`, "--tls-cert", `${tls}/{id}.pem`, "--tls-key", `${tls}/{id}.key`];
}

async function reportCatchUp(
  cluster: ProcessCluster,
  leader: number,
  { catchUp, snapshot, json }: BenchClusterOptions,
  output: Output,
): Promise<ExitCode> {
  const backlog = snapshot === undefined
    ? { writes: catchUp ?? 0, valueBytes: 64 }
    : { writes: Math.ceil(snapshot * 1e6 / 1_000), valueBytes: 1_000 };
  const returned = await measureCatchUp(cluster, leader, backlog);
  const sent = snapshot === undefined ? [] : await snapshotsSent(cluster.place(leader).log);
  if (json) output.out(JSON.stringify({ ...backlog, ...returned, snapshots: sent }));
  else {
    const { seconds, elections, leaderMiB, followerMiB } = returned;
    output.out(
      `${backlog.writes.toLocaleString("en")} writes of ${backlog.valueBytes} bytes while a follower was down`,
    );
    output.out(
      `caught up ${seconds.toFixed(2)} s after restarting: ${
        Math.round(backlog.writes / seconds).toLocaleString("en")
      } entries/s`,
    );
    for (const { bytes, ms } of sent) {
      output.out(`snapshot of ${(bytes / 1e6).toFixed(0)} MB sent in ${ms} ms: ${(bytes / 1e3 / ms).toFixed(0)} MB/s`);
    }
    output.out(
      `peak memory growth: leader ${leaderMiB?.toFixed(0) ?? "?"} MiB, follower ${followerMiB?.toFixed(0) ?? "?"} MiB`,
    );
    output.out(`elections: ${elections}`);
  }
  return returned.elections === 0 ? 0 : 1;
}

/** Reads the completed snapshot transfers from the leader's log file. */
async function snapshotsSent(log: string): Promise<readonly { readonly bytes: number; readonly ms: number }[]> {
  const lines = (await Deno.readTextFile(log)).split("\n").filter((line) => line.includes('"A snapshot was sent"'));
  return lines.map((line) => JSON.parse(line)).filter(({ arrived }) => arrived);
}

function line(operation: string, clients: number, { rate, p50, p99, cpu, failures }: Load): string {
  const columns = [
    operation.padEnd(9),
    `${clients}`.padStart(8),
    Math.round(rate).toLocaleString("en").padStart(11),
    p50.toFixed(2).padStart(8),
    p99.toFixed(2).padStart(8),
    (cpu === null ? "?" : cpu.toFixed(1)).padStart(14),
    `${failures}`.padStart(10),
  ];
  return columns.join(" ");
}
