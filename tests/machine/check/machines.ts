// Faulty and correct machines for `checkMachine`. All take the same commands. Each is created anew, because some keep data
// outside their state.
// deno-lint-ignore-file no-explicit-any
import * as E from "fp-ts/lib/Either.js";
import { Buffer } from "node:buffer";
import type { HostMachine } from "../../../effects/host/mod.ts";
import type { Codec } from "../../../effects/machine/state_machine.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";

export interface Command {
  readonly op: "put" | "get" | "drop";
  readonly key: string;
  readonly n: number;
}

export type Machine = HostMachine<any, Command, unknown>;

export function commandsOf(count: number, keys = 5, seed = 1): Command[] {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random.next() * limit);
  const ops = ["put", "put", "get", "drop"] as const;
  return Array.from({ length: count }, () => ({ op: ops[below(4)], key: `k${below(keys)}`, n: below(100) }));
}

export function jsonOf<A>(
  to: (value: A) => unknown = (value) => value,
  from: (json: any) => A = (json) => json,
): Codec<A> {
  return {
    encode: (value) => new TextEncoder().encode(JSON.stringify(to(value))),
    decode: (bytes) => E.tryCatch(() => from(JSON.parse(new TextDecoder().decode(bytes))), String),
  };
}

/** A machine whose `update` changes the state in place, and returns the reply. */
export function inPlace<State>(
  initial: State,
  update: (state: State, command: Command, index: number) => unknown,
  stateCodec?: Codec<State>,
): Machine {
  return { initial, apply: (state, command, index) => [state, update(state, command, index)], stateCodec };
}

/** Stores `valueOf(command)` at each put, and replies to a get with the stored value. */
export function storing(valueOf: (command: Command) => unknown, stateCodec?: Codec<any>): Machine {
  return inPlace<Record<string, unknown>>({}, (state, command) => {
    if (command.op === "put") state[command.key] = valueOf(command);
    if (command.op === "drop") delete state[command.key];
    return command.op === "get" ? state[command.key] : null;
  }, stateCodec);
}

function replying(replyTo: (command: Command) => unknown): Machine {
  return { initial: null, apply: (state, command) => [state, replyTo(command)] };
}

const MAP = jsonOf<Map<string, number>>((map) => [...map], (pairs) => new Map(pairs));
const SORTED_MAP = jsonOf<Map<string, number>>((map) => [...map].sort(), (pairs) => new Map(pairs));

/** Its data shows only in its snapshot. */
export class Ledger {
  readonly #amounts: number[];

  constructor(amounts: number[] = []) {
    this.#amounts = amounts;
  }

  add(amount: number): void {
    this.#amounts.push(amount);
  }

  list(): readonly number[] {
    return this.#amounts;
  }
}

export function ledger(
  amountOf: (command: Command) => number,
  codec = jsonOf<Ledger>((one) => one.list(), (list) => new Ledger(list)),
): Machine {
  return inPlace(new Ledger(), (state, command) => state.add(amountOf(command)), codec);
}

function doubles(Type: typeof Float64Array | typeof Float32Array): Codec<Float64Array> {
  return {
    encode: (numbers) => new Uint8Array(Type.from(numbers).buffer),
    decode: (bytes) => E.right(Float64Array.from(new Type(bytes.slice().buffer))),
  };
}

interface Link {
  n: number;
  next?: Link;
  previous?: Link;
}

function append(list: { first?: Link; last?: Link }, n: number): void {
  const link = { n, previous: list.last };
  if (list.last === undefined) list.first = link;
  else list.last.next = link;
  list.last = link;
}

export function linkedList(valueOf: (command: Command) => number): Machine {
  const codec = jsonOf<{ first?: Link; last?: Link }>((list) => {
    const numbers = [];
    for (let link = list.first; link !== undefined; link = link.next) numbers.push(link.n);
    return numbers;
  }, (numbers) => {
    const list = {};
    for (const n of numbers) append(list, n);
    return list;
  });
  return inPlace({}, (list, command) => append(list, valueOf(command)), codec);
}

/** Its `decode` calls `prepare` with the initial `Map`, and then adds the snapshot's entries to that `Map`. */
function withLiveMap(
  prepare: (map: Map<string, number>) => void,
  update: (map: Map<string, number>, command: Command) => Map<string, number>,
): Machine {
  const live = new Map<string, number>();
  const stateCodec = jsonOf<Map<string, number>>((map) => [...map], (pairs) => {
    prepare(live);
    for (const [key, n] of pairs) live.set(key, n);
    return live;
  });
  return { initial: live, apply: (map, command) => [update(map, command), null], stateCodec };
}

