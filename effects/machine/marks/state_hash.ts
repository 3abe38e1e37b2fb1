// Hashes a whole state, for the marks of `core/marks/`.
//
// It ignores what healthy replicas may differ in, because one of them has restored a snapshot: the order of an object's
// keys, members that are undefined, the sign of zero, null prototypes, and which objects are shared. The order of a `Map`
// and a `Set` counts.
//
// Hashes are stored, and compared across releases. Never change a result: add a kind of mark.
import { finish } from "../../base/steps.ts";
import { ObjectMap } from "../values/object_map.ts";
import { mix } from "./hash_words.ts";
import { MIN_REMEMBERED_WORK, type OnForeign, PartialHash, RecordHasher, TAG, WORK_PER_STEP } from "./object_hash.ts";

/** In a state with a cycle, the hash of an object covers what is within this many steps of it. */
const GRAPH_ROUNDS = 4;

/** Returns null if a getter throws. The state must not change between the steps. */
export function* hashInSteps(state: unknown, onForeign?: OnForeign): Generator<void, string | null> {
  const root = [state];
  try {
    const hash = (yield* hashTree(root, onForeign)) ?? (yield* hashGraph(root, onForeign));
    return (hash >>> 0).toString(16);
  } catch {
    return null;
  }
}

export function hashValue(state: unknown): string | null {
  return finish(hashInSteps(state));
}

/** Returns null if the state has a cycle. */
function* hashTree(root: object, onForeign: OnForeign | undefined): Generator<void, number | null> {
  const walk = new TreeWalk(root, onForeign);
  while (!walk.advance()) yield;
  return walk.hash;
}

/** Hashes each object after its members. It keeps its own stack, so that it can pause, and a deep state needs no recursion. */
class TreeWalk {
  /** The hash of the root, once the walk has ended without finding a cycle. */
  hash: number | null = null;
  readonly #onForeign: OnForeign | undefined;
  /** With these hashes, an object that is shared takes time only once. */
  readonly #remembered = new ObjectMap<number>();
  readonly #records = new RecordHasher(this.#remembered);
  /** The objects from the root to the current one. It is empty once the walk has ended. */
  #path: PartialHash[];
  /** The work since the last pause. */
  #work = 0;

  constructor(root: object, onForeign: OnForeign | undefined) {
    this.#onForeign = onForeign;
    this.#path = [new PartialHash(root, onForeign)];
  }

  /** Does the work of one step. Returns whether the walk has ended. */
  advance(): boolean {
    this.#work = 0;
    while (this.#path.length > 0 && this.#work < WORK_PER_STEP) {
      const current = this.#path[this.#path.length - 1];
      const workBefore = current.work;
      const member = current.nextObject();
      this.#work += current.work - workBefore;
      if (member !== null) this.#visit(current, member);
      else if (current.isDone) this.#leave(current);
    }
    return this.#path.length === 0;
  }

  #visit(parent: PartialHash, member: object): void {
    const known = this.#remembered.get(member);
    if (known !== undefined) return parent.add(known);

    if (parent.isTable) {
      const hash = this.#records.hash(member);
      this.#work += this.#records.work;
      if (hash !== null) return parent.add(hash);
    }
    // A walk that enters a cycle repeats it, so it soon meets the object that it had at half the depth.
    const hasCycle = this.#path[this.#path.length >> 1]?.object === member;
    if (hasCycle) this.#path = [];
    else this.#path.push(new PartialHash(member, this.#onForeign));
  }

  #leave({ object, result, work }: PartialHash): void {
    this.#path.pop();
    const parent = this.#path.at(-1);
    if (parent === undefined) {
      this.hash = result;
      return;
    }
    parent.add(result);
    if (work >= MIN_REMEMBERED_WORK) this.#remembered.add(object, result);
    else parent.work += work;
  }
}

/** Each round hashes every object with the last hashes of its members. Equal hashes count once, so sharing has no effect. */
function* hashGraph(root: object, onForeign: OnForeign | undefined): Generator<void, number> {
  const graph = new GraphWalk(root, onForeign);
  let hashes: readonly number[] = [];
  for (let round = 0; round < GRAPH_ROUNDS; round++) hashes = yield* graph.hashAll(hashes);
  const distinct = Int32Array.from(hashes).sort().filter((hash, i, all) => hash !== all[i - 1]);
  return distinct.reduce(mix, mix(TAG.graph, hashes[0]));
}

class GraphWalk {
  readonly #onForeign: OnForeign | undefined;
  /** The first round finds the objects, and numbers them by their position in this list. */
  readonly #objects: object[];
  readonly #positions = new ObjectMap<number>();

  constructor(root: object, onForeign: OnForeign | undefined) {
    this.#objects = [root];
    this.#onForeign = onForeign;
  }

  /** Returns the hash of each object. `previous` has those of the last round, and in the first round every member counts as 0. */
  *hashAll(previous: readonly number[]): Generator<void, readonly number[]> {
    const hashes: number[] = [];
    let work = 0;
    for (const object of this.#objects) {
      const partial = new PartialHash(object, this.#onForeign);
      do {
        const workBefore = partial.work;
        const member = partial.nextObject();
        if (member !== null) partial.add(previous[this.#positionOf(member)] ?? 0);
        work += partial.work - workBefore;
        if (work < WORK_PER_STEP) continue;
        work = 0;
        yield;
      } while (!partial.isDone);
      hashes.push(partial.result);
    }
    return hashes;
  }

  #positionOf(object: object): number {
    const known = this.#positions.get(object);
    if (known !== undefined) return known;
    const position = this.#objects.length;
    this.#objects.push(object);
    this.#positions.add(object, position);
    return position;
  }
}
