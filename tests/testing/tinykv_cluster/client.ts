// A client like the one in TinyKV's tests: it retries until it succeeds, preferring the leader.
import { assert } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { ColumnFamily, KvAnswer, KvCommand, KvQuery, KvReply, Pair } from "../../../effects/kv/mod.ts";
import type { Status } from "../../../effects/runtime/node/contract/raft_node.ts";
import { type Random, seededRandom } from "../../../effects/base/random/random.ts";
import type { FailedOutcome } from "../../../effects/testing/sim/clients/requests.ts";
import type { KvNode, SimulatedCluster } from "../sim/simulated_cluster.ts";
import type { StoreClient } from "./scripts.ts";
import { HEARTBEAT_MS } from "./setup.ts";

/** The page size of a scan. */
const PAGE = 10_000;
/** A client's request timeout in milliseconds. */
const TRY_MS = 1_000;
/** The retry delays after an unknown outcome and after a rejection. */
const PAUSE_MS = 100;
const SHORT_PAUSE_MS = 10;
/** The maximum number of attempts. A client retries for at least `GIVE_UP_MS`. */
const TRIES = 10;
const GIVE_UP_MS = 5_000;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export class Client implements StoreClient {
  /** The number of this client's acknowledged commands. */
  acknowledged = 0;
  readonly #cluster: SimulatedCluster;
  readonly #id: number;
  readonly #random: Random;

  constructor(cluster: SimulatedCluster, id = 0) {
    this.#cluster = cluster;
    this.#id = id;
    this.#random = seededRandom(id);
  }

  async put(key: string, value: string, cf: ColumnFamily = "default"): Promise<void> {
    const [k, v] = [encoder.encode(key), encoder.encode(value)];
    const reply = await this.#write({ type: "Set", cf, key: k, value: v, condition: "always", returnOld: false });
    assert(reply.type === "Written" && reply.written, `the reply to a put is ${JSON.stringify(reply)}`);
  }

  async delete(key: string, cf: ColumnFamily = "default"): Promise<void> {
    const reply = await this.#write({ type: "Delete", cf, keys: [encoder.encode(key)] });
    assert(reply.type === "Count", `the reply to a delete is ${JSON.stringify(reply)}`);
  }

  async get(key: string, cf: ColumnFamily = "default"): Promise<Option<string>> {
    return firstValue(await this.#read({ type: "Get", cf, keys: [encoder.encode(key)] }));
  }

  /** The concatenated values of up to `limit` keys that start with `prefix`. */
  async scan(prefix: string, limit: number): Promise<string> {
    const first = encoder.encode(prefix);
    let [start, values, left] = [first, "", limit];
    for (;;) {
      const answer = await this.#read({ type: "Scan", cf: "default", start, limit: Math.min(left, PAGE) });
      assert(answer.type === "Pairs", `the answer to a scan is ${JSON.stringify(answer)}`);
      const own = beginningWith(first, answer.pairs);
      values += own.map(({ value }) => decoder.decode(value)).join("");
      left -= own.length;
      if (left === 0 || O.isNone(answer.next) || own.length < answer.pairs.length) return values;
      start = answer.next.value.slice();
    }
  }

  /** Reads a key from a node's local store. */
  async local(id: number, key: string, cf: ColumnFamily = "default"): Promise<string | null> {
    const node = this.#cluster.node(id);
    assert(O.isSome(node), `node ${id} runs`);
    const query = { type: "Get", cf, keys: [encoder.encode(key)] } as const;
    const answer = await node.value.read(query, { consistency: "stale" });
    assert(E.isRight(answer), `node ${id} answers at once`);
    return O.toNullable(firstValue(answer.right));
  }

  status(id: number): Promise<Status> {
    const node = this.#cluster.node(id);
    assert(O.isSome(node), `node ${id} runs`);
    return Promise.resolve(node.value.status());
  }

  async #write(command: KvCommand): Promise<KvReply> {
    const reply = await this.#insist(
      () => JSON.stringify(command),
      (node) => this.#cluster.requests.write(this.#id, node, command, TRY_MS),
    );
    this.acknowledged++;
    return reply;
  }

  #read(query: KvQuery): Promise<KvAnswer> {
    return this.#insist(
      () => JSON.stringify(query),
      (node) => this.#cluster.requests.read(this.#id, node, query, TRY_MS),
    );
  }

  async #insist<A>(what: () => string, attempt: (node: KvNode) => Promise<Either<FailedOutcome, A>>): Promise<A> {
    const { clock } = this.#cluster;
    const began = clock.now();
    let node = this.#leaderOrAny();
    for (let tries = 0; tries < TRIES || clock.now() - began < GIVE_UP_MS; tries++) {
      const asked = clock.now();
      const result = O.isSome(node) ? await attempt(node.value) : E.left(null);
      if (O.isSome(node)) this.#mustBePunctual(node.value, clock.now() - asked, what);
      if (E.isRight(result)) return result.right;
      await this.#cluster.sleep(result.left === null ? PAUSE_MS : SHORT_PAUSE_MS);
      const leader = this.#leaderOrAny();
      node = leader === node || (O.isSome(leader) && O.isSome(node) && leader.value === node.value)
        ? this.#any()
        : leader;
    }
    throw new Error(`A client gave up at ${clock.now()} ms: ${what()}`);
  }

  // Nodes check request deadlines on every tick, so every request ends.
  #mustBePunctual(node: KvNode, ms: number, what: () => string): void {
    if (ms <= TRY_MS + HEARTBEAT_MS || !this.#cluster.running.includes(node)) return;
    throw new Error(`Node ${node.id} answered ${what()} after ${ms} ms.`);
  }

  #leaderOrAny(): Option<KvNode> {
    const { currentLeader } = this.#cluster;
    return pipe(currentLeader, O.match(() => this.#any(), (id) => this.#cluster.node(id)));
  }

  #any(): Option<KvNode> {
    const { running } = this.#cluster;
    return O.fromNullable(running[Math.floor(this.#random.next() * running.length)]);
  }
}

function firstValue(answer: KvAnswer): Option<string> {
  assert(answer.type === "Values" && answer.values.length === 1, `the answer to a get is ${JSON.stringify(answer)}`);
  return pipe(answer.values[0], O.map((value) => decoder.decode(value)));
}

/** The leading `pairs` whose keys start with `prefix`. */
function beginningWith(prefix: Uint8Array, pairs: readonly Pair[]): readonly Pair[] {
  const begins = ({ key }: Pair): boolean => prefix.every((byte, i) => key[i] === byte);
  const last = pairs.at(-1);
  return last === undefined || begins(last) ? pairs : pairs.filter(begins);
}
