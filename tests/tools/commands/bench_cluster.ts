// `bench-cluster`: measures the throughput and latency of local node processes with durable writes.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { BadInput } from "../../../effects/base/input/bad_input.ts";
import { attempt, type Problem } from "../../../effects/base/problem.ts";
import { type Load, load, type LoadOptions, type Target } from "../bench/cluster_load.ts";
import { raftKvTarget, withEtcd } from "../bench/server_targets.ts";
import { measureCatchUp } from "../bench/follower_load.ts";
import { libraryTarget, loadThrough } from "../bench/library_target.ts";
import { combineRounds, LOAD_NAMES, namedLoads } from "../bench/loads.ts";
import { ProcessCluster } from "../processes/cluster.ts";
import { selfCommand } from "../../../effects/testing/processes/self_command.ts";
import { type ExitCode, Failure } from "../../../effects/cli/exit_code.ts";
import type { Output } from "../../../effects/cli/terminal/output.ts";
import { toolCommand } from "../tool_command.ts";
import type { BenchClusterOptions } from "./options.ts";

interface Row extends Load {
  readonly operation: string;
  readonly clients: number;
}

type System = "raftkv" | "etcd" | "library";

const RESULT_COLUMNS = "     rate/s   p50 ms   p99 ms   CPU ms/1,000   failures   peak MiB";

/** Runs the named loads if asked to, and otherwise every operation at every number of clients. */
export function benchCluster(options: BenchClusterOptions, output: Output): TaskEither<Problem, ExitCode> {
  const { api, catchUp, etcd, library, loads, snapshot, spread, steady } = options;
  const isComparison = loads !== undefined || etcd !== undefined || library;
  return attempt(() => {
    if ((api !== "redis" || steady !== undefined) && (isComparison || (catchUp ?? snapshot) !== undefined)) {
      throw new BadInput(
        "--api and --steady cannot be combined with --loads, --etcd, --library, --catch-up or --snapshot.",
      );
    }
    if (spread && (api === "connect" || isComparison || (catchUp ?? snapshot) !== undefined)) {
      throw new BadInput(
        "--spread cannot be combined with --api connect, --loads, --etcd, --library, --catch-up or --snapshot.",
      );
    }
    return isComparison
      ? compare(options, output)
      : withCluster(api === "redis" ? "serve" : "serve-library", options, (cluster) =>
        measure(cluster, options, output));
  });
}

async function measure(cluster: ProcessCluster, options: BenchClusterOptions, output: Output): Promise<ExitCode> {
  const { api, spread: allNodes } = options;
  const leader = api === "redis" ? await leaderOf(cluster) : 1;
  const run = (settings: LoadOptions): Promise<Load> =>
    api === "redis"
      ? load(raftKvTarget(cluster, leader), { ...settings, allNodes })
      : loadThrough(api, cluster, { ...settings, allNodes });
  if (options.steady !== undefined) return await reportSteady(run, options.steady, options, output);
  if (options.catchUp !== undefined || options.snapshot !== undefined) {
    return await reportCatchUp(cluster, leader, options, output);
  }
  const { json, operations, seconds, store } = options;
  const rows: Row[] = [];
  if (!json) output.out(`operation  clients ${RESULT_COLUMNS}`);
  for (const operation of ["put", "get"] as const) {
    if (!operations.includes(operation)) continue;
    for (const clients of options.clients) {
      const measured = await run({ clients, writes: operation === "put" ? 1 : 0, seconds });
      rows.push({ operation, clients, ...measured });
      if (!json) output.out(formatRow(operation, clients, measured));
    }
  }
  if (json) output.out(JSON.stringify({ nodes: cluster.ids.length, store, rows }));
  return rows.some(({ failures }) => failures > 0) ? 1 : 0;
}

/** Shows whether latency or memory grows with time. The memory column is the current size, not the peak. */
async function reportSteady(
  run: (settings: LoadOptions) => Promise<Load>,
  minutes: number,
  { json, seconds }: BenchClusterOptions,
  output: Output,
): Promise<ExitCode> {
  const writes = { clients: 64, writes: 1 };
  const peak = await run({ ...writes, seconds });
  if (!json) {
    output.out(`load        minute ${RESULT_COLUMNS.replace("peak MiB", " now MiB")}\n${formatRow("peak", "", peak)}`);
  }
  const rows: Load[] = [];
  while (rows.length < minutes) {
    const row = await run({ ...writes, arrivals: peak.rate / 2, seconds: 48 }); // after a warm-up of 12 s
    rows.push(row);
    if (!json) output.out(formatRow("half", rows.length, { ...row, memoryMiB: row.residentMiB }));
  }
  if (json) output.out(JSON.stringify({ peak, minutes: rows }));
  return [peak, ...rows].some(({ failures }) => failures > 0) ? 1 : 0;
}

