// Which fields of a given value a codec knows. An io-ts type knows those that it declares, or reads if it is handwritten.
// Any other codec knows those that it keeps.
import type * as t from "io-ts";
import { isInstance } from "../../base/realm.ts";

/** Returns what is known below the member `key` of a value, or null if that member is unknown. */
export type KnownFields = (key: string) => KnownFields | null;

/** What a type such as `t.unknown` knows, because it declares that any content is valid. */
export const ALL_FIELDS: KnownFields = () => ALL_FIELDS;

/** The members of a value by key. Those of a `Map` or a `Set` go by their position. */
export function membersOf(value: unknown): ReadonlyMap<string, unknown> {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return new Map();
  if (isInstance(value, Map)) return new Map(Object.entries([...value].flat()));
  return new Map(Object.entries(isInstance(value, Set) ? [...value] : value));
}

/** The fields that a decoded value has. */
export function fieldsKeptIn(decoded: unknown): KnownFields {
  const members = membersOf(decoded);
  return (key) => members.get(key) === undefined ? null : fieldsKeptIn(members.get(key));
}

/** The parts that io-ts documents for its combinators, each under its `_tag`. */
interface TypeParts {
  readonly _tag?: string;
  readonly props: t.Props;
  readonly type: t.Mixed;
  readonly types: readonly t.Mixed[];
  readonly codomain: t.Mixed;
}

/** `value` must be valid for `type`. */
export function fieldsOfType(type: t.Mixed, value: unknown): KnownFields {
  if (typeof value !== "object" || value === null) return ALL_FIELDS;
  const parts = type as unknown as TypeParts;
  const below = (inner: t.Mixed | undefined, key: string): KnownFields | null =>
    inner === undefined ? null : fieldsOfType(inner, Reflect.get(value, key));
  switch (parts._tag) {
    case "InterfaceType":
    case "PartialType":
    case "StrictType":
      return (key) => Object.hasOwn(parts.props, key) ? below(parts.props[key], key) : null;
    case "ArrayType":
    case "ReadonlyArrayType":
      return (key) => below(parts.type, key);
    case "TupleType":
      return (key) => below(parts.types[Number(key)], key);
    case "DictionaryType":
      return fieldsOfRecord(type as t.DictionaryType<t.Mixed, t.Mixed>, value);
    case "ExactType":
    case "ReadonlyType":
    case "RecursiveType":
      return fieldsOfType(parts.type, value);
    case "RefinementType":
      return fieldsOfRefinement(type as t.RefinementType<t.Mixed>, value);
    case "IntersectionType":
      return anyOf(parts.types.map((member) => fieldsOfType(member, value)));
    case "UnionType":
      // A member that refuses the value is about another kind of command.
      return anyOf(parts.types.filter((member) => accepts(member, value)).map((member) => fieldsOfType(member, value)));
    case "UnknownType":
    case "AnyType":
    case "AnyArrayType":
    case "AnyDictionaryType":
    case "ObjectType":
      return ALL_FIELDS;
    default:
      return fieldsReadBy((observed) => type.decode(observed), value);
  }
}

/** A record with a fixed set of keys ignores any other key. */
function fieldsOfRecord({ codomain, domain }: t.DictionaryType<t.Mixed, t.Mixed>, value: object): KnownFields {
  return (key) => accepts(domain, key) ? fieldsOfType(codomain, Reflect.get(value, key)) : null;
}

/** A predicate on `t.unknown` is a handwritten type, so it knows only what it reads. */
function fieldsOfRefinement(type: t.RefinementType<t.Mixed>, value: object): KnownFields {
  const declared = fieldsOfType(type.type, value);
  return declared === ALL_FIELDS ? fieldsReadBy((observed) => type.decode(observed), value) : declared;
}

function accepts(type: t.Mixed, value: unknown): boolean {
  return type.decode(value)._tag === "Right";
}

function anyOf(all: readonly KnownFields[]): KnownFields {
  if (all.includes(ALL_FIELDS)) return ALL_FIELDS;
  if (all.length === 1) return all[0];
  return (key) => {
    const known = all.flatMap((fields) => fields(key) ?? []);
    return known.length === 0 ? null : anyOf(known);
  };
}

/** Gives `validate` a copy of `root` whose plain objects note which of their fields are read. */
function fieldsReadBy(validate: (observed: unknown) => unknown, root: object): KnownFields {
  const readKeys = new Map<unknown, Set<string | symbol>>();
  const copies = new Map<unknown, unknown>();

  function observe(value: unknown): unknown {
    if (typeof value !== "object" || value === null) return value;
    if (!copies.has(value)) copy(value);
    return copies.get(value);
  }

  /** Each copy is registered before its members, which may refer back to it. */
  function copy(value: object): void {
    if (isInstance(value, Map)) {
      const map = new Map();
      copies.set(value, map);
      for (const [key, member] of value) map.set(observe(key), observe(member));
    } else if (isInstance(value, Set)) {
      const set = new Set();
      copies.set(value, set);
      for (const member of value) set.add(observe(member));
    } else if (Array.isArray(value) || [null, Object.prototype].includes(Object.getPrototypeOf(value))) {
      const keys = new Set<string | symbol>();
      if (!Array.isArray(value)) readKeys.set(value, keys);
      const get = (target: object, key: string | symbol): unknown => {
        keys.add(key);
        return Object.hasOwn(target, key) ? observe(Reflect.get(target, key)) : Reflect.get(target, key);
      };
      copies.set(value, new Proxy(value, { get }));
    } else copies.set(value, value);
  }

  function fieldsOf(value: unknown): KnownFields {
    const members = membersOf(value);
    const isRead = (key: string): boolean => readKeys.get(value)?.has(key) ?? copies.has(value);
    return (key) => isRead(key) ? fieldsOf(members.get(key)) : null;
  }

  validate(observe(root));
  return fieldsOf(root);
}