/** The option `view` would hide this fault, so the error must not suggest it. */
const DECODE = /cause: stateCodec\.decode (?!.*view)/;
const CLOCK = /cause: apply reads the clock/;
const RANDOM = /cause: apply uses (Math|crypto)/;
const OUTSIDE = /cause: apply uses data outside the state/;
const SNAPSHOT = /cause: a snapshot loses or changes/;

/** Each machine, with patterns that its error must match. */
export const FAULTY: Readonly<Record<string, readonly [create: () => Machine, ...RegExp[]]>> = {
  "stores Date.now()": [
    () => storing(() => Date.now()),
    CLOCK,
    /with Date\.now\(\)\./,
    /state\.k\d is \d+ with one clock, and \d+ with another/,
  ],
  "stores the weekday": [() => storing(() => new Date().getUTCDay()), CLOCK, /new Date\(\)/],
  "stores Date()": [() => storing(() => Date()), CLOCK],
  "uses a subclass of Date": [() => storing(() => new (class extends Date {})().getTime()), CLOCK],
  "has kept the class Date": [() => ((Kept) => storing(() => Kept.now()))(Date), CLOCK],
  "compares a deadline with the clock": [
    () => replying(({ n }) => 1.8e12 + n > Date.now()),
    CLOCK,
    /reply is true with one clock, and false/,
  ],
  "accepts only a recent time": [
    () => ((sentAt) => replying(() => Math.abs(Date.now() - sentAt) < 3_600_000))(Date.now()),
    CLOCK,
  ],
  "replies with its duration": [
    () => replying(() => -performance.now() + performance.now()),
    CLOCK,
    /performance\.now/,
  ],
  "reads Temporal.Now": [() => replying(() => Temporal.Now.plainDateISO("UTC").year > 2030), CLOCK, /Temporal/],
  "throws for a command from the future": [
    () => replying(({ n }) => 1.8e12 + n > Date.now() ? JSON.parse("") : null),
    CLOCK,
    /Only one of two copies throws/,
  ],
  "throws for an old command": [
    () => replying(({ n }) => 1.8e12 + n < Date.now() ? JSON.parse("") : null),
    CLOCK,
    /Only one of two copies throws/,
  ],
  "rarely takes a random branch": [() => storing(({ n }) => Math.random() < 0.0001 ? 0 : n + 1), RANDOM],
  "logs the time, and stores a UUID": [() => storing(() => (Date.now(), crypto.randomUUID())), RANDOM, /randomUUID/],
  "replies with random bytes": [
    () => replying(() => ({ token: crypto.getRandomValues(new Uint8Array(4)) })),
    RANDOM,
    /reply\.token\[0\]/,
  ],
  "has kept Date.now": [() => ((now) => storing(() => now()))(Date.now), OUTSIDE],
  "has kept Math.random": [() => ((random) => storing(() => random()))(Math.random), OUTSIDE],
  "keeps the time in a private field": [() => ledger(() => Date.now()), CLOCK, /snapshot\[0\] is \d+/],
  "keeps the time in a cyclic list": [() => linkedList(() => Date.now()), CLOCK, /state\.first\.n /],
  "keeps the time in the members of a Set": [
    () =>
      inPlace(
        new Set<object>(),
        (set, { n }) => set.add({ n, at: Date.now() }).size,
        jsonOf((set) => [...set], (list) => new Set(list)),
      ),
    CLOCK,
    /state\[member 0\]\.at /,
  ],
  "counts outside its state": [() => ((count) => storing(() => ++count))(0), OUTSIDE],
  "skips repeated commands by a Set outside its state": [
    () => ((seen) => replying(({ n }) => seen.size < seen.add(n).size))(new Set()),
    OUTSIDE,
  ],
  "reads from a cache outside its state": [() => {
    const cache = new Map<string, number>();
    // It uses only values that the same run has put there, so only a copy that starts late differs.
    return inPlace<Record<string, boolean>>({}, (known, { key, n, op }) => {
      if (op !== "put") return known[key] ? cache.get(key) : null;
      cache.set(key, n);
      return known[key] = true;
    });
  }, OUTSIDE],
  "updates a shared constant": [() => {
    const empty: number[] = [];
    return inPlace<Record<string, number[]>>({}, (lists, { key, n }) => (lists[key] ??= empty).push(n));
  }, OUTSIDE],
  "has a decode that merges into live data": [
    () => withLiveMap(() => {}, (map, { key, n }) => new Map(map).set(key, n)),
    DECODE,
    /state\.get\("k\d"\) is missing at first, and \d+ after/,
  ],
  "updates its state in place, and has a decode that merges into it": [
    () => withLiveMap(() => {}, (map, { key, n }) => map.set(key, n)),
    DECODE,
  ],
  "has a decode that refills the same Map each time": [
    () => withLiveMap((map) => map.clear(), (map, { key, n }) => map.set(key, n)),
    DECODE,
  ],
  "has one object in two places, and a codec of JSON": [
    () =>
      inPlace<any>({ byKey: {}, all: [] }, (state, { key, n }) => {
        if (state.byKey[key] === undefined) state.all.push(state.byKey[key] = { total: 0 });
        else state.byKey[key].total += n;
      }, jsonOf()),
    SNAPSHOT,
    /state\.all\[\d\]\.total is \d+ without a snapshot, and 0 after a restore/,
  ],
  "starts with a null prototype that its codec loses": [
    () => ({ ...storing(() => 1, jsonOf()), initial: Object.create(null) }),
    /in its initial state/,
    /null prototype/,
  ],
  "has a codec that turns a Date into a string": [
    () => storing(({ n }) => new Date(n), jsonOf()),
    SNAPSHOT,
    /is Date 1970.* and "1970/,
  ],
  "has a codec that turns a Set into an array": [
    () =>
      storing(
        ({ n }) => new Set([n]),
        jsonOf((state) => Object.fromEntries(Object.entries<any>(state).map(([key, set]) => [key, [...set]]))),
      ),
    SNAPSHOT,
    /is Set \{\d+\} without a snapshot, and \[\d+\]/,
  ],
  "has a codec that loses a class": [() => storing(() => new (class Account {})(), jsonOf()), SNAPSHOT, /Account/],
  "has a codec that turns the keys of a Map into strings": [
    () =>
      inPlace(
        new Map<unknown, string>(),
        (map, { key, n }) => void map.set(n, key),
        jsonOf(Object.fromEntries, (pairs) => new Map(Object.entries(pairs))),
      ),
    SNAPSHOT,
    /state\.get\(\d+\) is "k\d" without a snapshot, and missing/,
  ],
  "has a codec that drops a constant field": [
    () => inPlace({ limit: 3 }, () => null, jsonOf<any>(() => ({}))),
    SNAPSHOT,
    /state\.limit is 3/,
  ],
  "evicts the oldest key, but its codec sorts": [
    () =>
      inPlace(
        new Map<string, number>(),
        (map, { key, n }) => map.set(key, n).size > 3 && map.delete([...map.keys()][0]),
        SORTED_MAP,
      ),
    SNAPSHOT,
  ],
  "has a codec that sorts the live state": [
    () => inPlace<number[]>([], (list, { n }) => list.push(n), jsonOf((list) => list.sort())),
    SNAPSHOT,
  ],
  "has a binary codec that rounds": [
    () => inPlace<Float64Array>(new Float64Array(2), (sums, { n }) => void (sums[1] += n / 3), doubles(Float32Array)),
    SNAPSHOT,
    /state\[1\]/,
  ],
  "has a codec that loses a private field": [
    () =>
      inPlace(new Ledger(), (state, { n }) => (state.add(n), state.list().length), jsonOf(() => 0, () => new Ledger())),
    SNAPSHOT,
    /reply is 2 without a snapshot, and 1 after/,
  ],
  "has a codec that writes a private field, but does not read it": [
    () => ledger(({ n }) => n, jsonOf((one) => one.list(), () => new Ledger())),
    SNAPSHOT,
    /snapshot\[0\] is \d+ without a snapshot, and missing/,
  ],
  "has a codec that cannot read what it writes": [
    () => storing(({ n }) => n, jsonOf(undefined, (json) => Object.keys(json).length > 2 ? JSON.parse("") : json)),
    /A snapshot fails: The snapshot cannot be decoded/,
  ],
  "has a codec that returns text": [
    () => storing(() => 1, { encode: JSON.stringify, decode: (text: any) => E.right(JSON.parse(text)) } as any),
    /stateCodec\.encode must return a Uint8Array/,
  ],
  "stores an instance without a codec": [
    () => storing(() => new Ledger()),
    /state\.k\d is an instance of Ledger/,
    /a snapshot cannot hold/,
  ],
  "starts with an instance without a codec": [
    () => inPlace(new Ledger(), () => null),
    /in its initial state: state is an/,
  ],
  "throws for a missing key": [
    () => inPlace<any>({}, (state, { key, op }) => op === "get" ? state[key].n : null),
    /It throws TypeError/,
    /would stop every node/,
  ],
  "is async": [() => ({ initial: 0, apply: () => Promise.resolve([0, 0]) as any }), /must not be async/],
};

