// Builds a value from the parsed lines of the format of format.ts. A *packed* value is the JSON that stands for it: either
// plain JSON, or an array that begins with `TAG` and the kind. `decode.ts` splits the bytes into lines.
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes, fromBase64 } from "../../base/bytes.ts";
import { isInstance } from "../../base/realm.ts";
import { isViewKind, MAX_LINE_DEPTH, TAG, viewOf, withHoles } from "./format.ts";
import { isIndex } from "./members.ts";

const MAX_ARRAY_LENGTH = 2 ** 32 - 1;
/** Members begin at these positions: in a line after the object's number, and in a tagged array after `TAG` and the kind. */
const MEMBERS_IN_LINE = 1;
const MEMBERS_IN_TAGGED = 2;
const OWN_FIELD = { configurable: true, enumerable: true, writable: true };

export function invalid(why: string): SyntaxError {
  return new SyntaxError(`${why}.`);
}

export class Unpacker {
  /** By number. An object that is still being created is undefined. */
  readonly #objects: (object | undefined)[] = [];
  /** The lines of bytes, and how many of them buffers have taken. */
  readonly #pieces: Bytes[] = [];
  #takenPieces = 0;
  /** 0.16.0 wrote a numeric key beyond the last index as holes and an item. This has the next such key of each array. */
  readonly #farKeys = new Map<object, number>();
  #root: { readonly value: unknown } | null = null;

  read(line: unknown): void {
    if (typeof line === "string") this.#pieces.push(fromBase64(line));
    else if (!Array.isArray(line)) throw invalid("a line must be an array");
    else if (this.#root === null) this.#root = { value: this.#unpack(line, 0) };
    else this.#addMembers(this.#objectAt(line[0]), line, MEMBERS_IN_LINE, 0);
  }

  result(): unknown {
    if (this.#root === null) throw invalid("it is truncated");
    return this.#root.value;
  }

  #unpack(packed: unknown, depth: number): unknown {
    if (typeof packed !== "object" || packed === null) return packed;
    // A view and its buffer add two levels to the deepest member.
    if (depth > MAX_LINE_DEPTH + 2) throw invalid("a line is nested too deeply");
    if (Array.isArray(packed) && packed[0] === TAG) return this.#unpackTagged(packed, depth + 1);
    this.#objects.push(packed);
    if (Array.isArray(packed)) {
      for (const item of packed) this.#numberPlain(item, depth + 1);
    } else {
      for (const key of Object.keys(packed)) this.#numberPlain((packed as Record<string, unknown>)[key], depth + 1);
    }
    return packed;
  }

  /** Plain JSON has no tags inside, but its objects have numbers. */
  #numberPlain(member: unknown, depth: number): void {
    if (typeof member === "object" && this.#unpack(member, depth) !== member) throw invalid("a tag is misplaced");
  }

  #unpackTagged(packed: readonly unknown[], depth: number): unknown {
    const [, kind, content] = packed;
    if (kind === "ref") return this.#objectAt(content);
    if (kind === "undefined") return undefined;
    if (kind === "number" && typeof content === "string") return Number(content);
    if (kind === "bigint" && typeof content === "string" && /^-?[0-9a-f]+$/.test(content)) return bigintOf(content);
    // An object gets its number before the objects within it.
    const number = this.#objects.length;
    this.#objects.push(undefined);
    const collection = emptyCollection(kind);
    const object = collection ?? this.#createLeaf(packed, depth);
    this.#objects[number] = object;
    if (collection !== null) this.#addMembers(collection, packed, MEMBERS_IN_TAGGED, depth);
    return object;
  }

