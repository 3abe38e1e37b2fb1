// Executes typed commands. They are the only definition of writes to strings and keys: HTTP and programs propose them
// directly, and Redis commands translate to them.
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { equalBytes } from "../../base/bytes.ts";
import { CommandError } from "../engine/errors.ts";
import { countSteps, type Steps, type Work } from "../engine/steps.ts";
import { PLAIN_STRING } from "./attributes.ts";
import type { KeySpace } from "./key_space.ts";
import type {
  AddDecimal,
  AppendValue,
  CompareAndSet,
  Copy,
  Count,
  Delete,
  Executed,
  Expire,
  Failed,
  Increment,
  KvCommand,
  KvReply,
  Lifetime,
  Ran,
  Run,
  Set,
  SetBit,
  SetLiving,
  SetMany,
  SetNew,
  SetRange,
  Take,
  Transaction,
  Written,
} from "./command.ts";
import { addDecimals, formatDecimal, parseDecimal } from "./decimal.ts";
import { formatInt64, isInt64, parseInt64 } from "./int64.ts";
import { newDeadline } from "./key_changes.ts";
import type { DetailedCount } from "./watched_replies.ts";
import { Tree } from "./tree.ts";

/** A long `SetMany` yields after this many keys, so that other tasks can run. */
const PAIRS_PER_STEP = 16;

/** 512 MiB, as in Redis. */
const MAX_VALUE_LENGTH = 0x2000_0000;

const WRITTEN: Written = { type: "Written", written: true, old: O.none };
const NOT_WRITTEN: Written = { type: "Written", written: false, old: O.none };

export type SingleCommand = Exclude<KvCommand, Transaction | Run>;
export type SingleReply = Exclude<KvReply, Executed | Ran>;

/** Returns the reply, or the steps that produce it if the command may take long. */
export function execute(space: KeySpace, command: SingleCommand): Work<SingleReply> {
  try {
    return dispatch(space, command);
  } catch (cause) {
    if (cause instanceof CommandError) return failed("WrongType");
    throw cause;
  }
}

function dispatch(space: KeySpace, command: SingleCommand): Work<SingleReply> {
  switch (command.type) {
    case "Set":
    case "SetLiving":
      return set(space, command);
    case "SetMany":
    case "SetNew":
      return setMany(space, command);
    case "Delete":
      return remove(space, command);
    case "AppendValue":
    case "SetRange":
      return overwrite(space, command);
    case "Increment":
      return increment(space, command);
    case "CompareAndSet":
      return compareAndSet(space, command);
    case "Take":
      return take(space, command);
    case "SetBit":
      return setBit(space, command);
    case "AddDecimal":
      return addDecimal(space, command);
    case "Copy":
      return copy(space, command);
    case "Expire":
      return expire(space, command);
    case "Clear":
      return space.clear(command.cf) ? WRITTEN : failed("CannotClear");
    case "Publish":
      return count(0); // Subscribers read the message from the log.
  }
}

export const isSameValue: (a: Option<Bytes>, b: Option<Bytes>) => boolean =
  O.getEq({ equals: (a: Bytes, b: Bytes) => equalBytes(a, b) }).equals;

function set(space: KeySpace, command: Set | SetLiving): Written | Failed {
  const { cf, key, value, condition, returnOld } = command;
  const deadline = command.type === "Set" ? Infinity : deadlineAfter(space, key, command.lifetime);
  if (deadline < Infinity && space.store.keepsAttributes !== true) return failed("NoDeadlines");
  const old = returnOld ? space.getString(cf, key) : O.none;
  const written = condition === "always" || space.has(cf, key) === (condition === "ifPresent");
  if (written) {
    if (deadline <= space.time) space.remove(cf, key);
    else space.put(cf, key, value, deadline === Infinity ? PLAIN_STRING : { ...PLAIN_STRING, deadline });
  }
  if (returnOld) return { type: "Written", written, old };
  return written ? WRITTEN : NOT_WRITTEN;
}

function* setMany(space: KeySpace, { type, cf, pairs }: SetMany | SetNew): Steps<SingleReply> {
  if (type === "SetNew" && (yield* countSteps(pairs, ({ key }) => space.has(cf, key))) > 0) return NOT_WRITTEN;
  for (let i = 0; i < pairs.length; i++) {
    space.put(cf, pairs[i].key, pairs[i].value);
    if ((i + 1) % PAIRS_PER_STEP === 0) yield;
  }
  return type === "SetNew" ? WRITTEN : count(pairs.length);
}

function* remove(space: KeySpace, { cf, keys }: Delete): Steps<DetailedCount> {
  const removed: Bytes[] = [];
  for (const key of keys) {
    if (space.has(cf, key)) {
      space.remove(cf, key);
      removed.push(key);
    }
    yield;
  }
  return removed.length === keys.length ? count(keys.length) : { ...count(removed.length), removed };
}

/** Writes into a string at an offset, or at its end. The reply is the new length. */
function overwrite(space: KeySpace, command: AppendValue | SetRange): Count | Failed {
  const { cf, key, value } = command;
  const old = O.toUndefined(space.getString(cf, key)) ?? NO_BYTES;
  if (command.type === "SetRange" && value.length === 0) return count(old.length);
  const offset = command.type === "SetRange" ? command.offset : old.length;
  if (offset + value.length > MAX_VALUE_LENGTH) return failed("TooLong");
  const result = paddedCopy(space, old, offset + value.length);
  result.set(value, offset);
  space.update(cf, key, result);
  return count(result.length);
}