export const CORRECT: Readonly<Record<string, () => Machine>> = {
  "copies its state": () => ({ initial: {}, apply: (state, { key, n }) => [{ ...state, [key]: n }, state[key]] }),
  "starts with a null prototype": () => ({ ...storing(() => 1), initial: Object.create(null) }),
  "replies with its own state": () => inPlace<number[]>([], (list, { n }) => (list.push(n), list)),
  "stores the index": () => inPlace<number[]>([], (list, _, index) => list.push(index)),
  "logs the time and random ids, and counts its calls": () => {
    const lines: string[] = [];
    return storing((
      { n },
    ) => (lines.push(
      `${
        new Date().toISOString()
      } ${Date()} ${performance.now()} ${Temporal.Now.instant()} ${crypto.randomUUID()} ${Math.random()}`,
    ),
      n)
    );
  },
  "computes with the dates of its commands": () =>
    storing(({ n }) => {
      const date = new Date(Date.UTC(2030, 0, n));
      if (
        !(date instanceof Date && date.constructor === Date && Date.parse(date.toISOString()) === +date)
      ) throw new Error("not a Date");
      return date.toISOString();
    }),
  "memoizes a pure function outside its state": () =>
    ((squares) => storing(({ n }) => squares[n] ??= n * n))([] as number[]),
  "sorts with a random pivot": () => {
    const sort = (list: number[]): number[] => {
      const pivot = list[Math.floor(Math.random() * list.length)];
      return list.length === 0
        ? []
        : [...sort(list.filter((n) => n < pivot)), pivot, ...sort(list.filter((n) => n > pivot))];
    };
    return { initial: [], apply: (list, { n }) => [sort([...list, n % 10]), null] };
  },
  "sets fields to undefined and to a negative zero": () => storing(({ n }) => ({ owner: undefined, balance: -0 * n })),
  "shares an object that it never updates": () => ((shared) => storing(() => shared))({ role: "guest" }),
  "depends on values that JSON would change": () =>
    inPlace<any>({ all: [], zero: 1 }, (state, { key, n }) => {
      state.byKey ??= Object.create(null);
      if (!(key in state.byKey)) {
        state.all.push(state.byKey[key] = { total: 0n, none: undefined, at: new Set([new Date(n)]) });
      }
      state.byKey[key].total += BigInt(n);
      return [state.all[0].total, Object.keys(state.all[0]).length, 1 / state.zero, state.zero = -0 * n];
    }),
  "has a Map": () =>
    inPlace(
      new Map<string, number>(),
      (map, { key, n, op }) => op === "drop" ? map.delete(key) : map.set(key, n).size,
      MAP,
    ),
  "has a Map, and a codec that sorts": () =>
    inPlace(
      new Map<string, number>(),
      (map, { key, n, op }) => op === "drop" ? map.delete(key) : map.set(key, n).size,
      SORTED_MAP,
    ),
  "has a Set of objects, and a codec that reverses": () =>
    inPlace(
      new Set<object>(),
      (set, { key, n }) => set.add({ tags: { list: [key, n % 3] } }).size,
      jsonOf((set) => [...set].reverse(), (list) => new Set(list)),
    ),
  "has a Map with objects as keys, and a codec that reverses": () =>
    inPlace(
      new Map<object, number>(),
      (map, { key, n }) => map.set({ key }, n).size,
      jsonOf((map) => [...map].reverse(), (pairs) => new Map(pairs)),
    ),
  "has private fields": () => ledger(({ n }) => n),
  "has private fields, and a codec that counts its calls": () =>
    ((calls) => ledger(({ n }) => n, jsonOf((one) => [++calls, one.list()], ([, list]) => new Ledger(list))))(0),
  "has private fields, and a codec that writes the time": () =>
    ledger(({ n }) => n, jsonOf((one) => [Date.now(), one.list()], ([, list]) => new Ledger(list))),
  "has private fields, and a codec that reverses": () =>
    ledger(({ n }) => n, jsonOf((one) => one.list().toReversed(), (list) => new Ledger(list))),
  "has a cyclic list": () => linkedList(({ n }) => n),
  "has a binary state with NaN": () =>
    inPlace<Float64Array>(Float64Array.of(NaN, 0), (sums, { n }) => sums[1] += n / 3, doubles(Float64Array)),
  "has binary commands, and restores its bytes as a Buffer": () => ({
    initial: new Uint8Array(),
    apply: (bytes, { n }) => [Uint8Array.of(n, ...bytes.subarray(0, 5)), bytes],
    commandCodec: { encode: ({ n }) => Uint8Array.of(n), decode: ([n]) => E.right({ op: "put", key: "", n }) },
    stateCodec: { encode: (bytes) => bytes, decode: (bytes) => E.right(Buffer.from(bytes)) },
  }),
  "has a bigint": () => ({
    initial: 0n,
    apply: (sum, { n }) => [sum + BigInt(n), sum],
    stateCodec: jsonOf(String, BigInt),
  }),
  "replies with errors, functions and other objects": () =>
    replying((
      { key },
    ) => [
      new RangeError(key),
      () => key,
      Symbol(key),
      new URL(`urn:${key}`),
      /a/,
      new Date(NaN),
      new WeakMap(),
      new ArrayBuffer(2),
    ]),
};
