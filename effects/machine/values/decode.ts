// Reads a value in the format of format.ts. The bytes may come from a remote client, so time and memory are linear in their
// length, and the depth of the stack is bounded.
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes, fromBase64 } from "../../base/bytes.ts";
import { parseJson } from "../../base/parse_json.ts";
import { isInstance } from "../../base/realm.ts";
import { HEADER, HEADER_WITH_FIELDS, isTagged, isViewKind, MAX_LINE_DEPTH, TAG, viewOf, withHoles } from "./format.ts";
import { isIndex } from "./members.ts";

const NEWLINE = 0x0a;
const MAX_ARRAY_LENGTH = 2 ** 32 - 1;
const OWN_FIELD = { configurable: true, enumerable: true, writable: true };

/** It always gets whole lines, so no character is split. */
const DECODER = new TextDecoder();

/** Throws if `data` is invalid. The error does not quote it. */
export function decodeValue(data: Bytes): unknown {
  if (!isTagged(data)) return parseLine(data);
  const decoder = new ValueDecoder();
  decoder.write(data);
  return decoder.end();
}

/** Like `decodeValue`, for chunks of any size. The checksums of the storage, and not this format, detect missing lines. */
export class ValueDecoder {
  readonly #unpacker = new Unpacker();
  /** The start of the current line, or all plain JSON so far. */
  #pending: Bytes[] = [];
  #isTagged: boolean | null = null;
  #hasHeader = false;

  /** Does not keep `chunk`. */
  write(chunk: Bytes): void {
    if (chunk.length === 0) return;
    this.#isTagged ??= isTagged(chunk);
    let start = 0;
    for (let end; this.#isTagged && (end = chunk.indexOf(NEWLINE, start)) >= 0; start = end + 1) {
      const last = chunk.subarray(start, end + 1);
      this.#readLine(this.#pending.length === 0 ? last : concatBytes([...this.#pending.splice(0), last]));
    }
    if (start < chunk.length) this.#pending.push(new Uint8Array(chunk.subarray(start)));
  }

  end(): unknown {
    if (!this.#isTagged) return parseLine(concatBytes(this.#pending));
    if (this.#pending.length > 0) throw invalid("it is truncated");
    return this.#unpacker.result();
  }

  #readLine(line: Bytes): void {
    if (this.#hasHeader) return this.#unpacker.read(parseLine(line));
    const header = DECODER.decode(line);
    if (header !== HEADER && header !== HEADER_WITH_FIELDS) throw invalid("it has an unknown format");
    this.#hasHeader = true;
  }
}

function parseLine(line: Bytes): unknown {
  const text = DECODER.decode(line);
  try {
    return parseJson(text);
  } catch {
    throw invalid("it is not JSON"); // the parser's message would quote the data
  }
}

function invalid(why: string): SyntaxError {
  return new SyntaxError(`${why}.`);
}

/** Turns parsed lines into the value. */
class Unpacker {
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
    else this.#addMembers(this.#objectAt(line[0]), line, 1, 0);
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
    if (kind === "bigint" && typeof content === "string" && /^-?[0-9a-f]+$/.test(content)) {
      return content[0] === "-" ? -BigInt(`0x${content.slice(1)}`) : BigInt(`0x${content}`);
    }
    const number = this.#objects.push(undefined) - 1;
    const collection = emptyCollection(kind);
    const object = collection ?? this.#createLeaf(packed, depth);
    this.#objects[number] = object;
    if (collection !== null) this.#addMembers(collection, packed, 2, depth);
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
    let at = from;
    const next = (): unknown => this.#unpack(packed[at++], depth);
    if (Array.isArray(target)) {
      while (at < packed.length) this.#addToArray(target, packed[at++], depth);
    } else if (isInstance(target, Set)) {
      while (at < packed.length) target.add(next());
    } else if (isInstance(target, Map)) {
      while (at < packed.length) target.set(next(), next());
    } else if ((Object.getPrototypeOf(target) ?? Object.prototype) === Object.prototype) {
      while (at < packed.length) setField(target as Record<string, unknown>, packed[at++], next());
    } else {
      throw invalid("it continues an object without members");
    }
  }

  #addToArray(items: unknown[], packed: unknown, depth: number): void {
    const farKey = this.#farKeys.size === 0 ? undefined : this.#farKeys.get(items);
    if (isTaggedAs("field", packed)) {
      const [, , key, value] = packed;
      if (typeof key !== "string" || key === "length" || isIndex(key)) throw invalid("a field of an array is damaged");
      Object.defineProperty(items, key, { ...OWN_FIELD, value: this.#unpack(value, depth) });
    } else if (isTaggedAs("holes", packed)) {
      const [, , count] = packed;
      if (typeof count !== "number" || !Number.isInteger(count) || count <= 0) throw invalid("an array is damaged");
      const end = (farKey ?? items.length) + count;
      if (end > MAX_ARRAY_LENGTH) this.#farKeys.set(items, end);
      else withHoles(items, count);
    } else if (farKey !== undefined || items.length === MAX_ARRAY_LENGTH) {
      const key = farKey ?? MAX_ARRAY_LENGTH;
      items[key] = this.#unpack(packed, depth);
      this.#farKeys.set(items, key + 1);
    } else {
      items.push(this.#unpack(packed, depth));
    }
  }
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