/** The systems take turns, each on a fresh cluster, so that noise on the machine affects them alike. */
async function compare(options: BenchClusterOptions, output: Output): Promise<ExitCode> {
  const { etcd, json, library, loads = LOAD_NAMES, nodes, rounds, seconds, store } = options;
  const systems: System[] = ["raftkv"];
  if (etcd !== undefined) {
    try {
      await new Deno.Command(etcd, { args: ["--version"] }).output();
    } catch {
      throw new BadInput(`--etcd must name an executable, got "${etcd}".`);
    }
    systems.push("etcd");
  }
  if (library) systems.push("library");
  const rows: (Load & { readonly load: string; readonly system: System })[] = [];
  if (!json) output.out(`load        system ${RESULT_COLUMNS}`);
  for (const name of loads) {
    const results = systems.map((): Load[] => []);
    for (let round = 1; round <= rounds; round++) {
      if (output.terminal) output.err(`${name}: round ${round} of ${rounds}`);
      for (const [i, system] of systems.entries()) {
        results[i].push(await withTarget(system, options, (target) => load(target, namedLoads(seconds)[name])));
      }
    }
    for (const [i, measured] of results.map(combineRounds).entries()) {
      rows.push({ load: name, system: systems[i], ...measured });
      if (!json) output.out(formatRow(name, systems[i], measured));
    }
  }
  if (json) output.out(JSON.stringify({ nodes, store, rounds, rows }));
  return rows.some(({ failures }) => failures > 0) ? 1 : 0;
}

function withTarget(
  system: System,
  options: BenchClusterOptions,
  work: (target: Target) => Promise<Load>,
): Promise<Load> {
  switch (system) {
    case "raftkv":
      return withCluster("serve", options, async (cluster) => work(raftKvTarget(cluster, await leaderOf(cluster))));
    case "library":
      return withCluster("serve-library", options, (cluster) => work(libraryTarget(cluster)));
    case "etcd":
      return inTempDir((folder) => withEtcd({ binary: options.etcd ?? "etcd", folder, nodes: options.nodes }, work));
  }
}

function withCluster<A>(
  command: string,
  options: BenchClusterOptions,
  work: (cluster: ProcessCluster) => Promise<A>,
): Promise<A> {
  return inTempDir(async (folder) => {
    const cluster = new ProcessCluster({
      nodes: options.nodes,
      folder,
      electionMs: 1_000,
      heartbeatMs: 100,
      program: [...command === "serve" ? selfCommand() : toolCommand(), command],
      flags: [
        "--store",
        options.store,
        ...backlogFlags(options),
        ...tlsFlags(options),
        ...options.api === "dispatch" ? ["--replicate"] : [],
      ],
    });
    try {
      const started = await cluster.startAll();
      if (E.isLeft(started)) throw new Failure(started.left);
      return await work(cluster);
    } finally {
      await cluster.close();
    }
  });
}

async function inTempDir<A>(work: (folder: string) => Promise<A>): Promise<A> {
  const folder = await Deno.makeTempDir({ prefix: "raftfold-bench-" });
  try {
    return await work(folder);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

async function leaderOf(cluster: ProcessCluster): Promise<number> {
  const leader = await cluster.leader({ timeoutMs: 30_000 });
  if (O.isNone(leader)) throw new Failure("Cannot measure: the nodes did not elect a leader within 30 s.");
  return leader.value;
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
  const sent = snapshot === undefined ? [] : await snapshotsSent(cluster.locationOf(leader).log);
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

function formatRow(
  operation: string,
  variant: number | string,
  { rate, p50, p99, cpu, failures, memoryMiB }: Load,
): string {
  const columns = [
    operation.padEnd(9),
    `${variant}`.padStart(8),
    Math.round(rate).toLocaleString("en").padStart(11),
    p50.toFixed(2).padStart(8),
    p99.toFixed(2).padStart(8),
    (cpu === null ? "?" : cpu.toFixed(1)).padStart(14),
    `${failures}`.padStart(10),
    (memoryMiB?.toFixed(0) ?? "?").padStart(10),
  ];
  return columns.join(" ");
}
