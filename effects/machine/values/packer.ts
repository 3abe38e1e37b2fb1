// Converts a value to what `JSON.stringify` gets, for the format of format.ts.
//
// To *pack* a value is to replace whatever JSON cannot hold by a tagged array. Everything else is passed on as it is, without a
// copy. A large or deep object is split: the packer takes as many members as fit the current *chunk*, and continues that
// object on a later line, so that the caller can pause after each chunk.
import type { Bytes } from "../../../core/entry.ts";
import { toBase64 } from "../../base/bytes.ts";
import { isViewKind, type Kind, kindOf, MAX_LINE_DEPTH, TAG } from "./format.ts";
import { isIndex, keysOf } from "./members.ts";
import { findUnkeptProperty, firstKeysOf, isAccessor, isBare } from "./unkept_property.ts";
import { ObjectMap } from "./object_map.ts";
import { hasToJson } from "./plain_json.ts";
import { type Encoding, unkeptError } from "./encoding.ts";

/** A chunk takes about a millisecond. */
const VALUES_PER_CHUNK = 8_192;
/** Writing this many characters costs about as much as one value. */
const CHARS_PER_VALUE = 16;
/** A larger buffer gets lines of its own, each with this many bytes. */
export const BYTES_PER_LINE = 96 * 1_024;

/** Consecutive missing items of a sparse array. */
class Holes {
  constructor(readonly count: number) {}
}

/** A named field of an array. */
class Field {
  constructor(readonly key: string, readonly value: unknown) {}
}

/** The members of an object that are not written yet. Each is a `[key, value]` if `hasKeys` is true. */
interface Rest {
  /** The number of the object, with which the later line begins. */
  readonly number: number;
  readonly members: Iterator<unknown>;
  readonly hasKeys: boolean;
}

export class Packer {
  /** The buffers whose bytes must precede the current lines. */
  readonly largeBuffers: Bytes[] = [];
  hasArrayFields = false;
  readonly #root: unknown;
  readonly #encoding: Encoding;
  /** The number of each object so far, by which a later occurrence refers to it. */
  readonly #numbers = new ObjectMap<number>();
  /** The objects that continue on a later line. */
  readonly #unfinished: Rest[] = [];
  /** The number that the next object gets. */
  #count = 0;
  /** The number of values that still fit the current chunk. */
  #room = VALUES_PER_CHUNK;

  constructor(root: unknown, encoding: Encoding) {
    this.#root = root;
    this.#encoding = encoding;
  }

  /** Returns `value` itself if it is plain JSON that fits the chunk. */
  pack(value: unknown, depth: number): unknown {
    this.#room--;
    switch (typeof value) {
      case "string":
        this.#room -= Math.floor(value.length / CHARS_PER_VALUE);
        return value;
      case "number":
        if (Object.is(value, -0)) return [TAG, "number", "-0"];
        return Number.isFinite(value) ? value : [TAG, "number", `${value}`];
      case "object":
        return value === null ? value : this.#packObject(value, depth + 1);
      case "boolean":
        return value;
      case "bigint":
        // Unlike decimal digits, these take linear time.
        return [TAG, "bigint", value.toString(16)];
      case "undefined":
        return [TAG, "undefined"];
      default:
        throw this.#refusal();
    }
  }

  /** Continues unfinished objects for one chunk. Returns no lines at the end. */
  nextLines(): readonly unknown[] {
    const lines: unknown[] = [];
    for (this.#room = VALUES_PER_CHUNK; this.#room > 0; this.#room--) {
      const rest = this.#unfinished.pop();
      if (rest === undefined) break;
      lines.push(this.#fill([rest.number], rest, 0));
    }
    return lines;
  }

  #packObject(object: object, depth: number): unknown {
    const known = this.#numbers.get(object);
    if (known !== undefined) return [TAG, "ref", known];
    const kind = kindOf(object);
    if (kind === null && object instanceof Holes) return [TAG, "holes", object.count];
    if (kind === null && object instanceof Field) return this.#packField(object, depth - 1);
    if (kind === null) throw this.#refusal();
    const keys = keysOf(object, kind);
    this.#checkProperties(object, kind, keys);
    const number = this.#count++;
    this.#numbers.add(object, number);
    if (keys === null) return this.#packItems(object as readonly unknown[], number, depth);
    switch (kind) {
      case "Object":
        return this.#packFields(object as Record<string, unknown>, keys, number, depth);
      case "Array": {
        const members = membersOfArray(
          object as readonly unknown[],
          this.#encoding.isLossy ? keys.filter(isIndex) : keys,
        );
        return this.#fill([TAG, kind], { number, members, hasKeys: false }, depth);
      }
      case "Dictionary":
        return this.#fill([TAG, kind], { number, members: this.#fieldsOf(object, keys, 0), hasKeys: true }, depth);
      case "Map":
      case "Set": {
        const members = (object as Iterable<unknown>)[Symbol.iterator]();
        return this.#fill([TAG, kind], { number, members, hasKeys: kind === "Map" }, depth);
      }
      case "Date":
        return [TAG, kind, (object as Date).getTime()]; // an invalid one becomes null
      case "ArrayBuffer":
        return [TAG, kind, this.#packBytes(new Uint8Array(object as ArrayBuffer))];
      default:
        return this.#packView(object as ArrayBufferView, kind, depth);
    }
  }

  #checkProperties(object: object, kind: Kind, keys: readonly string[] | null): void {
    const { isLossy, name } = this.#encoding;
    // No chunk has more fields than these. `#fieldsOf` checks the others.
    const checked = firstKeysOf(kind, keys, VALUES_PER_CHUNK + 1);
    if (!isLossy && findUnkeptProperty(object, kind, checked, name === "state") !== null) throw this.#refusal();
  }

