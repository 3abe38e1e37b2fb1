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

/** The fields of `root` that `validate` reads. */
function fieldsReadBy(validate: (observed: unknown) => unknown, root: object): KnownFields {
  const observer = new ReadObserver();
  validate(observer.observe(root));
  return observer.fieldsOf(root);
}

/** Makes stand-ins for the objects of a value, which note the fields that are read. */
class ReadObserver {
  /** The stand-in of each object that has been reached. */
  readonly #standIns = new Map<unknown, unknown>();
  /** The keys that have been read from each plain object. */
  readonly #readKeys = new Map<unknown, Set<string | symbol>>();

  observe(value: unknown): unknown {
    if (typeof value !== "object" || value === null) return value;
    if (!this.#standIns.has(value)) this.#addStandIn(value);
    return this.#standIns.get(value);
  }

  /** All members of an array, a collection or an instance count as read, once that object has been reached. */
  fieldsOf(value: unknown): KnownFields {
    const members = membersOf(value);
    const isRead = (key: string): boolean => this.#readKeys.get(value)?.has(key) ?? this.#standIns.has(value);
    return (key) => isRead(key) ? this.fieldsOf(members.get(key)) : null;
  }

  /** A collection is registered before its members, which may refer back to it. */
  #addStandIn(value: object): void {
    if (isInstance(value, Map)) {
      const map = new Map();
      this.#standIns.set(value, map);
      for (const [key, member] of value) map.set(this.observe(key), this.observe(member));
    } else if (isInstance(value, Set)) {
      const set = new Set();
      this.#standIns.set(value, set);
      for (const member of value) set.add(this.observe(member));
    } else {
      const isPlain = Array.isArray(value) || [null, Object.prototype].includes(Object.getPrototypeOf(value));
      this.#standIns.set(value, isPlain ? this.#proxyOf(value) : value);
    }
  }

  #proxyOf(value: object): object {
    const keys = new Set<string | symbol>();
    if (!Array.isArray(value)) this.#readKeys.set(value, keys);
    const get = (target: object, key: string | symbol): unknown => {
      keys.add(key);
      const member: unknown = Reflect.get(target, key);
      return Object.hasOwn(target, key) ? this.observe(member) : member;
    };
    return new Proxy(value, { get });
  }
}

/** These types have no fields, or declare that any content is valid. */
const LEAF_TAG =
  /^(String|Number|BigInt|Boolean|Null|Undefined|Void|Literal|Keyof|Unknown|Any|AnyArray|AnyDictionary|Object)Type$/;

/** The names of all fields that `root` declares at any depth. Null if a handwritten part of it may read others. */
export function declaredNames(root: t.Mixed): readonly string[] | null {
  const names = new Set<string>();
  const types = new Set([root]);
  for (const type of types) {
    const { _tag = "", codomain, domain, props, type: inner, types: members }:
      & Partial<TypeParts>
      & { readonly domain?: t.Mixed & { readonly keys?: object } } = Object(type);
    const below = [...Object.values(props ?? {}), ...members ?? [], inner ?? [], codomain ?? []].flat();
    const isHandwritten = _tag === "RefinementType" && /^(Unknown|Any)/.test(Object(inner)._tag);
    if (isHandwritten || (below.length === 0 && props === undefined && !LEAF_TAG.test(_tag))) return null;
    for (const name of Object.keys(props ?? domain?.keys ?? {})) names.add(name);
    for (const member of below) types.add(member);
  }
  return [...names];
}
