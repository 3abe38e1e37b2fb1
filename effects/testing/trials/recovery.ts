/**
 * Checks that a healed cluster elects a leader, serves reads and converges, each within a time limit.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { KvClient } from "./kv_client.ts";
import type { Cluster } from "./cluster.ts";
import { wait } from "../../runtime/clock/wait.ts";
import { deadline } from "./poll.ts";

export interface RecoveryOptions {
  /** The healed cluster. */
  readonly cluster: Cluster;
  /** The timeout of each step, in milliseconds. */
  readonly boundMs: number;
  /** The client that reads the keys and records its reads in the history. */
  readonly reader: KvClient;
  /** The keys to read. */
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
export async function checkRecovery(options: RecoveryOptions): Promise<RecoveryResult> {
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
