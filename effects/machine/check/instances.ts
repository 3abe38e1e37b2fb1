// Decides what to compare of two instances whose fields differ. Equal collections or dates of a library often differ in
// their layout and their caches. But `equals` may look only at an id, and `toJSON` may omit the very field that a snapshot
// loses. So a class can only cause certain fields to be ignored, and everything else that it shows must still agree.
import { type Captured, Composite } from "./capture.ts";
import { classOf, type ClassTraits, INTERNAL_PREFIX, withoutConsole } from "./classes.ts";
import { type Difference, findDifference, type Lens, type Part } from "./difference.ts";
import { rebuildBoth, type Rebuilt } from "./rebuild.ts";

export interface Tolerance {
  /** Whether a snapshot has built one of the values. Otherwise both have had the same calls, so little may differ. */
  readonly isRestored: boolean;
  /** Gets each ignored internal field, such as `Cart._total`, because it may be data rather than a cache. */
  readonly onIgnoredField: (field: string) => void;
}

/** An iterator may never end. */
const MAX_ITEMS = 2 ** 20;

/** Like `findDifference`, but ignores the differences that a class shows to be irrelevant. */
export function findRealDifference(expected: Captured, actual: Captured, tolerance: Tolerance): Difference | null {
  if (findDifference(expected, actual) === null) return null;
  return withoutConsole(() => findDifference(expected, actual, lensOf(rebuildBoth(expected, actual), tolerance)));
}

function lensOf(rebuilt: ReadonlyMap<Composite, Rebuilt>, tolerance: Tolerance): Lens {
  return {
    partsOf(expected, actual) {
      const [one, other] = [rebuilt.get(expected), rebuilt.get(actual)];
      const isOneClass = Object.getPrototypeOf(expected.source) === Object.getPrototypeOf(actual.source);
      if (!one || !other || one.object === other.object || !isOneClass || !describesItself(expected)) return null;
      return orNull(() => partsToCompare(differingFields(expected, actual), one, other, expected.kind, tolerance));
    },
    summaryOf(value) {
      const instance = rebuilt.get(value);
      if (instance === undefined || !describesItself(value)) return value;
      const hasItems = classOf(value.source).items !== undefined;
      return orNull(() => hasItems ? itemsOf(instance, isSetLike(instance.object)) : resultOf(instance, "toJSON"));
    },
  };
}

function describesItself({ access, source }: Composite): boolean {
  const { conversions, equalsMethod, items } = classOf(source);
  return access === "field" && (equalsMethod !== undefined || items !== undefined || conversions.includes("toJSON"));
}

/** The fields that must be compared, and the values that replace the ignored ones. */
function partsToCompare(
  fields: readonly Part[],
  one: Rebuilt,
  other: Rebuilt,
  className: string,
  { isRestored, onIgnoredField }: Tolerance,
): readonly Part[] {
  if (fields.length === 0) return [];
  const withoutCaches = (some: readonly Part[]): Part[] => some.filter((field) => !isLazyCache(field, one, other));
  const traits = classOf(one.object);
  const { equalsMethod, items } = traits;
  const hasJson = traits.conversions.includes("toJSON");
  const accepted = equalsMethod === undefined ? null : fieldsAcceptedBy(equalsMethod, one.object, other.object);
  // The `equals` of a collection may compare its plain items by identity, so its refusal proves nothing.
  const isValueCollection = equalsMethod !== undefined && items !== undefined;
  if (equalsMethod !== undefined && accepted === null && !isValueCollection) return withoutCaches(fields);
  const isCertain = items !== undefined || (accepted !== null && hasJson);
  if (!isCertain && !isRestored) return withoutCaches(fields);

  const isInternal = ({ key }: Part): boolean => INTERNAL_PREFIX.test(String(key));
  const ignored = fields.filter((field) =>
    accepted?.has(field.key) || (isInternal(field) && (isRestored || isValueCollection || isOneObject(field)))
  );
  if (ignored.length === 0) return withoutCaches(fields);
  const parts = withoutCaches(fields.filter((field) => !ignored.includes(field)));
  if (items !== undefined) {
    const ignoresOrder = isSetLike(one.object) && (accepted !== null || equalsInAnyOrder(one.object));
    const [expected, actual] = [one, other].map((instance) => itemsOf(instance, ignoresOrder));
    parts.push({ access: "items", key: null, expected, actual });
  }
  if (!isValueCollection) {
    const names = ignored.map(({ key }) => String(key));
    const unread = ignored.filter((field) => !accepted?.has(field.key) && !isOneObject(field));
    const members = new Set([
      ...traits.conversions,
      ...isCertain ? accessorsOf(traits, names) : traits.accessors,
      ...unread.flatMap(({ key }) => traits.membersReturning(String(key))),
    ]);
    parts.push(...[...members].flatMap((name) => resultsOf(name, one, other)));
  }
  for (const { key } of withoutCaches(ignored.filter(isInternal))) onIgnoredField(`${className}.${key}`);
  return parts;
}

