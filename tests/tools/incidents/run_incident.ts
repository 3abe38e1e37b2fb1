// Runs one incident on a cluster of recording processes.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { BadInput } from "../../../effects/base/input/bad_input.ts";
import { attempt, type Problem } from "../../../effects/base/problem.ts";
import { HistoryRecorder } from "../trials/history_recorder.ts";
import { ProcessCluster } from "../processes/cluster.ts";
import { toolCommand } from "../tool_command.ts";
import { randomStream } from "../../../effects/testing/trials/random_stream.ts";
import { KvClient } from "../trials/kv_client.ts";
import { RequestGenerator } from "../trials/request_generator.ts";
import { type Incident, IncidentContext } from "./incident.ts";
import type { ExpectedFinding } from "./expected_finding.ts";

const ELECTION_MS = 1_000;
/** The fault-free time before and after the incident. */
const QUIET_PERIOD_MS = 3_000;
/** A client's mean pause between requests. */
const THINK_TIME_MS = 50;
const CLIENTS = 4;

export interface RunOptions {
  /** An empty directory for the recordings, each node's data and log, and `truth.json`. */
  readonly folder: string;
  /** Determines the affected nodes, the durations and the clients' requests. */
  readonly seed: number;
}

/** Starts the cluster, injects the incident, stops the cluster and returns the expected findings. */
export function runIncident(
  incident: Incident,
  { folder, seed }: RunOptions,
): TaskEither<Problem, readonly ExpectedFinding[]> {
  return attempt(async () => {
    await createEmptyDir(folder);
    const cluster = new ProcessCluster({
      nodes: incident.nodes ?? 3,
      folder,
      electionMs: ELECTION_MS,
      heartbeatMs: ELECTION_MS / 10,
      proxied: true,
      program: [...toolCommand(), "serve-with-faults"],
      flags: ["--record", `${folder}/recordings/{id}`],
    });
    try {
      const truth = await run(incident, cluster, seed);
      await Deno.writeTextFile(`${folder}/truth.json`, encodeExpectedFindings(incident, truth));
      return truth;
    } finally {
      await cluster.close();
    }
  });
}

async function createEmptyDir(folder: string): Promise<void> {
  await Deno.mkdir(folder, { recursive: true });
  for await (const _ of Deno.readDir(folder)) throw new BadInput(`Cannot use ${folder}: it is not empty.`);
}

function encodeExpectedFindings({ name, summary }: Incident, truth: readonly ExpectedFinding[]): string {
  const date = (at: number | null) => at === null ? null : new Date(at).toISOString();
  const happened = truth.map(({ cause, from, nodes, to }) => ({ cause, nodes, from: date(from), to: date(to) }));
  return `${JSON.stringify({ name, summary, happened }, null, 2)}\n`;
}

async function run(
  { clients = CLIENTS, inject, machines = {}, name }: Incident,
  cluster: ProcessCluster,
  seed: number,
): Promise<readonly ExpectedFinding[]> {
  const context = new IncidentContext(cluster, randomStream(seed, name));
  for (const id of cluster.ids) if (Object.hasOwn(machines, id)) context.injectMachineFault(id, machines[id]);
  await Promise.all(cluster.ids.map((id) => context.start(id)));
  await context.leader();
  const stop = new AbortController();
  const working = runClients(cluster, { clients, seed, signal: stop.signal });
  try {
    await context.sleep(QUIET_PERIOD_MS);
    const truth = await inject(context);
    await context.sleep(QUIET_PERIOD_MS);
    return truth;
  } finally {
    stop.abort();
    await working;
    await cluster.stop(...cluster.ids);
  }
}

/** Runs clients that write and read until `signal` aborts. */
async function runClients(
  cluster: ProcessCluster,
  { clients, seed, signal }: { readonly clients: number; readonly seed: number; readonly signal: AbortSignal },
): Promise<void> {
  const requests = new RequestGenerator("");
  const history = new HistoryRecorder(cluster.clock);
  await Promise.all(
    Array.from(
      { length: clients },
      (_, client) =>
        new KvClient({
          ...{ client, cluster, history, random: randomStream(seed, `client ${client}`) },
          ...{ timeoutMs: 3 * ELECTION_MS, thinkMs: THINK_TIME_MS },
        }).work((random) => requests.next(client, random), signal),
    ),
  );
}
