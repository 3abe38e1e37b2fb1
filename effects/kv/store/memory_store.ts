// An in-memory RaftKV store, for tests, simulations and nodes that rebuild their state from a snapshot and the log.
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { type Clock, systemClock } from "../../base/clock/clock.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { BOOLEAN, implementing } from "../../base/options/types.ts";
import type { Durability, Restored, SystemRecord } from "../../machine/state_machine.ts";
import { OrderedMap } from "./ordered_map.ts";
import { type Pairs, STORED_FAMILIES, type StoredFamily } from "./pair.ts";
import { SnapshotDecoder, SnapshotEncoder } from "./snapshot_format.ts";
import { firstPairs, type KvStore, type PairStore, StoreFailure } from "./store.ts";

/** Options for {@linkcode memoryStore}. */
export interface MemoryStoreOptions {
  /**
   * Whether to model a store on disk, which has a `durability` and keeps synced state across `crash`. Default: false,
   * so a node rebuilds the store from its latest snapshot and its log.
   */
  readonly durable?: boolean;
  /** Used to yield to the event loop during snapshots and restores. Default: the system clock. */
  readonly clock?: Clock;
}

const OPTION_TABLE: OptionTable<MemoryStoreOptions> = {
  durable: BOOLEAN,
  clock: implementing("a Clock, such as new SimulatedClock()", "soon"),
};

/** An in-memory store that can simulate a crash. */
export interface MemoryStore extends KvStore {
  /**
   * Returns the store that would survive a crash: the state at the last `sync`. Do not use this instance afterwards.
   */
  crash(): MemoryStore;
}

/** Creates an empty in-memory store. */
export function memoryStore(options: MemoryStoreOptions = {}): MemoryStore {
  return new InMemoryStore(decodeOrThrow(options, OPTION_TABLE), emptyState());
}

/** An immutable copy of the store's contents. */
interface State {
  readonly families: Families;
  readonly records: ReadonlyMap<string, Bytes>;
  readonly index: number;
}

/** Bytes to copy before yielding to the event loop. */
const YIELD_BYTES = 64 << 10;

/** One ordered map per family. */
export type Families = { readonly [CF in StoredFamily]: OrderedMap<Bytes> };

/** The key-value operations alone, without batches or snapshots. It stores pairs by reference, without copying them. */
export class PairsInMemory implements PairStore {
  readonly keepsAttributes = true;
  readonly keepsCollections = true;
  protected families: Families;

  constructor(families: Families = emptyFamilies()) {
    this.families = families;
  }

  get(cf: StoredFamily, key: Bytes): Option<Bytes> {
    return O.fromNullable(this.families[cf].get(key));
  }

  lengthOf(cf: StoredFamily, key: Bytes): Option<number> {
    return O.fromNullable(this.families[cf].get(key)?.length);
  }

  scan(cf: StoredFamily, start: Bytes, limit: number): Pairs {
    return firstPairs(this.families[cf].from(start), limit);
  }

  count(cf: StoredFamily): number {
    return this.families[cf].size;
  }

  put(cf: StoredFamily, key: Bytes, value: Bytes): void {
    this.families[cf].set(key, value);
  }

  remove(cf: StoredFamily, key: Bytes): void {
    this.families[cf].delete(key);
  }

  clear(cf: StoredFamily): () => void {
    const before = this.families;
    this.families = { ...before, [cf]: new OrderedMap() };
    return () => this.families = { ...this.families, [cf]: before[cf] };
  }
}

function emptyFamilies(): Families {
  return {
    default: new OrderedMap(),
    lock: new OrderedMap(),
    write: new OrderedMap(),
    attributes: new OrderedMap(),
    due: new OrderedMap(),
    elements: new OrderedMap(),
    system: new OrderedMap(),
  };
}

class InMemoryStore extends PairsInMemory implements MemoryStore {
  readonly durability?: Durability;
  readonly #options: MemoryStoreOptions;
  readonly clock: Clock;
  #records: Map<string, Bytes>;
  #index: number;
  #synced: State;
  #isInBatch = false;

