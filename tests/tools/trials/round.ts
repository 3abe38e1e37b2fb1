// One round of a trial: run clients under faults, heal the cluster and check the history.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import { groupBy } from "../../../effects/base/group_by.ts";
import type { Random } from "../../../effects/base/random/random.ts";
import { HistoryRecorder } from "./history_recorder.ts";
import { checkLinearizable, type Verdict } from "../../../effects/testing/history/linearizable.ts";
import type { Operation } from "../../../effects/testing/history/operation.ts";
import type { TrialCluster } from "./cluster.ts";
import { missingWrites } from "./durability.ts";
import { generateEvents } from "../../../effects/testing/trials/schedule.ts";
import { type ClusterFault, emptyFaultCounts, type FaultName } from "../../../effects/testing/trials/faults.ts";
import { KvClient, type KvClientOptions } from "./kv_client.ts";
import type { Links } from "../../../effects/testing/trials/links.ts";
import {
  type FaultyCluster,
  type FaultyHost,
  isClusterEvent,
  Nemesis,
} from "../../../effects/testing/trials/nemesis.ts";
import { deadline } from "./poll.ts";
import { randomStream } from "../../../effects/testing/trials/random_stream.ts";
import { isPrivateKey, RequestGenerator } from "./request_generator.ts";

export interface RoundOptions {
  readonly cluster: TrialCluster;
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

// ---- Faulty nodes ----
// Adapts a `Cluster` to the interface that the nemesis uses.

/** Assumes that all nodes are running initially. */
class FaultyNodes implements FaultyCluster {
  readonly hosts: readonly FaultyNode[];
  readonly links: Links;
  /** The number of injected faults of each kind. */
  readonly counts: Record<FaultName, number> = emptyFaultCounts();
  readonly #cluster: TrialCluster;
  readonly #seed: number;
  readonly #signal: AbortSignal;
  readonly #failures = new Set<string>();

