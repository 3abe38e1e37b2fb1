// Machines on real libraries and on classes that define their equality, with the verdict that each must get.
// deno-lint-ignore-file no-explicit-any
import * as cbor from "cbor2";
import Denque from "denque";
import * as E from "fp-ts/lib/Either.js";
import { produce } from "immer";
import * as Immutable from "immutable";
import moment from "moment";
import rfdc from "rfdc";
import { type Command, inPlace, jsonOf, type Machine, storing } from "./machines.ts";

const PASSES = /^passes$/;
const LOSES = /^fails.*a snapshot loses/;
const CBOR = {
  encode: (value: any) => cbor.encode(value),
  decode: (data: Uint8Array) => E.right(cbor.decode<any>(data)),
};
const clone = rfdc();
const Row = Immutable.Record({ key: "", n: 0 });

/** A collection that is saved as the array of its items. */
export function collection(
  create: (items: any[]) => any,
  update: (state: any, command: Command) => unknown,
): Machine {
  const stateCodec = jsonOf((state: any) => state.toArray?.() ?? [...state], create);
  return { initial: create([]), apply: (state, command) => [update(state, command), null], stateCodec };
}

/** Stores values, which a snapshot converts with `to` and `from`. */
export function values(
  create: (command: Command) => any,
  to: (value: any) => unknown,
  from: (json: any) => any,
): Machine {
  const each = (convert: typeof to) => (state: object) =>
    Object.fromEntries(Object.entries(state).map(([key, value]) => [key, convert(value)]));
  return storing(create, jsonOf(each(to), each(from)));
}

const queue = (jobs: any, { n, op }: Command) => op === "drop" ? jobs.shift() : jobs.push({ n });
export const mutableQueue = (jobs: any, command: Command) => (queue(jobs, command), jobs);
const table = (rows: any, { n, op }: Command) => op === "drop" ? rows.delete(n % 12) : rows.set(n % 12, { n });

function cloning(dateOf: (command: Command) => Date): Machine {
  return { initial: {}, apply: (state, c) => [{ ...clone(state), [c.key]: dateOf(c) }, null], stateCodec: CBOR };
}

/** A queue with public fields that depend on its history. */
class Offset {
  head = 0;
  constructor(public slots: unknown[]) {}
  push(item: unknown) {
    this.slots.push(item);
  }
  shift() {
    if (this.head < this.slots.length) this.head++;
  }
  toJSON() {
    return this.slots.slice(this.head);
  }
  equals(other: Offset) {
    return JSON.stringify(this) === JSON.stringify(other);
  }
}

class Shown {
  constructor(public id: string, more: object = {}) {
    Object.assign(this, more);
  }
  toJSON() {
    return this.id;
  }
}

class Entity extends Shown {
  equals(other: Entity) {
    return this.id === other.id;
  }
}

class Account extends Entity {
  declare _debt?: number;
  declare text?: string;
  owes() {
    return this._debt;
  }
  label() {
    return this.text ??= `account ${this.id}`;
  }
  get balance() {
    return Object(this)._balance;
  }
}

/** Its snapshots keep only the ids. */
function byId(Class: typeof Shown, more: (n: number, key: string) => object): Machine {
  return values(({ key, n }) => new Class(key, more(n, key)), ({ id }) => id, (id) => new Class(id));
}

const YEAR_2090 = Date.UTC(2090, 0);

