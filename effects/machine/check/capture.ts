// Copies a machine's state or reply into a form that `difference.ts` can compare later. A copy is needed because a
// machine may update its state in place.
//
// A primitive is captured as itself, and every object becomes a `Composite` (`composite.ts`). Nothing here recurses, so long
// chains and cycles are safe.
import { isInstance } from "../../base/realm.ts";
import {
  type Captured,
  classNameOf,
  comparable,
  Composite,
  fill,
  haveSameKeys,
  isOfUserClass,
  isReference,
  isSameValue,
  NONE,
} from "./composite.ts";

export interface Capture {
  readonly root: Captured;
  /** About the number of values in it, as a measure of the work that it costs. */
  readonly size: number;
  /** Whether it has a function or an instance of a user's class, whose private data is not captured. */
  readonly mayHideData: boolean;
  /** The name of a user's class in it. */
  readonly userClass: string | undefined;
  readonly functions: readonly object[];
}

/** Comparing or copying this many bytes costs about as much as one value. */
export const BYTES_PER_VALUE = 32;

export function capture(value: unknown): Capture {
  if (isReference(value)) return new Capturer().capture(value);
  return { root: comparable(value), size: sizeOf(value), mayHideData: false, userClass: undefined, functions: NONE };
}

/** Captures one object, and all that it refers to. */
class Capturer {
  readonly #composites = new Map<object, Composite>();
  #size = 0;

  capture(value: object): Capture {
    const root = this.#visit(value);
    const keyLists = new Map<unknown, readonly unknown[]>();
    const functions: object[] = [];
    let userClass: string | undefined;
    // The loop also reaches the objects that `#visit` adds to the map meanwhile.
    for (const [object, composite] of this.#composites) {
      fill(composite, object, this.#visit);
      composite.keys = sharedKeys(keyLists, composite.keys);
      if (typeof object === "function") functions.push(object);
      else if (isOfUserClass(composite)) userClass ??= composite.kind;
    }
    const mayHideData = functions.length > 0 || userClass !== undefined;
    return { root, size: this.#size, mayHideData, userClass, functions };
  }

  /** A new object gets an empty `Composite`, which `capture` fills later. */
  readonly #visit = (value: unknown): Captured => {
    this.#size += sizeOf(value);
    if (!isReference(value)) return comparable(value);
    const known = this.#composites.get(value);
    if (known !== undefined) {
      known.isShared = true;
      return known;
    }
    const composite = new Composite(classNameOf(value), value);
    this.#composites.set(value, composite);
    return composite;
  };
}

/** The records of a table have the same keys, and one list for all of them saves a third of the memory. */
function sharedKeys(byFirstKey: Map<unknown, readonly unknown[]>, keys: readonly unknown[]): readonly unknown[] {
  const known = byFirstKey.get(keys[0]);
  if (known !== undefined && haveSameKeys(known, keys)) return known;
  byFirstKey.set(keys[0], keys);
  return keys;
}

/**
 * Whether `value` is certain to capture as `expected`, with the same order of keys. It keeps no copy of `value`, which
 * makes the usual comparison, that of equal states, several times cheaper.
 */
export function matches(expected: Captured, value: unknown): boolean {
  if (isSameValue(expected, value)) return true;
  // Two stacks of equal height hold the pairs that remain to be compared.
  const capturedValues = [expected];
  const liveValues = [value];
  /** The live object that each shared composite has been compared with. */
  const partners = new Map<Composite, object>();
  while (capturedValues.length > 0) {
    const captured = capturedValues.pop();
    const live = liveValues.pop();
    if (!(captured instanceof Composite) || !isReference(live)) return false;

    const partner = captured.isShared ? partners.get(captured) : undefined;
    if (partner === live) continue;
    if (partner !== undefined) return false; // Following both partners could take exponential time.
    if (captured.isShared) partners.set(captured, live);

    const shallow = shallowComposite(live);
    if (!hasSameLayout(shallow, captured)) return false;
    for (let i = 0; i < shallow.values.length; i++) {
      if (isSameValue(captured.values[i], shallow.values[i])) continue;
      capturedValues.push(captured.values[i]);
      liveValues.push(shallow.values[i]);
    }
  }
  return true;
}

/** A composite whose values are the live ones. */
function shallowComposite(object: object): Composite {
  const composite = new Composite(classNameOf(object), object);
  fill(composite, object, (child) => child);
  return composite;
}

/** Objects inside a `Set`, or as the keys of a `Map`, must be paired by content, which is left to `findDifference`. */
function hasSameLayout(a: Composite, b: Composite): boolean {
  if (a.kind !== b.kind || a.text !== b.text || a.values.length !== b.values.length) return false;
  return a.members.length === 0 && b.members.length === 0 && haveSameKeys(a.keys, b.keys);
}

function sizeOf(value: unknown): number {
  if (typeof value === "string") return 1 + value.length / BYTES_PER_VALUE;
  if (!isReference(value)) return 1;
  const isBinary = ArrayBuffer.isView(value) || isInstance(value, ArrayBuffer);
  return 4 + (isBinary ? value.byteLength / BYTES_PER_VALUE : 0);
}
