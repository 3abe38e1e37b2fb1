// Finds data that a `stateCodec` loses, by comparing a state with its decoded copy.
//
// The copy may have more, such as defaults or a rebuilt cache. It may also order its collections otherwise, and have instances
// in place of plain objects. What an instance hides cannot be compared.
import { equalBytes } from "../../base/bytes.ts";
import { isInstance } from "../../base/realm.ts";
import { kindOf } from "../values/format.ts";
import { isLikeCollection, isOpaque } from "../values/instances.ts";
import { Members } from "../values/members.ts";
import { ObjectMap } from "../values/object_map.ts";
import { pathOf, type Subject } from "../values/value_paths.ts";

/** A step takes about a millisecond. */
const VALUES_PER_STEP = 4_096;

/** Returns the path of the first value of `state` that `decoded` lacks or has changed, or null. */
export function* findCodecLoss(subject: Subject, state: unknown, decoded: unknown): Generator<void, string | null> {
  const visited = new ObjectMap<true>();
  /** The objects from the root to the current value, and their copies. */
  const stack: Members[] = [];
  const copies: object[] = [];
  let value = state;
  let copy = decoded;
  for (let count = 1;; count++) {
    const verdict = compare(value, copy);
    if (verdict === "Lost") return pathOf(subject, stack);
    if (verdict === "SeeMembers" && visited.get(Object(value)) === undefined) {
      visited.add(Object(value), true);
      stack.push(new Members(Object(value), kindOf(Object(value))));
      copies.push(Object(copy));
    }
    while (stack.at(-1)?.isDone) {
      stack.pop();
      copies.pop();
    }
    const members = stack.at(-1);
    if (members === undefined) return null;
    value = members.next();
    copy = counterpart(members, value, copies[copies.length - 1]);
    if (count % VALUES_PER_STEP === 0) yield;
  }
}

function compare(value: unknown, copy: unknown): "Kept" | "Lost" | "SeeMembers" {
  const keptIf = (isKept: boolean): "Kept" | "Lost" => isKept ? "Kept" : "Lost";
  if (value === undefined || value === null || typeof value === "function" || value === copy) return "Kept";
  if (typeof value !== "object") return keptIf(Object.is(value, copy));
  if (typeof copy !== "object" || copy === null) return "Lost";
  if (isInstance(value, Date)) return keptIf(isInstance(copy, Date) && Object.is(value.getTime(), copy.getTime()));
  const bytes = bytesOf(value);
  if (bytes !== null) {
    const copied = bytesOf(copy);
    return keptIf(copied !== null && equalBytes(bytes, copied));
  }
  if (isLikeCollection(value)) return isLikeCollection(copy) && copy.size >= value.size ? "SeeMembers" : "Lost";
  if (hidesData(copy)) return "Kept";
  return hidesData(value) ? "Lost" : "SeeMembers";
}

/** What the copy has in place of `value`, the member that was read last. An object as a key cannot be looked up. */
function counterpart({ count, items, kind, lastKey }: Members, value: unknown, copy: object): unknown {
  if (lastKey !== null) return Reflect.get(copy, lastKey);
  if (kind === "Array") return Reflect.get(copy, count - 1);
  const collection = copy as ReadonlyMap<unknown, unknown>;
  const isKey = kind === "Set" || count % 2 === 1;
  const key = isKey ? value : items[count - 2];
  if (Object(key) === key) return value;
  if (isKey) return collection.has(key) ? value : undefined;
  return typeof collection.get === "function" ? collection.get(key) : value;
}

function hidesData(object: object): boolean {
  return kindOf(object) === null && isOpaque(object);
}

function bytesOf(object: object): Uint8Array | null {
  if (ArrayBuffer.isView(object)) return new Uint8Array(object.buffer, object.byteOffset, object.byteLength);
  return isInstance(object, ArrayBuffer) ? new Uint8Array(object) : null;
}
