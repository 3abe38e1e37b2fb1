// Machines on real libraries and on classes, with the verdict that each must get.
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
const EXCUSES = /^warns.*differences in \w+\.\w+.*, which no snapshot shows/;
const REORDERS = /^warns.*could not compare .*the order within a snapshot/;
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
}

class Shown {
  constructor(public id: string, more: object = {}) {
    Object.assign(this, more);
  }
  toJSON() {
    return this.id;
  }
}

class Receipt {
  readonly #cents: number;
  readonly currency = "EUR";
  constructor(cents: number) {
    this.#cents = cents;
  }
  get cents() {
    return this.#cents;
  }
}

class Cart {
  _prices: number[] = [];
  _discount = 0;
  *[Symbol.iterator]() {
    yield* this._prices;
  }
  total() {
    return this._prices.reduce((sum, price) => sum + price, 0) - this._discount;
  }
  toJSON() {
    return { _prices: this._prices };
  }
}

function cart(replyOf: (one: Cart) => unknown): Machine {
  const update = (
    one: Cart,
    { n, op }: Command,
  ) => (op === "put" ? one._prices.push(n) : one._discount = n, replyOf(one));
  return inPlace(new Cart(), update, jsonOf(undefined, (json) => Object.assign(new Cart(), json)));
}

class Purse {
  #credit: number;
  #debit: number;
  constructor(credit: number, debit: number) {
    [this.#credit, this.#debit] = [credit, debit];
  }
  book({ n, op }: Command) {
    if (op === "put") this.#credit += n;
    else this.#debit += n;
  }
  toJSON() {
    return { credit: this.#credit, debit: this.#debit };
  }
}

function purse(from: (json: any) => Purse, to?: (one: Purse) => unknown): Machine {
  return inPlace(new Purse(0, 0), (one, command) => one.book(command), jsonOf(to, from));
}

/** Its snapshots keep only the ids. */
function byId(Class: typeof Shown, more: (n: number, key: string) => object): Machine {
  return values(({ key, n }) => new Class(key, more(n, key)), ({ id }) => id, (id) => new Class(id));
}

const YEAR_2090 = Date.UTC(2090, 0);

export const VERDICTS: Readonly<Record<string, readonly [create: () => Machine, verdict: RegExp]>> = {
  "an Immutable.List of plain objects": [() => collection(Immutable.List, queue), EXCUSES],
  "an Immutable.Map": [() => collection(Immutable.Map, table), EXCUSES],
  "an Immutable.OrderedMap": [() => collection(Immutable.OrderedMap, table), EXCUSES],
  "an Immutable.Set of records": [
    () =>
      collection(
        (rows) => Immutable.Set(rows.map((row) => Row(row))),
        (set, c) => c.op === "drop" ? set.filter(({ key }: Command) => key !== c.key) : set.add(Row(c)),
      ),
    EXCUSES,
  ],
  "an Immutable.Set of plain objects that is restored in reverse": [
    () => collection((rows) => Immutable.Set(rows.reverse()), (set, { n }) => set.add({ n })),
    REORDERS,
  ],
  "an Immutable.Map that is restored in reverse": [
    () => collection((rows) => Immutable.Map(rows.reverse()), table),
    REORDERS,
  ],
  "an Immutable.OrderedSet that is restored in reverse": [
    () => collection((rows) => Immutable.OrderedSet(rows.reverse()), (set, { n }) => set.add({ n })),
    REORDERS,
  ],
  "an Immutable.List that is restored in reverse": [
    () => collection((jobs) => Immutable.List(jobs).reverse(), queue),
    LOSES,
  ],
  "an Immutable.OrderedMap that is restored in reverse": [
    () => collection((rows) => Immutable.OrderedMap(rows.reverse()), table),
    REORDERS,
  ],
  "an Immutable.List whose dates become strings": [
    () => collection(Immutable.List, (list, { n }) => list.push(new Date(n))),
    EXCUSES,
  ],
  "an Immutable.Map of random numbers": [
    () => collection(Immutable.Map, (map, { key }) => map.set(key, Math.random())),
    /^fails.*snapshot\[0\].*Math\.random/,
  ],
  "a denque": [() => collection((jobs) => new Denque(jobs), mutableQueue), EXCUSES],
  "a denque that loses an item": [() => collection((jobs) => new Denque(jobs.slice(0, 3)), mutableQueue), LOSES],
  "moments": [() => values(({ n }) => moment.utc(0).add(n, "days"), (at) => at, (text) => moment.utc(text)), EXCUSES],
  "moments that lose their offset": [
    () => values(({ n }) => moment(n).utcOffset(60), (at) => at, (text) => moment.utc(text)),
    /^warns.*Moment\._/,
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
  "a mutable class whose layout depends on its history": [
    () => inPlace(new Offset([]), queue, jsonOf(undefined, (jobs) => new Offset(jobs))),
    EXCUSES,
  ],
  "a lost field that toJSON omits": [() => byId(Shown, (balance) => ({ balance })), /^warns.*Shown\.balance/],
  "a lost internal field that nothing shows": [() => byId(Shown, (_cache) => ({ _cache })), /^warns.*Shown\._cache/],
  "a lost internal field of an iterable": [() => cart(() => null), /^warns.*Cart\._discount/],
  "a lost internal field of an iterable that a later reply shows": [() => cart((one) => one.total()), LOSES],
  "a reply with a public and a private field": [
    () => inPlace({ n: 0 }, (state, { n }) => (state.n++, new Receipt(n))),
    /^warns.*private data of Receipt in replies/,
  ],
  "a reply with the time in a public field": [() => inPlace({}, () => new Shown(`${Date.now()}`)), /^fails.*the clock/],
  "a decode that swaps two private fields": [() => purse(({ credit, debit }) => new Purse(debit, credit)), LOSES],
  "a decode that keeps two private fields": [() => purse(({ credit, debit }) => new Purse(credit, debit)), PASSES],
  "a decode that swaps two private fields of a tuple": [
    () => purse(([credit, debit]) => new Purse(debit, credit), (one) => Object.values(one.toJSON())),
    LOSES,
  ],
  "a random internal field": [
    () => byId(Shown, () => ({ _token: Math.random() })),
    /^fails.*reply\._token.*Math\.random/,
  ],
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
    () => ({ ...storing(({ n }) => n.toFixed()), commandCodec: jsonOf(({ key, op }) => ({ key, op })) }),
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