function setBit(space: KeySpace, { cf, key, offset, on }: SetBit): DetailedCount | Failed {
  const at = Math.floor(offset / 8);
  const bit = 0x80 >> (offset % 8);
  if (at >= MAX_VALUE_LENGTH) return failed("TooLong");
  const value = paddedCopy(space, O.toUndefined(space.getString(cf, key)) ?? NO_BYTES, at + 1);
  const wasOn = (value[at] & bit) !== 0;
  value[at] = on ? value[at] | bit : value[at] & ~bit;
  space.update(cf, key, value);
  return { ...count(wasOn ? 1 : 0), length: value.length };
}

function increment(space: KeySpace, { cf, key, by }: Increment): SingleReply {
  const old = space.getString(cf, key);
  const number = O.isNone(old) ? O.some(0n) : parseInt64(old.value);
  if (O.isNone(number)) return failed("NotAnInteger");
  const value = number.value + by;
  if (!isInt64(value)) return failed("Overflow");
  space.update(cf, key, formatInt64(value));
  return { type: "Integer", value };
}

function addDecimal(space: KeySpace, { cf, key, by }: AddDecimal): SingleReply {
  const old = space.getString(cf, key);
  const number = O.isNone(old) ? O.some({ digits: 0n, scale: 0 }) : parseDecimal(old.value);
  const added = parseDecimal(by);
  if (O.isNone(number) || O.isNone(added)) return failed("NotADecimal");
  const value = formatDecimal(addDecimals(number.value, added.value));
  space.update(cf, key, value);
  return { type: "Value", value };
}

function compareAndSet(space: KeySpace, { cf, key, value, expected }: CompareAndSet): Written {
  if (!isSameValue(space.getString(cf, key), expected)) return NOT_WRITTEN;
  space.put(cf, key, value);
  return WRITTEN;
}

function take(space: KeySpace, { cf, key }: Take): Written {
  const old = space.getString(cf, key);
  if (O.isSome(old)) space.remove(cf, key);
  return { type: "Written", written: O.isSome(old), old };
}

/** Copies or renames a key. For a string, the reply counts its bytes. */
function* copy(space: KeySpace, { cf, key, to, replace, remove }: Copy): Steps<DetailedCount | Failed> {
  if (!space.has(cf, key)) return failed("NoKey");
  if (!replace && space.has(cf, to)) return failed("Exists");
  const value = O.toUndefined(space.get(cf, key)) ?? NO_BYTES;
  let attributes = (cf === "default" ? space.describe(key) : undefined) ?? PLAIN_STRING;
  if (!equalBytes(key, to)) {
    if (remove) space.remove(cf, key, { keepsElements: true });
    else if (attributes.type !== "string") {
      attributes = { ...attributes, root: yield* copyTrees(space, attributes.root) };
    }
    space.put(cf, to, value, attributes);
  }
  return attributes.type === "string" ? count(value.length) : { ...count(0), isCollection: true };
}

/** Copies both trees of the collection whose first root is `from`, and returns the first root of the copy. */
function* copyTrees({ elements, journal }: KeySpace, from: number): Steps<number> {
  const roots = [elements.allocate(), elements.allocate()];
  for (const [i, root] of roots.entries()) {
    // The page layout is replicated state, so the faster copy by pages is used only once the cluster has stored limits.
    if (journal.limits !== undefined) {
      yield* elements.copy(from + i, root);
      continue;
    }
    const tree = new Tree(elements, root);
    for (const item of new Tree(elements, from + i, journal).items()) {
      tree.insert(tree.size, item);
      yield;
    }
  }
  return roots[0];
}

function expire(space: KeySpace, { cf, key, lifetime, condition }: Expire): Count | Failed {
  const deadline = deadlineAfter(space, key, lifetime);
  if (deadline < Infinity && space.store.keepsAttributes !== true) return failed("NoDeadlines");
  const attributes = space.describe(key);
  if (attributes === undefined || !CONDITIONS[condition](attributes.deadline, deadline)) return count(0);
  if (deadline <= space.time) space.remove(cf, key);
  else space.setAttributes(key, { ...attributes, deadline });
  return count(1);
}

/** Whether a key with the deadline `old` gets the deadline `next`. The names describe the old deadline. */
const CONDITIONS: Readonly<Record<Expire["condition"], (old: number, next: number) => boolean>> = {
  always: () => true,
  ifForever: (old) => old === Infinity,
  ifMortal: (old) => old < Infinity,
  ifEarlier: (old, next) => old < next,
  ifLater: (old, next) => old > next,
  ifMortalAndLater: (old, next) => old < Infinity && old > next,
};

/** The key's deadline after a write with this `lifetime`, or `Infinity` if it has none. */
function deadlineAfter(space: KeySpace, key: Bytes, lifetime: Lifetime): number {
  return newDeadline(lifetime, space.time) ?? O.toUndefined(space.deadlineOf(key)) ?? Infinity;
}

/** A copy of `value`, padded with zeros to at least `length`. */
function paddedCopy({ journal }: KeySpace, value: Bytes, length: number): Bytes {
  journal.borrow(Math.max(value.length, length));
  const result = new Uint8Array(Math.max(value.length, length));
  result.set(value);
  return result;
}

function count(count: number): Count {
  return { type: "Count", count };
}

function failed(reason: Failed["reason"]): Failed {
  return { type: "Failed", reason };
}