function differingFields(expected: Composite, actual: Composite): readonly Part[] {
  const [ours, theirs] = [expected, actual].map(({ keys, values }) => new Map(keys.map((key, i) => [key, values[i]])));
  return [...new Set([...expected.keys, ...actual.keys])]
    .map((key): Part => ({ access: "field", key, expected: ours.get(key), actual: theirs.get(key) }))
    .filter((field) => findDifference(field.expected, field.actual) !== null);
}

/** Whether one instance lacks the field's value, but computes it when its accessors are read. */
function isLazyCache({ actual, expected, key }: Part, one: Rebuilt, other: Rebuilt): boolean {
  const isEmpty = (value: unknown): boolean => value === null || value === undefined;
  if (isEmpty(expected) === isEmpty(actual)) return false;
  const { captureResult, object } = isEmpty(expected) ? one : other;
  const { accessors, membersReturning } = classOf(object);
  for (const name of [...membersReturning(String(key)), ...accessors]) {
    orNull(() => memberOf(object, name));
    const computed: unknown = Reflect.get(object, String(key));
    if (!isEmpty(computed)) return findDifference(expected ?? actual, captureResult(computed)) === null;
  }
  return false;
}

/** Such an object belongs to the library, as a locale with its caches does. */
function isOneObject({ actual, expected }: Part): boolean {
  return expected instanceof Composite && actual instanceof Composite && expected.source === actual.source;
}

/** The fields that the method `equalsMethod` reads, or null unless it finds the instances equal. */
function fieldsAcceptedBy(equalsMethod: string, one: object, other: object): ReadonlySet<unknown> | null {
  const read = new Set<unknown>();
  const observed = new Proxy(one, {
    get(target, key, receiver) {
      read.add(key);
      return Reflect.get(target, key, receiver);
    },
  });
  return orNull(() => memberOf(observed, equalsMethod, other)) === true ? read : null;
}

/** The accessors that expose one of `fields`, as `total` and `getTotal` do for `_total`. */
function accessorsOf({ accessors }: ClassTraits, fields: readonly string[]): readonly string[] {
  const stems = fields.map((field) => field.replace(INTERNAL_PREFIX, "").toLowerCase());
  return accessors.filter((name) => stems.includes(name.replace(/^(get|is|has)(?=[A-Z])/, "").toLowerCase()));
}

/** An accessor that throws, or whose result changes by itself, such as an age, is left out. */
function resultsOf(name: string, one: Rebuilt, other: Rebuilt): readonly Part[] {
  const results = (): readonly Captured[] => [one, other, one].map((instance) => resultOf(instance, name));
  const [expected, actual, again] = name === "toJSON" ? results() : orNull(results) ?? [];
  return findDifference(expected, again) === null ? [{ access: "field", key: name, expected, actual }] : [];
}

function resultOf({ captureResult, object }: Rebuilt, name: string): Captured {
  return captureResult(memberOf(object, name));
}

function itemsOf({ captureResult, object }: Rebuilt, ignoresOrder: boolean): Captured {
  const items = listItems(object);
  if (!ignoresOrder) return captureResult(items);
  const isEntry = (item: unknown): item is [unknown, unknown] => Array.isArray(item) && item.length === 2;
  return captureResult("set" in object && items.every(isEntry) ? new Map(items) : new Set(items));
}

function listItems(collection: object): readonly unknown[] {
  const { items: method = Symbol.iterator } = classOf(collection);
  const items: unknown[] = [];
  const listed = Object(memberOf(collection, method));
  for (const item of method === Symbol.iterator ? { [Symbol.iterator]: () => listed } : listed) {
    if (items.push(item) > MAX_ITEMS) throw new RangeError("The collection has too many items.");
  }
  return items;
}

function isSetLike(collection: object): boolean {
  return "has" in collection && !("indexOf" in collection);
}

/** Asks the class whether order matters to it, by building two collections from the very same items. */
function equalsInAnyOrder(collection: object): boolean {
  const { equalsMethod } = classOf(collection);
  const items = listItems(collection);
  return equalsMethod !== undefined && orNull(() => {
        const [one, other] = [items, items.toReversed()].map((list) =>
          Reflect.construct(collection.constructor, [list])
        );
        return listItems(one).length === items.length && memberOf(one, equalsMethod, other);
      }) === true;
}

/** Reads a getter or calls a method of the class. A function in a field could be bound to the machine's own object. */
function memberOf(object: object, key: string | symbol, ...args: readonly unknown[]): unknown {
  const member: unknown = Reflect.get(Object.getPrototypeOf(object), key, object);
  return typeof member === "function" ? member.apply(object, args) : member;
}

/** A rebuilt instance lacks its `#private` fields, so its methods may throw. No field is then ignored. */
function orNull<A>(work: () => A): A | null {
  try {
    return work();
  } catch {
    return null;
  }
}