  constructor(options: MemoryStoreOptions, initial: State) {
    super(options.durable === true ? copyOf(initial.families) : initial.families);
    this.#options = options;
    this.clock = options.clock ?? systemClock;
    this.#records = new Map(initial.records);
    this.#index = initial.index;
    this.#synced = initial;
    if (options.durable === true) this.durability = this.#durabilityOf(initial);
  }

  override put(cf: StoredFamily, key: Bytes, value: Bytes): void {
    this.#isInBatch = true;
    setCopy(this.families[cf], key, value);
  }

  override remove(cf: StoredFamily, key: Bytes): void {
    this.#isInBatch = true;
    super.remove(cf, key);
  }

  override clear(cf: StoredFamily): () => void {
    this.#isInBatch = true;
    return super.clear(cf);
  }

  commit(index: number, records: readonly SystemRecord[]): void {
    this.#index = index;
    this.#isInBatch = false;
    for (const { key, value } of records) {
      if (value === null) this.#records.delete(key);
      else this.#records.set(key, value);
    }
  }

  snapshot(): AsyncIterable<Bytes> {
    return this.#chunksOf(this.#state().families);
  }

  async restore(chunks: AsyncIterable<Bytes>, at: Restored): Promise<void> {
    const families = emptyFamilies();
    const decoder = new SnapshotDecoder((family, key, value) => setCopy(families[STORED_FAMILIES[family]], key, value));
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += YIELD_BYTES) {
        decoder.push(chunk.subarray(at, at + YIELD_BYTES));
        await this.#yield();
      }
    }
    decoder.end();
    this.families = families;
    this.#records = new Map();
    this.commit(at.index, at.records);
    this.#synced = this.#state();
  }

  crash(): MemoryStore {
    return new InMemoryStore(this.#options, this.#options.durable === true ? this.#synced : emptyState());
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #durabilityOf(initial: State): Durability {
    return {
      index: initial.index,
      records: Array.from(initial.records, ([key, value]) => ({ key, value })),
      durable: () => this.#synced.index,
      sync: async () => {
        const state = this.#state();
        await this.#yield(); // Yield, so that a simulated crash can interrupt the sync.
        if (state.index > this.#synced.index) this.#synced = state;
        return this.#synced.index;
      },
    };
  }

  async *#chunksOf(families: Families): AsyncGenerator<Bytes, void> {
    const encoder = new SnapshotEncoder();
    let bytes = 0;
    for (let family = 0; family < STORED_FAMILIES.length; family++) {
      for (const { key, value } of families[STORED_FAMILIES[family]].from(NO_BYTES)) {
        encoder.add(family, key, value);
        bytes += key.length + value.length;
        if (bytes < YIELD_BYTES) continue;
        bytes = 0;
        yield* encoder.ready.splice(0);
        await this.#yield();
      }
    }
    encoder.end();
    yield* encoder.ready;
  }

  #state(): State {
    if (this.#isInBatch) throw new StoreFailure("Cannot sync or snapshot the store in the middle of a batch.");
    return { families: copyOf(this.families), records: new Map(this.#records), index: this.#index };
  }

  #yield(): Promise<void> {
    return new Promise((resolve) => this.clock.soon(resolve));
  }
}

/** Copies the key and value, so that the store does not retain the larger buffer they were decoded from. */
function setCopy(pairs: OrderedMap<Bytes>, key: Bytes, value: Bytes): void {
  const pair = new Uint8Array(key.length + value.length);
  pair.set(key);
  pair.set(value, key.length);
  pairs.set(pair.subarray(0, key.length), pair.subarray(key.length));
}

function emptyState(): State {
  return { families: emptyFamilies(), records: new Map(), index: 0 };
}

function copyOf(families: Families): Families {
  const copy = { ...families };
  for (const cf of STORED_FAMILIES) copy[cf] = families[cf].copy();
  return copy;
}