  #createLeaf([, kind, content, offset, length]: readonly unknown[], depth: number): object {
    if (kind === "Date") return new Date(typeof content === "number" ? content : NaN);
    if (kind === "ArrayBuffer") return this.#bufferOf(content);
    if (kind !== "Buffer" && !isViewKind(kind)) throw invalid("it has a value of an unknown kind");
    const buffer = this.#unpack(content, depth);
    if (!isInstance(buffer, ArrayBuffer) || !isCount(offset) || !isCount(length)) throw invalid("a view is damaged");
    return viewOf(kind, buffer, offset, length);
  }

  #bufferOf(content: unknown): ArrayBufferLike {
    if (typeof content === "string") return new Uint8Array(fromBase64(content)).buffer;
    if (!isCount(content) || this.#takenPieces + content > this.#pieces.length) throw invalid("a buffer lacks bytes");
    const start = this.#takenPieces;
    this.#takenPieces += content;
    const end = this.#takenPieces;
    const bytes = new Uint8Array(concatBytes(this.#pieces.slice(start, end)));
    this.#pieces.fill(new Uint8Array(), start, end);
    return bytes.buffer;
  }

  #objectAt(number: unknown): object {
    const object = isCount(number) ? this.#objects[number] : undefined;
    if (object === undefined) throw invalid("it refers to an unknown object");
    return object;
  }

  /** Adds the members from `packed[from]` on. A later line can continue a collection in this way. */
  #addMembers(target: object, packed: readonly unknown[], from: number, depth: number): void {
    if (Array.isArray(target)) {
      for (let at = from; at < packed.length; at++) this.#addToArray(target, packed[at], depth);
    } else if (isInstance(target, Set)) {
      for (let at = from; at < packed.length; at++) target.add(this.#unpack(packed[at], depth));
    } else if (isInstance(target, Map)) {
      for (let at = from; at < packed.length; at += 2) {
        target.set(this.#unpack(packed[at], depth), this.#unpack(packed[at + 1], depth));
      }
    } else if (isPlainObject(target)) {
      for (let at = from; at < packed.length; at += 2) {
        setField(target, packed[at], this.#unpack(packed[at + 1], depth));
      }
    } else {
      throw invalid("it continues an object without members");
    }
  }

  #addToArray(items: unknown[], packed: unknown, depth: number): void {
    if (isTaggedAs("field", packed)) return this.#addNamedField(items, packed, depth);
    const farKey = this.#farKeys.size === 0 ? undefined : this.#farKeys.get(items);
    const key = farKey ?? items.length;
    if (isTaggedAs("holes", packed)) return this.#addHoles(items, key, packed);
    items[key] = this.#unpack(packed, depth);
    if (key >= MAX_ARRAY_LENGTH) this.#farKeys.set(items, key + 1);
  }

  #addNamedField(items: unknown[], [, , key, value]: readonly unknown[], depth: number): void {
    if (typeof key !== "string" || key === "length" || isIndex(key)) throw invalid("a field of an array is damaged");
    Object.defineProperty(items, key, { ...OWN_FIELD, value: this.#unpack(value, depth) });
  }

  #addHoles(items: unknown[], firstKey: number, [, , count]: readonly unknown[]): void {
    if (typeof count !== "number" || !Number.isInteger(count) || count <= 0) throw invalid("an array is damaged");
    const end = firstKey + count;
    if (end > MAX_ARRAY_LENGTH) this.#farKeys.set(items, end);
    else withHoles(items, count);
  }
}

function isPlainObject(object: object): object is Record<string, unknown> {
  const prototype: unknown = Object.getPrototypeOf(object);
  return prototype === Object.prototype || prototype === null;
}

function bigintOf(hex: string): bigint {
  return hex[0] === "-" ? -BigInt(`0x${hex.slice(1)}`) : BigInt(`0x${hex}`);
}

function emptyCollection(kind: unknown): object | null {
  if (kind === "Object") return {};
  if (kind === "Array") return [];
  if (kind === "Dictionary") return Object.create(null);
  if (kind === "Map") return new Map();
  return kind === "Set" ? new Set() : null;
}

function setField(fields: Record<string, unknown>, key: unknown, value: unknown): void {
  if (typeof key !== "string") throw invalid("a key is not a string");
  // An assignment would call the setter of `__proto__`, and fails for an inherited name if `Object.prototype` is frozen.
  if (key in Object.prototype) Object.defineProperty(fields, key, { ...OWN_FIELD, value });
  else fields[key] = value;
}

function isTaggedAs(tag: string, packed: unknown): packed is readonly unknown[] {
  return Array.isArray(packed) && packed[0] === TAG && packed[1] === tag;
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}
