// Random values of every kind that the default codec keeps, and a comparison that sees every difference between them.
import { Buffer } from "node:buffer";
import type { Random } from "../../../effects/base/random/random.ts";

const PRIMITIVES: readonly unknown[] = [
  ...[null, undefined, true, false, 0, -0, 1.5, NaN, Infinity, -Infinity, 2 ** 53, 0n, -255n, 2n ** 70n],
  ...["", "\0", "ref", "RFV1", "\n", "\ufeff", "\ud800", "é😀", '"', "\\"],
];
const KEYS: readonly string[] = ["a", "b", "0", "7", "", "__proto__", "constructor", "\0", '"', "\\", "\n", "\ue0000"];

/** About `size` values, with shared objects and cycles. */
export function drawGraph(random: Random, size: number): unknown {
  const below = (limit: number): number => Math.floor(random.next() * limit);
  const pick = <A>(list: readonly A[]): A => list[below(list.length)];
  const objects: object[] = [];
  const buffers: ArrayBuffer[] = [];
  const isMostlyPlain = random.next() < 0.3;
  let left = size;
  const keep = <A extends object>(object: A): A => (objects.push(object), object);
  const repeat = (add: () => unknown): void => {
    for (let count = below(random.next() < 0.1 ? size : 5); count > 0 && left > 0; count--) add();
  };
  const bufferOf = (): ArrayBuffer => {
    if (buffers.length === 0 || random.next() < 0.7) buffers.push(new Uint8Array(random.bytes(8 * below(4))).buffer);
    return pick(buffers);
  };
  const withFields = (object: object, depth: number): object => {
    const field = { configurable: true, enumerable: true, writable: true };
    repeat(() => Object.defineProperty(object, pick([...KEYS, `k${left}`]), { ...field, value: draw(depth) }));
    return object;
  };
  const draw = (outer: number): unknown => {
    const depth = outer + 1;
    if (left-- <= 0 || depth > 200) return below(9);
    switch (below(isMostlyPlain && random.next() < 0.95 ? 3 : 14)) {
      case 0:
        return pick(["text", below(100), null]);
      case 1:
        return withFields(keep({}), depth);
      case 2:
      case 3: {
        const items = keep<unknown[]>([]);
        repeat(() => isMostlyPlain || random.next() < 0.9 ? items.push(draw(depth)) : items.length += 1 + below(40));
        return items;
      }
      case 4:
        return withFields(keep(Object.create(null)), depth);
      case 5: {
        const map = keep(new Map());
        repeat(() => map.set(draw(depth), draw(depth)));
        return map;
      }
      case 6: {
        const set = keep(new Set());
        repeat(() => set.add(draw(depth)));
        return set;
      }
      case 7:
        return keep(new Date(pick([0, -1, 1.7e12, NaN])));
      case 8: {
        const View = pick([Uint8Array, Int16Array, Float64Array, BigInt64Array, DataView]);
        const buffer = bufferOf();
        return keep(Reflect.construct(View, [buffer, Math.min(buffer.byteLength, 8 * below(2))]));
      }
      case 9:
        return pick([bufferOf(), keep(Buffer.from(random.bytes(below(5))))]);
      case 10:
        return objects.length === 0 ? null : pick(objects);
      default:
        return pick(PRIMITIVES);
    }
  };
  return draw(0);
}

/**
 * Lists every object with its class and its members in order, so equal lists mean equal graphs. Outside a state, a view
 * counts only with the bytes that it shows.
 */
export function describeGraph(root: unknown, isState = true): readonly string[] {
  const numbers = new Map<unknown, number>(objectsIn(root, isState).map((object, i) => [object, i]));
  const nameOf = (value: unknown): string =>
    numbers.has(value) ? `#${numbers.get(value)}` : `${typeof value} ${Object.is(value, -0) ? "-0" : value}`;
  const describe = (object: object): string =>
    `${Object.getPrototypeOf(object)?.constructor.name}: ${membersOf(object, isState).map(nameOf).join()}`;
  return [nameOf(root), ...objectsIn(root, isState).map(describe)];
}

export function objectsIn(root: unknown, isState = true): readonly object[] {
  const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;
  const objects = new Set([root].filter(isObject));
  for (const object of objects) membersOf(object, isState).filter(isObject).forEach((one) => objects.add(one));
  return [...objects];
}

function membersOf(object: object, isState: boolean): readonly unknown[] {
  const hasElements = ArrayBuffer.isView(object) && !(object instanceof DataView);
  const fields = Object.entries(object).filter(([key]) => !(hasElements && /^(0|[1-9]\d*)$/.test(key)));
  return [...contentOf(object, isState), ...fields.flat()];
}

function contentOf(object: object, isState: boolean): readonly unknown[] {
  if (ArrayBuffer.isView(object)) {
    const { buffer, byteLength, byteOffset } = object;
    const keepsBuffer = isState && !Buffer.isBuffer(object);
    return keepsBuffer ? [buffer, byteOffset, byteLength] : [...new Uint8Array(buffer, byteOffset, byteLength)];
  }
  if (object instanceof ArrayBuffer) return [...new Uint8Array(object)];
  if (object instanceof Date) return [object.getTime()];
  if (object instanceof Map || object instanceof Set) return [...object.entries()].flat();
  return [Array.isArray(object) && object.length];
}
