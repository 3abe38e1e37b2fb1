// Applies the patches of `json_patch.ts`.
//
// States are deeply frozen, so applying a patch copies each object that it changes. The copies are *drafts* until they
// are frozen, and a later patch changes a draft in place. A series of patches therefore copies each object only once.
import {
  ARRAY,
  BARE,
  type Build,
  childOf,
  type Container,
  EDIT,
  hasNoPrototype,
  isContainer,
  MOVED,
  type Patch,
  REPEATED,
  SAME,
} from "./json_patch.ts";
import { editDraftObject, editObject, mapObject } from "./edit_object.ts";
import { editArray, fillArray, layoutOf } from "./edit_array.ts";

/** Applies patches, and freezes the results. */
export class Patcher {
  /** Records each object and array that is frozen here. */
  readonly #frozen: WeakSet<object>;
  /** The objects and arrays that are not frozen yet. Each has at most one parent, which is a draft too. */
  readonly #drafts = new Set<object>();

  constructor(frozen: WeakSet<object>) {
    this.#frozen = frozen;
  }

  /** Returns the draft that `patch` builds from `old`, which is changed in place if it is a draft too. */
  applyToDraft(old: unknown, patch: Patch): unknown {
    const sources: Sources = { moved: new Map(), completed: [] };
    // The paths refer to the old state, so they are followed before anything changes.
    forEachMove(patch, (move) => {
      const source = move.slice(1).reduce<unknown>((parent, key) => childOf(parent, key as string), old);
      sources.moved.set(move, this.#share(source));
    });
    const build: Build = (part, counterpart) => this.#build(part, counterpart, sources, build);
    return build(patch, old);
  }

  /** `build` applies the nested patches. `isBare` asks for an object without a prototype. */
  #build(patch: Patch, counterpart: unknown, sources: Sources, build: Build, isBare = false): unknown {
    if (!isContainer(patch)) return patch;
    if (!Array.isArray(patch)) {
      const object = mapObject(patch, (item, key) => build(item as Patch, childOf(counterpart, key)));
      return this.#complete(object, sources, isBare);
    }
    switch (patch[0]) {
      case SAME:
        return counterpart;
      case EDIT: {
        const old = counterpart as Container;
        const isInPlace = this.#drafts.has(old) && hasNoPrototype(old) === isBare;
        const object = isInPlace ? editDraftObject(old, patch, build) : editObject(old, patch, build);
        return this.#complete(object, sources, isBare);
      }
      case BARE:
        return this.#build(patch[1], counterpart, sources, build, true);
      case ARRAY:
        return this.#complete(this.#buildArray(Array.isArray(counterpart) ? counterpart : [], patch, build), sources);
      case MOVED:
        return sources.moved.get(patch);
      case REPEATED:
        return this.#share(sources.completed[patch[1] as number]);
      default:
        throw new Error(`unknown patch operation ${patch[0]}, possibly written by a newer release`);
    }
  }

  #complete(container: object, { completed }: Sources, isBare = false): object {
    this.#drafts.add(isBare ? Object.setPrototypeOf(container, null) : container);
    completed.push(container);
    return container;
  }

  #buildArray(old: unknown[], patch: readonly Patch[], build: Build): unknown[] {
    if (!this.#drafts.has(old)) return editArray(old, patch, build);
    const layout = layoutOf(patch);
    if (layout === "reordered") {
      for (const item of old) this.#share(item); // The patch may use an element twice.
    }
    return fillArray(old, layout === "kept" ? old : old.slice(), patch, build);
  }

  freezeDrafts(): void {
    if (this.#drafts.size === 0) return;
    for (const draft of this.#drafts) this.#frozen.add(Object.freeze(draft));
    this.#drafts.clear();
  }

  /** Deeply freezes a value that may get a second parent, through which a change in place would show. */
  #share(value: unknown): unknown {
    if (!isContainer(value) || !this.#drafts.delete(value)) return value;
    for (const child of Object.values(value)) this.#share(child);
    this.#frozen.add(Object.freeze(value));
    return value;
  }
}

/** The values that the operations of one patch can refer to. */
interface Sources {
  /** The old value for each `MOVED` operation. */
  readonly moved: Map<Patch, unknown>;
  /** The objects and arrays that the patch has completed, which `REPEATED` refers to by position. */
  readonly completed: object[];
}

/** The only arrays in a patch that are not operations are lists of keys, and those hold no numbers. */
function forEachMove(patch: Patch, visit: (move: Patch[]) => void): void {
  if (!isContainer(patch)) return;
  if (Array.isArray(patch) && patch[0] === MOVED) return visit(patch);
  for (const part of Array.isArray(patch) ? patch : Object.values(patch)) forEachMove(part, visit);
}
