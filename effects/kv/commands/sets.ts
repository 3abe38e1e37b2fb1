// The Redis commands for sets. A set is a tree with `memberKey(member)` as keys, and empty values.
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { equalBytes } from "../../base/bytes.ts";
import type { Args, Collection, Context, DataCommand, Handler } from "../engine/context.ts";
import { command } from "../engine/definition.ts";
import { fail, SYNTAX_ERROR } from "../engine/errors.ts";
import { bulk, integer, list, NIL, ONE, oneIf, set, ZERO } from "../engine/reply.ts";
import { countSteps, mapSteps, sortSteps, type Steps } from "../engine/steps.ts";
import {
  byKey,
  cardinality,
  memberKey,
  memberOf,
  memberReplies,
  type Members,
  randomMembers,
  replyAffected,
  sample,
  scanMembers,
  sortedIntegers,
} from "./members.ts";
import { atLeast } from "./parse.ts";
import { combineMembers, parseLimit, type SetOperation } from "./set_operations.ts";

const SET: Members = {
  type: "set",
  compact: (found) => sortedIntegers(found),
  replies: (item) => [bulk(memberOf(item))],
};

export const SET_COMMANDS: readonly DataCommand[] = [
  command(
    "SADD key member [member ...]",
    "1.0.0 O(1) write denyoom fast",
    "Adds members",
    function* (context, [key, ...members]) {
      const target = context.findOrCreate(key, "set");
      return replyAffected(target, "sadd", yield* countSteps(members, (member) => add(target, member)));
    },
  ),
  command(
    "SREM key member [member ...]",
    "1.0.0 O(N) write fast",
    "Removes members",
    function* (context, [key, ...members]) {
      const found = context.find(key, "set");
      const removed = yield* countSteps(members, (member) => found.tree.delete(memberKey(member)) !== undefined);
      return replyAffected(found, "srem", removed);
    },
  ),
  command("SCARD key", "1.0.0 O(1) readonly fast", "Returns the number of members", cardinality("set")),
  command(
    "SISMEMBER key member",
    "1.0.0 O(1) readonly fast",
    "Returns whether a member exists",
    (context, [key, member]) => oneIf(has(context.find(key, "set"), member)),
  ),
  command(
    "SMISMEMBER key member [member ...]",
    "6.2.0 O(N) readonly fast",
    "Returns whether each member exists",
    function* (context, [key, ...members]) {
      const found = context.find(key, "set");
      return list(yield* mapSteps(members, (member) => oneIf(has(found, member))));
    },
  ),
  command("SMEMBERS key", "1.0.0 O(N) readonly", "Returns all members", replyCombined("inter")),
  command(
    "SMOVE source destination member",
    "1.0.0 O(1) write fast",
    "Moves a member to another set",
    (context, [key, destination, member]) => {
      const source = context.find(key, "set");
      if (!source.exists) return ZERO;
      const target = context.findOrCreate(destination, "set");
      if (equalBytes(key, destination)) return oneIf(has(source, member));
      if (source.tree.delete(memberKey(member)) === undefined) return ZERO;
      source.changed("srem");
      if (add(target, member)) target.changed("sadd");
      return ONE;
    },
  ),
  command(
    "SPOP key [count]",
    "1.0.0 O(1) write fast",
    "Removes and returns random members",
    function* (context, [key, word, extra]) {
      if (extra !== undefined) fail(SYNTAX_ERROR);
      const count = word && atLeast(0, word);
      const source = context.find(key, "set");
      const items = yield* sample(context, source, count ?? 1);
      yield* mapSteps(items, ({ key }) => source.tree.delete(key));
      if (items.length > 0) source.changed("spop");
      const members = yield* memberReplies(items);
      return count === undefined ? members[0] ?? NIL : set(members);
    },
  ),
  command("SRANDMEMBER key [count]", "1.0.0 O(1) readonly", "Returns random members", randomMembers(SET)),
  command(
    "SSCAN key cursor [MATCH pattern] [COUNT count]",
    "2.8.0 O(1) readonly",
    "Iterates over members",
    scanMembers(SET),
  ),
  command("SINTER key [key ...]", "1.0.0 O(N*M) readonly", "Returns the intersection of sets", replyCombined("inter")),
  command("SUNION key [key ...]", "1.0.0 O(N) readonly", "Returns the union of sets", replyCombined("union")),
  command("SDIFF key [key ...]", "1.0.0 O(N) readonly", "Returns the difference of sets", replyCombined("diff")),
  command(
    "SINTERSTORE destination key [key ...]",
    "1.0.0 O(N*M) write denyoom",
    "Stores the intersection of sets",
    storeCombined("inter"),
  ),
  command(
    "SUNIONSTORE destination key [key ...]",
    "1.0.0 O(N) write denyoom",
    "Stores the union of sets",
    storeCombined("union"),
  ),
  command(
    "SDIFFSTORE destination key [key ...]",
    "1.0.0 O(N) write denyoom",
    "Stores the difference of sets",
    storeCombined("diff"),
  ),
  command(
    "SINTERCARD numkeys key [key ...] [LIMIT limit]",
    "7.0.0 O(N*M) readonly movablekeys",
    "Returns the size of an intersection",
    function* (context, [numkeys, ...rest]) {
      const count = atLeast(1, numkeys, "numkeys should be greater than 0");
      if (count > rest.length) fail("Number of keys can't be greater than number of args");
      const limit = parseLimit(rest.slice(count));
      const sources = yield* setsAt(context, rest.slice(0, count));
      const intersection = yield* combineMembers("inter", sources, limit);
      return integer(intersection.length);
    },
  ),
];

function has({ tree }: Collection, member: Bytes): boolean {
  return tree.get(memberKey(member)) !== undefined;
}

function add(target: Collection, member: Bytes): boolean {
  return !has(target, member) && target.tree.put(memberKey(member), NO_BYTES);
}

function setsAt(context: Context, keys: Args): Steps<Collection[]> {
  return mapSteps(keys, (key) => context.find(key, "set"));
}

function replyCombined(operation: SetOperation): Handler {
  return function* (context, keys) {
    const items = yield* combineMembers(operation, yield* setsAt(context, keys));
    return set(yield* memberReplies(items));
  };
}

function storeCombined(operation: SetOperation): Handler {
  return function* (context, [destination, ...keys]) {
    const items = yield* combineMembers(operation, yield* setsAt(context, keys));
    const target = context.create(destination, "set");
    if (!target.fillsPages) yield* mapSteps(items, ({ key }) => target.tree.put(key, NO_BYTES));
    else yield* target.tree.fill(yield* sortSteps(items, byKey));
    target.changed(`s${operation}store`);
    return integer(items.length);
  };
}