export const VERDICTS: Readonly<Record<string, readonly [create: () => Machine, verdict: RegExp]>> = {
  "an Immutable.List of plain objects": [() => collection(Immutable.List, queue), PASSES],
  "an Immutable.Map": [() => collection(Immutable.Map, table), PASSES],
  "an Immutable.OrderedMap": [() => collection(Immutable.OrderedMap, table), PASSES],
  "an Immutable.Set of records": [
    () =>
      collection(
        (rows) => Immutable.Set(rows.map((row) => Row(row))),
        (set, c) => c.op === "drop" ? set.filter(({ key }: Command) => key !== c.key) : set.add(Row(c)),
      ),
    PASSES,
  ],
  "an Immutable.List that is restored in reverse": [
    () => collection((jobs) => Immutable.List(jobs).reverse(), queue),
    LOSES,
  ],
  "an Immutable.OrderedMap that is restored in reverse": [
    () => collection((rows) => Immutable.OrderedMap(rows.reverse()), table),
    LOSES,
  ],
  "an Immutable.List whose dates become strings": [
    () => collection(Immutable.List, (list, { n }) => list.push(new Date(n))),
    LOSES,
  ],
  "an Immutable.Map of random numbers": [
    () => collection(Immutable.Map, (map, { key }) => map.set(key, Math.random())),
    /^fails.*state\.get\("k\d"\).*Math\.random/,
  ],
  "a denque": [() => collection((jobs) => new Denque(jobs), mutableQueue), PASSES],
  "a denque that loses an item": [() => collection((jobs) => new Denque(jobs.slice(0, 3)), mutableQueue), LOSES],
  "moments": [() => values(({ n }) => moment.utc(0).add(n, "days"), (at) => at, (text) => moment.utc(text)), PASSES],
  "moments that lose their offset": [
    () => values(({ n }) => moment(n).utcOffset(60), (at) => at, (text) => moment.utc(text)),
    LOSES,
  ],
  "moments of the present": [() => values(() => moment(), Number, (ms) => moment(ms)), /^fails.*reads the clock/],
  "Immer": [
    () => ({ initial: {}, apply: (state, c) => [produce(state, (draft: any) => void (draft[c.key] = c)), state] }),
    PASSES,
  ],
  "dates in cbor2": [() => storing(({ n }) => new Date(1_000 * n), CBOR), PASSES],
  "dates in rfdc": [() => cloning(({ n }) => new Date(1_000 * n)), PASSES],
  "rfdc and a deadline by new Date()": [
    () => cloning(({ n }) => new Date(n > 90 && +new Date() > YEAR_2090 ? 0 : 1_000)),
    /^fails.*reads the clock with new Date\(\)/,
  ],
  "a mutable class with equals": [
    () => inPlace(new Offset([]), queue, jsonOf(undefined, (jobs) => new Offset(jobs))),
    PASSES,
  ],
  "a lost field that toJSON omits": [() => byId(Shown, (balance) => ({ balance })), LOSES],
  "a lost field that equals ignores": [() => byId(Entity, (balance) => ({ balance })), LOSES],
  "a lost internal field that a getter shows": [() => byId(Account, (_balance) => ({ _balance })), LOSES],
  "a lost internal field that nothing shows": [() => byId(Shown, (_cache) => ({ _cache })), /^warns.*Shown\._cache/],
  "a lost internal field that a method returns": [() => byId(Account, (_debt) => ({ _debt })), LOSES],
  "a lazy cache": [() => byId(Account, (_, key) => ({ text: `account ${key}` })), PASSES],
  "a stale cache": [() => byId(Account, () => ({ text: "stale" })), LOSES],
  "a random internal field": [() => byId(Entity, () => ({ _token: Math.random() })), /^fails.*Math\.random/],
  "a decode that drops expired values": [
    () => values(() => YEAR_2090, Number, (at) => at > Date.now() ? at : undefined),
    /^fails.*stateCodec reads the clock with Date\.now/,
  ],
  "an encode that drops expired values": [
    () => values(() => YEAR_2090, (at) => at > +new Date() ? at : undefined, Number),
    /^fails.*stateCodec reads the clock with new Date/,
  ],
  "a codec that saves the remaining time": [
    () => values(() => YEAR_2090, (at) => at - Date.now(), (ms) => ms + Date.now()),
    /^fails.*stateCodec reads the clock/,
  ],
  "a lossy codec that also saves the time": [() => values(({ n }) => n, () => Date.now(), () => -1), LOSES],
  "a commandCodec that drops a used field": [
    () => ({ ...storing(({ n }) => n ?? 0), commandCodec: jsonOf(({ key, op }) => ({ key, op })) }),
    /^warns.*commandCodec changes a result.*state\.k\d is 0 with it/,
  ],
  "a commandCodec that drops a needed field": [
    () => ({ ...storing(({ n }) => n + 1), commandCodec: jsonOf(({ key, op }) => ({ key, op })) }),
    /^fails.*commandCodec also changes command\.n from \d+ to missing/,
  ],
  "a commandCodec that drops an unused field": [
    () => ({ ...storing(({ key }) => key), commandCodec: jsonOf(({ key, op }) => ({ key, op })) }),
    PASSES,
  ],
  "a timer that mixes new Date() and Date.now()": [
    () => storing(({ n }) => +new Date() <= Date.now() ? n : JSON.parse("")),
    PASSES,
  ],
  "closures behind a snapshot that never repeats": [
    () => {
      let saves = 0;
      const create = (n: number) => ({ id: 1, get: () => n });
      return values(({ n }) => create(n), ({ get }) => [get(), saves++], ([n]) => create(n));
    },
    /^warns.*private data of closures/,
  ],
  "a state that never changes": [() => inPlace({}, () => "OK"), /^warns.*No command changed the state/],
  "an async apply": [
    () => ({ initial: 0, apply: (): any => Promise.resolve([0, 0]) }),
    /^fails.*cause: apply is async/,
  ],
};