  /** Aborting `signal` cuts all waits short, which ends the active faults. */
  constructor(cluster: TrialCluster, { seed, signal }: { readonly seed: number; readonly signal: AbortSignal }) {
    this.#cluster = cluster;
    this.#seed = seed;
    this.#signal = signal;
    this.links = cluster.links;
    this.hosts = cluster.ids.map((id) => new FaultyNode(id, cluster, (failure) => this.#failures.add(failure)));
  }

  get up(): readonly FaultyNode[] {
    return this.hosts.filter(({ up }) => up);
  }

  get leader(): Promise<FaultyNode | null> {
    return this.#cluster.leader({ timeoutMs: 0 }).then((leader) =>
      this.hosts.find(({ id }) => O.isSome(leader) && id === leader.value) ?? null
    );
  }

  /** One message for each node that exited unexpectedly or failed to restart. */
  get failures(): readonly string[] {
    return [...this.#failures, ...this.#cluster.unexpectedExits()];
  }

  chance(name: string): Random {
    return randomStream(this.#seed, name);
  }

  sleep(ms: number): Promise<void> {
    return wait(ms, this.#cluster.clock, this.#signal);
  }

  fault(name: FaultName): void {
    this.counts[name]++;
  }

  tell(): void {}

  /** Heals all links and resumes or restarts all nodes. */
  async heal(): Promise<void> {
    this.links.heal();
    for (const host of this.hosts) host.thaw();
    await Promise.all(this.hosts.map((host) => host.start()));
  }
}

class FaultyNode implements FaultyHost {
  incarnation = 1;
  up = true;
  frozen = false;
  readonly gone = false;
  readonly #cluster: TrialCluster;
  readonly #fail: (failure: string) => void;
  #killed: Promise<void> = Promise.resolve();

  constructor(readonly id: NodeId, cluster: TrialCluster, fail: (failure: string) => void) {
    this.#cluster = cluster;
    this.#fail = fail;
  }

  get startable(): boolean {
    return !this.up;
  }

  async start(): Promise<void> {
    this.up = true;
    const incarnation = ++this.incarnation;
    await this.#killed;
    if (!this.up) return;
    this.#cluster.unexpectedExits().forEach(this.#fail); // a restart would hide an unexpected exit
    const started = await this.#cluster.start(this.id);
    if (E.isRight(started) || !this.up || this.incarnation !== incarnation) return; // it may have been killed meanwhile
    this.#fail(`Node ${this.id} did not start again: ${started.left}`);
  }

  crash(): void {
    this.up = false;
    this.frozen = false;
    this.#killed = this.#cluster.kill(this.id);
  }

  crashSoon(): Promise<void> {
    this.crash();
    return this.#killed;
  }

  freeze(): void {
    this.frozen = true;
    this.#cluster.pause(this.id);
  }

  thaw(): void {
    this.frozen = false;
    this.#cluster.resume(this.id);
  }
}

// ---- Recovery ----
// Checks that a healed cluster elects a leader, serves reads and converges, each within a time limit.

export interface RecoveryOptions {
  /** The healed cluster. */
  readonly cluster: TrialCluster;
  /** The timeout of each step, in milliseconds. */
  readonly boundMs: number;
  /** The client that reads the keys and records its reads in the history. */
  readonly reader: KvClient;
  readonly keys: readonly string[];
}

export interface RecoveryResult {
  /** The time until a leader was elected, in milliseconds. */
  readonly leaderAfterMs: number;
  /** The final value of each key. */
  readonly values: ReadonlyMap<string, string | null>;
  /** Failure messages. */
  readonly failures: readonly string[];
}

/** The interval between two comparisons of the nodes' values. */
const COMPARE_EVERY_MS = 50;
/** The client ID used for the comparison. */
const LOCAL_READER_ID = -1;

/** Waits for a leader, reads every key, and waits until all nodes have the same values. */
async function checkRecovery(options: RecoveryOptions): Promise<RecoveryResult> {
  const { cluster, boundMs, keys } = options;
  const started = cluster.clock.now();
  const leader = await cluster.leader({ timeoutMs: boundMs });
  const leaderAfterMs = cluster.clock.now() - started;
  if (O.isNone(leader)) {
    return { leaderAfterMs, values: new Map(), failures: [`There was no leader ${boundMs} ms after the last fault.`] };
  }
  const values = await readAll(options);
  const failures = values.size < keys.length
    ? [`Only ${values.size} of ${keys.length} keys could be read within ${boundMs} ms of the election.`]
    : await checkConvergence(options);
  return { leaderAfterMs, values, failures };
}

async function readAll(
  { reader, keys, cluster, boundMs }: RecoveryOptions,
): Promise<ReadonlyMap<string, string | null>> {
  const values = new Map<string, string | null>();
  const { signal, clear } = deadline(cluster.clock, boundMs);
  for (const key of keys) {
    const outcome = await reader.askUntilDone({ op: "get", key, value: null, expect: null }, signal);
    if (O.isNone(outcome)) break;
    values.set(key, outcome.value.output);
  }
  clear();
  return values;
}

/** Polls the nodes' local values until they are equal, giving lagging nodes time to catch up. */
async function checkConvergence(options: RecoveryOptions): Promise<readonly string[]> {
  const { cluster: { clock, ids }, boundMs } = options;
  const { signal, clear } = deadline(clock, boundMs);
  for (;;) {
    const states = await Promise.all(ids.map((id) => localValues(options, id)));
    const differing = ids.filter((_, i) => JSON.stringify(states[i]) !== JSON.stringify(states[0]));
    if (differing.length === 0 && O.isSome(states[0])) {
      clear();
      return [];
    }
    if (signal.aborted) {
      return [`After ${boundMs} ms without faults, nodes ${ids[0]} and ${differing.join(", ")} still differ.`];
    }
    await wait(COMPARE_EVERY_MS, clock, signal);
  }
}

async function localValues(
  { cluster, keys, boundMs }: RecoveryOptions,
  id: NodeId,
): Promise<Option<readonly (string | null)[]>> {
  const connection = await cluster.connect(id, LOCAL_READER_ID);
  return O.isSome(connection) ? await connection.value.localValues(keys, boundMs) : O.none;
}
