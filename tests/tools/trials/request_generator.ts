// Generates a trial's requests: reads and writes of shared keys with unique values, and appends to one private key per
// client.
import type { OperationName, OperationOutcome, OperationRequest } from "../../../effects/testing/history/operation.ts";
import type { Random } from "../../../effects/base/random/random.ts";

/** The number of string keys and of counter keys. */
const STRING_KEYS = 8;
const COUNTER_KEYS = 3;

/** Operations are repeated to weight the random choice. */
const STRING_OPERATIONS: readonly OperationName[] = [
  "get",
  "get",
  "get",
  "get",
  "put",
  "put",
  "append",
  "append",
  "cas",
  "cas",
  "delete",
];
const COUNTER_OPERATIONS: readonly OperationName[] = ["get", "get", "incr", "incr", "incr", "incr", "incr", "delete"];

/** Generates the requests of all clients in one round. */
export class RequestGenerator {
  readonly #prefix: string;
  // The last known value of each key: a cas that expects a random one would never succeed.
  readonly #seen = new Map<string, string | null>();
  #written = 0;

  /** Keys begin with `prefix`, so that every round has its own. */
  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  next(client: number, random: Random): OperationRequest {
    const kind = random.next();
    if (kind < 0.1) return this.#request("append", `own-${client}`, client);
    if (kind < 0.3) {
      return this.#request(
        pickRandom(COUNTER_OPERATIONS, random),
        `number-${randomBelow(COUNTER_KEYS, random)}`,
        client,
      );
    }
    return this.#request(pickRandom(STRING_OPERATIONS, random), `text-${randomBelow(STRING_KEYS, random)}`, client);
  }

  /** Remembers the value that a response reveals. */
  learn({ op, key, value }: OperationRequest, { ok, output }: OperationOutcome): void {
    if (ok !== true) return;
    if (op === "get") this.#seen.set(key, output);
    if (op === "put" || (op === "cas" && output === "1")) this.#seen.set(key, value);
    if (op === "delete") this.#seen.set(key, null);
  }

  #request(op: OperationName, name: string, client: number): OperationRequest {
    const key = `${this.#prefix}${name}`;
    const expect = op === "cas" ? this.#seen.get(key) ?? null : null;
    return { op, key, expect, value: this.#value(op, client) };
  }

  /** Values end with a semicolon, which delimits them after appends. */
  #value(op: OperationName, client: number): string | null {
    if (op === "incr") return "1";
    return op === "get" || op === "delete" ? null : `${client}.${++this.#written};`;
  }
}

/** Whether the key is a client's private append-only key. */
export function isPrivateKey(key: string): boolean {
  return key.includes("own-");
}

function pickRandom<A>(list: readonly A[], random: Random): A {
  return list[randomBelow(list.length, random)];
}

function randomBelow(limit: number, random: Random): number {
  return Math.floor(random.next() * limit);
}
