// The Redis commands for hashes. A hash is a tree from `memberKey(field)` to a 48-bit sequence number followed by the
// value. The number records when the field was added, so that small hashes keep their insertion order as in Redis.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Args, Collection, Context, DataCommand, Handler } from "../engine/context.ts";
import { command } from "../engine/definition.ts";
import { fail, FAILURES, NOT_A_FLOAT, wrongArity } from "../engine/errors.ts";
import { bulk, integer, list, map, OK, oneIf, type RespReply, ZERO } from "../engine/reply.ts";
import { countSteps, mapSteps, type Steps } from "../engine/steps.ts";
import { readUint48, UINT48, withUint48 } from "../engine/words.ts";
import { addDecimals, formatDecimal, parseDecimal } from "../machine/decimal.ts";
import { formatInt64, isInt64 } from "../machine/int64.ts";
import type { Pair } from "../store/pair.ts";
import {
  cardinality,
  flatReplies,
  MAX_COMPACT,
  memberKey,
  memberOf,
  memberReplies,
  type Members,
  randomMembers,
  replyAffected,
  scanMembers,
} from "./members.ts";
import { float, inPairs, int64 } from "./parse.ts";

const HASH: Members = {
  type: "hash",
  compact: ({ size, tree }) =>
    size > MAX_COMPACT ? undefined : [...tree.items()].sort((a, b) => readUint48(a.value) - readUint48(b.value)),
  replies: (item) => [bulk(memberOf(item)), bulk(item.value.subarray(UINT48))],
};

export const HASH_COMMANDS: readonly DataCommand[] = [
  command(
    "HSET key field value [field value ...]",
    "2.0.0 O(1) write denyoom fast",
    "Sets fields",
    (context, args) => setFields(context, args, "hset"),
  ),
  command(
    "HMSET key field value [field value ...]",
    "2.0.0 O(N) write denyoom fast",
    "Sets fields",
    (context, args) => setFields(context, args, "hmset"),
  ),
  command(
    "HSETNX key field value",
    "2.0.0 O(1) write denyoom fast",
    "Sets a field if it does not exist",
    (context, args) =>
      getField(context.find(args[0], "hash"), args[1]) === undefined ? setFields(context, args, "hsetnx") : ZERO,
  ),
  command(
    "HGET key field",
    "2.0.0 O(1) readonly fast",
    "Returns the value of a field",
    readField((value) => bulk(value)),
  ),
  command(
    "HEXISTS key field",
    "2.0.0 O(1) readonly fast",
    "Returns whether a field exists",
    readField((value) => oneIf(value !== undefined)),
  ),
  command(
    "HSTRLEN key field",
    "3.2.0 O(1) readonly fast",
    "Returns the length of a field's value",
    readField((value) => integer(value?.length ?? 0)),
  ),
  command(
    "HMGET key field [field ...]",
    "2.0.0 O(N) readonly fast",
    "Returns the values of fields",
    function* (context, [key, ...fields]) {
      const hash = context.find(key, "hash");
      return list(yield* mapSteps(fields, (field) => bulk(getField(hash, field))));
    },
  ),
  command(
    "HDEL key field [field ...]",
    "2.0.0 O(N) write fast",
    "Deletes fields",
    function* (context, [key, ...fields]) {
      const hash = context.find(key, "hash");
      const deleted = yield* countSteps(fields, (field) => hash.tree.delete(memberKey(field)) !== undefined);
      return replyAffected(hash, "hdel", deleted);
    },
  ),
  command("HLEN key", "2.0.0 O(1) readonly fast", "Returns the number of fields", cardinality("hash")),
  command("HKEYS key", "2.0.0 O(N) readonly", "Returns all fields", function* (context, [key]) {
    return list(yield* memberReplies(allFields(context, key)));
  }),
  command("HVALS key", "2.0.0 O(N) readonly", "Returns all values", function* (context, [key]) {
    return list(yield* mapSteps(allFields(context, key), ({ value }) => bulk(value.subarray(UINT48))));
  }),
  command("HGETALL key", "2.0.0 O(N) readonly", "Returns all fields and values", function* (context, [key]) {
    return map(yield* flatReplies(allFields(context, key), HASH.replies));
  }),
  command(
    "HINCRBY key field increment",
    "2.0.0 O(1) write denyoom fast",
    "Increments an integer field",
    (context, [key, field, word]) => {
      const by = int64(word);
      const hash = context.findOrCreate(key, "hash");
      const sum = by + int64(getField(hash, field) ?? formatInt64(0n), "hash value is not an integer");
      if (!isInt64(sum)) fail(FAILURES.Overflow);
      setField(context, hash, field, formatInt64(sum));
      hash.changed("hincrby");
      return integer(sum);
    },
  ),
  command(
    "HINCRBYFLOAT key field increment",
    "2.6.0 O(1) write denyoom fast",
    "Increments a decimal field",
    (context, [key, field, word]) => {
      const by = O.toUndefined(parseDecimal(word)) ??
        fail(Number.isFinite(float(word)) ? NOT_A_FLOAT : "value is NaN or Infinity");
      const hash = context.findOrCreate(key, "hash");
      const old = O.toUndefined(parseDecimal(getField(hash, field) ?? formatInt64(0n))) ??
        fail("hash value is not a float");
      const sum = formatDecimal(addDecimals(old, by));
      setField(context, hash, field, sum);
      hash.changed("hincrbyfloat");
      return bulk(sum);
    },
  ),
  command(
    "HRANDFIELD key [count [WITHVALUES]]",
    "6.2.0 O(N) readonly",
    "Returns random fields",
    randomMembers(HASH, "withvalues"),
  ),
  command(
    "HSCAN key cursor [MATCH pattern] [COUNT count]",
    "2.8.0 O(1) readonly",
    "Iterates over fields and values",
    scanMembers(HASH),
  ),
];

export function getField(hash: Collection, field: Bytes): Bytes | undefined {
  hash.chargeLookup();
  return hash.tree.get(memberKey(field))?.subarray(UINT48);
}

function readField(toReply: (value: Bytes | undefined) => RespReply): Handler {
  return (context, [key, field]) => toReply(getField(context.find(key, "hash"), field));
}

function allFields(context: Context, key: Bytes): Iterable<Pair> {
  const hash = context.find(key, "hash");
  return HASH.compact(hash) ?? hash.tree.items();
}

/** Returns whether the field is new. */
function setField({ space }: Context, { tree }: Collection, field: Bytes, value: Bytes): boolean {
  const key = memberKey(field);
  const old = tree.get(key);
  const sequenceNumber = old === undefined ? space.elements.nextNumber() : readUint48(old);
  return tree.put(key, withUint48(sequenceNumber, value));
}

function* setFields(context: Context, [key, ...words]: Args, name: string): Steps<RespReply> {
  const fields = inPairs(words, wrongArity(name));
  const hash = context.findOrCreate(key, "hash");
  const added = yield* countSteps(fields, ({ key, value }) => setField(context, hash, key, value));
  hash.changed("hset");
  return name === "hmset" ? OK : integer(added);
}
