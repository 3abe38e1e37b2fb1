/**
 * One round of a trial: run clients under faults, heal the cluster and check the history.
 *
 * @module
 */
import { groupBy } from "../../runtime/group_by.ts";
import { HistoryRecorder } from "../history/history.ts";
import { checkLinearizable, type Verdict } from "../history/linearizable.ts";
import type { Operation } from "../history/operation.ts";
import { randomStream } from "./random_stream.ts";
import type { Cluster } from "./cluster.ts";
import { missingWrites } from "./durability.ts";
import { generateEvents } from "./events.ts";
import type { ClusterFault, FaultName } from "./faults.ts";
import { FaultyNodes } from "./faulty_nodes.ts";
import { KvClient, type KvClientOptions } from "./kv_client.ts";
import { isClusterEvent, Nemesis } from "./nemesis.ts";
import { wait } from "../../runtime/clock/wait.ts";
import { deadline } from "./poll.ts";
import { checkRecovery, type RecoveryResult } from "./recovery.ts";
import { isPrivateKey, RequestGenerator } from "./request_generator.ts";

export interface RoundOptions {
  readonly cluster: Cluster;
  readonly electionMs: number;
  readonly clients: number;
  /** The kinds of fault to inject. */
  readonly faults: readonly ClusterFault[];
  /** A client's mean pause between two requests, in milliseconds. */
  readonly thinkMs: number;
  /** The timeout of each recovery step, in milliseconds. */
  readonly recoveryMs: number;
  /** The seed for faults and requests. */
  readonly seed: number;
  /** Ends the trial early, which is a failure. */
  readonly signal?: AbortSignal;
}

export interface RoundParameters {
  /** The round's number, starting at 0. */
  readonly number: number;
  /** The duration of the fault phase in milliseconds. */
  readonly lastsMs: number;
  /** Called with the elapsed milliseconds and the number of requests so far. */
  readonly watch: (doneMs: number, requests: number) => Promise<void>;
}

export interface RoundResult {
  readonly history: readonly Operation[];
  /** The number of injected faults of each kind. */
  readonly faults: Readonly<Record<FaultName, number>>;
  readonly recovery: RecoveryResult;
  /** Whether the history is linearizable. */
  readonly verdict: Verdict;
  /** Failure messages. */
  readonly failures: readonly string[];
}

const PROGRESS_INTERVAL_MS = 500;
/** The minimum number of successful operations per second. A cluster that did nothing would pass every other check. */
const MIN_OPS_PER_SECOND = 1;
/** The mean interval between faults, in election timeouts. */
const FAULT_INTERVAL_TIMEOUTS = 3;

export async function runRound(options: RoundOptions, round: RoundParameters): Promise<RoundResult> {
  const { cluster, recoveryMs } = options;
  const history = new HistoryRecorder(cluster.clock);
  const { signal: over, clear } = deadline(cluster.clock, round.lastsMs);
  const signal = options.signal === undefined ? over : AbortSignal.any([over, options.signal]);
  const nodes = new FaultyNodes(cluster, { seed: options.seed + round.number, signal });
  await Promise.all([injectFaults(options, round, { nodes, signal }), runClients(options, round, { history, signal })]);
  clear();
  if (options.signal?.aborted) return interruptedRound(history, nodes);
  await nodes.heal();
  const keys = [...new Set(history.operations().map(({ key }) => key))];
  const reader = newClient(options, { client: options.clients, history, number: round.number });
  const recovery = await checkRecovery({ cluster, boundMs: recoveryMs, reader, keys });
  const operations = history.operations();
  const verdict = checkLinearizable(operations);
  const failures = [
    ...nodes.failures,
    ...recovery.failures,
    ...describeVerdict(verdict),
    ...findMissingWrites(operations, recovery.values),
    ...checkMinThroughput(operations, round.lastsMs),
  ];
  return { history: operations, faults: nodes.counts, recovery, verdict, failures };
}

function interruptedRound(history: HistoryRecorder, { counts: faults }: FaultyNodes): RoundResult {
  return {
    history: history.operations(),
    faults,
    recovery: { leaderAfterMs: 0, values: new Map(), failures: [] },
    verdict: { type: "GaveUp", keys: [], steps: 0 },
    failures: ["The trial was interrupted."],
  };
}

async function injectFaults(
  { cluster, faults, electionMs, seed }: RoundOptions,
  { number, lastsMs }: RoundParameters,
  { nodes, signal }: { readonly nodes: FaultyNodes; readonly signal: AbortSignal },
): Promise<void> {
  const rate = 60_000 / (FAULT_INTERVAL_TIMEOUTS * electionMs * faults.length);
  const rates = Object.fromEntries(faults.map((name) => [name, rate]));
  const events = generateEvents(seed + number, { ms: lastsMs, rates, nodes: cluster.ids.length, electionMs });
  const nemesis = new Nemesis(nodes);
  await Promise.all(
    events.filter(isClusterEvent).map(async (event) => {
      await nodes.sleep(event.at);
      if (!signal.aborted) await nemesis.inject(event);
    }),
  );
}

async function runClients(
  options: RoundOptions,
  { number, lastsMs, watch }: RoundParameters,
  { history, signal }: { readonly history: HistoryRecorder; readonly signal: AbortSignal },
): Promise<void> {
  const { clock } = options.cluster;
  const requests = new RequestGenerator(`r${number}-`);
  const learn: KvClientOptions["learn"] = (request, outcome) => requests.learn(request, outcome);
  const working = Array.from(
    { length: options.clients },
    (_, client) =>
      newClient(options, { client, history, number, learn })
        .work((random) => requests.next(client, random), signal),
  );
  const started = clock.now();
  while (!signal.aborted) {
    await wait(PROGRESS_INTERVAL_MS, clock, signal);
    await watch(Math.min(lastsMs, clock.now() - started), history.size);
  }
  await Promise.all(working);
}

function newClient(
  { cluster, electionMs, seed, thinkMs }: RoundOptions,
  { number, ...client }: Pick<KvClientOptions, "client" | "history" | "learn"> & { readonly number: number },
): KvClient {
  const random = randomStream(seed + number, `client ${client.client}`);
  return new KvClient({ ...client, cluster, timeoutMs: 3 * electionMs, thinkMs, random });
}

function describeVerdict(verdict: Verdict): readonly string[] {
  switch (verdict.type) {
    case "Linearizable":
      return [];
    case "NotLinearizable":
      return verdict.counterexample.story;
    case "GaveUp":
      return [
        `The linearizability check reached its step limit for ${verdict.keys.join(", ")}.`,
      ];
  }
}

function findMissingWrites(
  history: readonly Operation[],
  values: ReadonlyMap<string, string | null>,
): readonly string[] {
  const appends = groupBy(history.filter(({ key, op }) => op === "append" && isPrivateKey(key)), ({ key }) => key);
  return [...appends].flatMap(([key, own]) => values.has(key) ? missingWrites(own, values.get(key) ?? null) : []);
}

function checkMinThroughput(history: readonly Operation[], lastsMs: number): readonly string[] {
  const done = history.filter(({ ok }) => ok === true).length;
  return done >= MIN_OPS_PER_SECOND * lastsMs / 1000 ? [] : [`Only ${done} operations succeeded in ${lastsMs} ms.`];
}
