// A copy-on-write B+tree with constant-time copies.
//
// A map mutates the nodes it owns and clones shared nodes before changing them. Full nodes are split and empty nodes
// are removed. Sparse nodes are not merged, because they cost little and stores rarely shrink permanently.
import type { Bytes } from "../../../core/entry.ts";
import { compareBytes } from "../../base/bytes.ts";

/** The maximum number of keys in a leaf, or children in a branch. */
const MAX_KEYS = 32;

/** Identifies the one map that may change a node. */
type Owner = Record<never, never>;

interface Leaf<V> {
  readonly owner: Owner;
  readonly keys: Bytes[];
  readonly values: V[];
  readonly children: null;
}

/** Keys under `children[i]` lie in `[keys[i], keys[i + 1])`. `keys[0]` is unused. */
interface Branch<V> {
  readonly owner: Owner;
  readonly keys: Bytes[];
  readonly values: null;
  readonly children: Node<V>[];
}

type Node<V> = Leaf<V> | Branch<V>;

/** The root of every empty map. No map owns it. */
const EMPTY: Leaf<never> = { owner: {}, keys: [], values: [], children: null };

export interface MapEntry<V> {
  readonly key: Bytes;
  readonly value: V;
}

/** A map sorted bytewise by key. It stores keys and values by reference. */
export class OrderedMap<V> {
  #root: Node<V> = EMPTY;
  #owner: Owner = {};
  #count = 0;

  get size(): number {
    return this.#count;
  }

  get(key: Bytes): V | undefined {
    let node = this.#root;
    while (node.children !== null) node = node.children[childOf(node.keys, key)];
    const at = lowerBound(node.keys, key);
    return isAt(node.keys, at, key) ? node.values[at] : undefined;
  }

  /** Sets the value of `key` and returns the previous value. */
  set(key: Bytes, value: V): V | undefined {
    this.#root = this.#own(this.#root);
    if (this.#root.keys.length >= MAX_KEYS) this.#root = this.#grow(this.#root);
    let node = this.#root;
    while (node.children !== null) node = this.#descend(node, key);
    const { keys, values } = node;
    const at = lowerBound(keys, key);
    if (isAt(keys, at, key)) {
      const before = values[at];
      keys[at] = key; // The old key may share a buffer with the old value and keep it alive.
      values[at] = value;
      return before;
    }
    insert(keys, at, key);
    insert(values, at, value);
    this.#count++;
    return undefined;
  }

  /** Removes `key`, and returns its value. */
  delete(key: Bytes): V | undefined {
    const before = this.get(key);
    if (before === undefined) return undefined;
    this.#root = this.#without(this.#root, key) ?? EMPTY;
    while (this.#root.children !== null && this.#root.children.length === 1) this.#root = this.#root.children[0];
    this.#count--;
    return before;
  }

  /** Returns an independent copy in constant time. */
  copy(): OrderedMap<V> {
    const copy = new OrderedMap<V>();
    copy.#root = this.#root;
    copy.#count = this.#count;
    this.#owner = {}; // Give up ownership: all existing nodes are now shared.
    return copy;
  }

  /** Iterates in key order from `start`. A write invalidates the iterator, unless it iterates over a copy. */
  from(start: Bytes): Generator<MapEntry<V>, void> {
    return walk(this.#root, start);
  }

  #descend(parent: Branch<V>, key: Bytes): Node<V> {
    let slot = childOf(parent.keys, key);
    let child = this.#own(parent.children[slot]);
    parent.children[slot] = child;
    if (child.keys.length >= MAX_KEYS) {
      this.#split(parent, slot, key);
      if (compareBytes(parent.keys[slot + 1], key) <= 0) slot++;
      child = parent.children[slot];
    }
    return child;
  }

  #grow(root: Node<V>): Branch<V> {
    const parent: Branch<V> = { owner: this.#owner, keys: [root.keys[0]], values: null, children: [root] };
    return parent;
  }

  #own(node: Node<V>): Node<V> {
    const owner = this.#owner;
    if (node.owner === owner) return node;
    if (node.children === null) return { owner, keys: node.keys.slice(), values: node.values.slice(), children: null };
    return { owner, keys: node.keys.slice(), values: null, children: node.children.slice() };
  }

  /** Splits the full child at `slot`, which this map must own, into two siblings. */
  #split(parent: Branch<V>, slot: number, key: Bytes): void {
    const node = parent.children[slot];
    const owner = this.#owner;
    // Split unevenly for ascending inserts, which would otherwise leave every node half empty.
    const isLast = slot === parent.children.length - 1 && compareBytes(node.keys[MAX_KEYS - 1], key) < 0;
    const at = isLast ? MAX_KEYS - 1 : MAX_KEYS >> 1;
    const keys = node.keys.splice(at);
    const upper: Node<V> = node.children === null
      ? { owner, keys, values: node.values.splice(at), children: null }
      : { owner, keys, values: null, children: node.children.splice(at) };
    insert(parent.keys, slot + 1, keys[0]);
    insert(parent.children, slot + 1, upper);
  }

  /** Removes `key`, which must exist, from the subtree. Returns null if the subtree becomes empty. */
  #without(node: Node<V>, key: Bytes): Node<V> | null {
    const owned = this.#own(node);
    if (owned.children === null) {
      const at = lowerBound(owned.keys, key);
      owned.keys.splice(at, 1);
      owned.values.splice(at, 1);
    } else {
      const slot = childOf(owned.keys, key);
      const child = this.#without(owned.children[slot], key);
      if (child !== null) {
        owned.children[slot] = child;
      } else {
        owned.keys.splice(slot, 1);
        owned.children.splice(slot, 1);
      }
    }
    return owned.keys.length === 0 ? null : owned;
  }
}

function* walk<V>(node: Node<V>, start: Bytes): Generator<MapEntry<V>, void> {
  if (node.children === null) {
    for (let i = lowerBound(node.keys, start); i < node.keys.length; i++) {
      yield { key: node.keys[i], value: node.values[i] };
    }
  } else {
    for (let i = childOf(node.keys, start); i < node.children.length; i++) yield* walk(node.children[i], start);
  }
}

/** The first position whose key is not less than `key`. */
function lowerBound(keys: readonly Bytes[], key: Bytes): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareBytes(keys[middle], key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The index of the child whose range contains `key`. */
function childOf(keys: readonly Bytes[], key: Bytes): number {
  let low = 1;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareBytes(keys[middle], key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

function isAt(keys: readonly Bytes[], at: number, key: Bytes): boolean {
  return at < keys.length && compareBytes(keys[at], key) === 0;
}

function insert<A>(list: A[], at: number, item: A): void {
  list.push(item);
  for (let i = list.length - 1; i > at; i--) list[i] = list[i - 1];
  list[at] = item;
}