  #packField({ key, value }: Field, depth: number): unknown {
    this.hasArrayFields = true;
    return [TAG, "field", this.pack(key, depth), this.pack(value, depth)];
  }

  /** Returns `fields` itself if every field is plain JSON that fits. At the first one that is not, it switches to the tagged form. */
  #packFields(
    fields: Readonly<Record<string, unknown>>,
    keys: readonly string[],
    number: number,
    depth: number,
  ): unknown {
    if (hasToJson(fields)) {
      return this.#fill([TAG, "Object"], { number, members: this.#fieldsOf(fields, keys, 0), hasKeys: true }, depth);
    }
    for (let i = 0; i < keys.length; i++) {
      const field = fields[keys[i]];
      const fits = this.#fits(depth);
      const packed = fits ? this.pack(field, depth) : null;
      this.#room -= Math.floor(keys[i].length / CHARS_PER_VALUE);
      if (fits && packed === field) continue;
      const head: unknown[] = [TAG, "Object"];
      for (let k = 0; k < i; k++) head.push(keys[k], fields[keys[k]]);
      if (fits) head.push(keys[i], packed);
      const next = fits ? i + 1 : i;
      if (next === keys.length) return head;
      return this.#fill(head, { number, members: this.#fieldsOf(fields, keys, next), hasKeys: true }, depth);
    }
    return fields;
  }

  /** Like `#packFields`, for an array without holes. One that begins with `TAG` needs the tagged form too. */
  #packItems(items: readonly unknown[], number: number, depth: number): unknown {
    if (hasToJson(items)) {
      return this.#fill([TAG, "Array"], { number, members: itemsOf(items, 0), hasKeys: false }, depth);
    }
    for (let i = 0; i < items.length; i++) {
      const item = items[i];
      const needsTags = item === undefined || (i === 0 && item === TAG);
      const fits = this.#fits(depth) && !needsTags;
      const packed = fits ? this.pack(item, depth) : null;
      if (fits && packed === item) continue;
      const head = [TAG, "Array", ...items.slice(0, i)];
      if (fits) head.push(packed);
      return this.#fill(head, { number, members: itemsOf(items, fits ? i + 1 : i), hasKeys: false }, depth);
    }
    return items;
  }

  #packView(view: ArrayBufferView, kind: Kind, depth: number): unknown {
    const { buffer, byteLength, byteOffset } = view;
    // A `Buffer` shares its memory with unrelated ones.
    const isWhole = byteLength === buffer.byteLength && isBare(buffer);
    const keepsBuffer = isViewKind(kind) && (this.#encoding.name === "state" || isWhole);
    if (keepsBuffer) return [TAG, kind, this.pack(buffer, depth), byteOffset, byteLength];
    this.#count++; // the decoder numbers the new buffer
    return [
      TAG,
      kind,
      [TAG, "ArrayBuffer", this.#packBytes(new Uint8Array(buffer, byteOffset, byteLength))],
      0,
      byteLength,
    ];
  }

  /** Base64, or the number of lines that hold the bytes. */
  #packBytes(bytes: Bytes): string | number {
    this.#room -= Math.floor(bytes.length / CHARS_PER_VALUE);
    if (bytes.length <= BYTES_PER_LINE) return toBase64(bytes);
    this.largeBuffers.push(bytes);
    return Math.ceil(bytes.length / BYTES_PER_LINE);
  }

  /** Adds members while they fit, and leaves the others to a later line. */
  #fill(packed: unknown[], rest: Rest, depth: number): unknown {
    while (this.#fits(depth)) {
      const { done, value } = rest.members.next();
      if (done) return packed;
      if (rest.hasKeys) {
        packed.push(this.pack((value as unknown[])[0], depth), this.pack((value as unknown[])[1], depth));
      } else packed.push(this.pack(value, depth));
    }
    this.#unfinished.push(rest);
    return packed;
  }

  *#fieldsOf(fields: object, keys: readonly string[], from: number): Generator<readonly [string, unknown]> {
    const refusesAccessors = this.#encoding.name === "state" && !this.#encoding.isLossy;
    for (let i = from; i < keys.length; i++) {
      if (refusesAccessors && i > VALUES_PER_CHUNK && isAccessor(fields, keys[i])) throw this.#refusal();
      yield [keys[i], Reflect.get(fields, keys[i])];
    }
  }

  #fits(depth: number): boolean {
    return this.#room > 0 && depth < MAX_LINE_DEPTH;
  }

  /** Keeping track of the path would slow every value down, so a second walk finds it. */
  #refusal(): TypeError {
    return unkeptError(this.#encoding, this.#root);
  }
}

function* itemsOf(items: readonly unknown[], from: number): Generator<unknown> {
  for (let i = from; i < items.length; i++) yield items[i];
}

/** The items, holes and named fields of an array with these keys. It may be far too long to visit each index. */
function* membersOfArray(array: readonly unknown[], keys: readonly string[]): Generator<unknown> {
  let next = 0;
  let position = 0;
  for (; position < keys.length && isIndex(keys[position]); position++) {
    const index = Number(keys[position]);
    if (index > next) yield new Holes(index - next);
    yield array[index];
    next = index + 1;
  }
  if (next < array.length) yield new Holes(array.length - next);
  for (const key of keys.slice(position)) yield new Field(key, Reflect.get(array, key));
}
