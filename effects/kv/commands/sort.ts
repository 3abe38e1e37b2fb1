// Sorts lists, sets and sorted sets.
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { compareBytes, concatBytes } from "../../base/bytes.ts";
import type { Args, Context, DataCommand } from "../engine/context.ts";
import { command } from "../engine/definition.ts";
import { bulk, integer, list, type RespReply } from "../engine/reply.ts";
import { mapSteps, sortSteps, type Steps } from "../engine/steps.ts";
import { asLatin1, fromLatin1 } from "../engine/words.ts";
import { ITEM_BYTES } from "../machine/tree.ts";
import { getField } from "./hashes.ts";
import { insertElement } from "./lists.ts";
import { memberOf } from "./members.ts";
import { float, int, parseOptions } from "./parse.ts";
import { readRanks } from "./sorted_sets/scores.ts";

/** The memory of an element's score and its places in the merge sort. */
const ROW_BYTES = 96;
const OPTIONS = "[BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]";

export const SORT_COMMANDS: readonly DataCommand[] = [
  command(
    `SORT key ${OPTIONS} [STORE destination]`,
    "1.0.0 O(N+M*log(M)) write denyoom movablekeys",
    "Returns or stores sorted elements",
    (context, args) => sort(context, args, true),
  ),
  command(
    `SORT_RO key ${OPTIONS}`,
    "7.0.0 O(N+M*log(M)) readonly movablekeys",
    "Returns sorted elements",
    (context, args) => sort(context, args, false),
  ),
];

function* sort(context: Context, [key, ...words]: Args, mayStore: boolean): Steps<RespReply> {
  let by = "#";
  let offset = 0;
  let count = -1;
  let direction = 1;
  let isAlpha = false;
  let isUnsorted = false;
  const patterns: string[] = [];
  const destinations: Bytes[] = [];
  parseOptions(words, {
    asc: () => direction = 1,
    desc: () => direction = -1,
    alpha: () => isAlpha = true,
    limit: (first, length) => {
      offset = Math.max(0, int(first));
      count = int(length);
    },
    by: (pattern) => {
      by = asLatin1(pattern);
      if (!by.includes("*")) isUnsorted = true;
    },
    get: (pattern) => patterns.push(asLatin1(pattern)),
    store: mayStore && ((destination) => destinations[0] = destination),
  });
  let elements = yield* elementsOf(context, key);
  if (isUnsorted && context.space.describe(key)?.type === "set") {
    by = "#";
    isAlpha = true;
    isUnsorted = false;
  }
  if (!isUnsorted) {
    const weightOf = lookupOf(context, by);
    context.space.journal.borrow(ROW_BYTES * elements.length);
    const rows = yield* mapSteps(elements, (element) => {
      const value = weightOf(element);
      if (isAlpha) return { element, score: value === undefined ? 0 : 1, label: value ?? NO_BYTES };
      return {
        element,
        score: value?.length ? float(value, "One or more scores can't be converted into double") : 0,
        label: element,
      };
    });
    const sorted = yield* sortSteps(rows, (a, b) => direction * (a.score - b.score || compareBytes(a.label, b.label)));
    elements = sorted.map(({ element }) => element);
  } else if (direction < 0) elements.reverse();
  const values: (Bytes | undefined)[] = [];
  const lookups = (patterns.length > 0 ? patterns : ["#"]).map((one) => [one.length, lookupOf(context, one)] as const);
  for (const element of elements.slice(offset, count < 0 ? undefined : offset + count)) {
    for (const [length, lookUp] of lookups) {
      context.space.journal.charge(length);
      if (patterns.length > 0) context.space.journal.borrow(ITEM_BYTES + element.length);
      values.push(lookUp(element));
      yield;
    }
  }
  if (destinations.length === 0) return list(values.map(bulk));
  const target = context.create(destinations[0], "list");
  if (target.fillsPages) yield* target.tree.fill(values.map((value = NO_BYTES) => ({ key: NO_BYTES, value })));
  else yield* mapSteps(values, (value) => insertElement(target, target.size, value ?? NO_BYTES));
  target.changed("sortstore");
  return integer(values.length);
}

function* elementsOf(context: Context, key: Bytes): Steps<Bytes[]> {
  const type = context.space.describe(key)?.type;
  const source = context.find(key, type === "set" || type === "zset" ? type : "list");
  if (type === "zset") return (yield* readRanks(source, [0, source.size])).map(({ member }) => member);
  return yield* mapSteps(source.tree.items(), (item) => type === "set" ? memberOf(item) : item.value);
}

/** The function that resolves `#`, `prefix*suffix` or `prefix*suffix->field` for an element. */
function lookupOf(context: Context, pattern: string): (element: Bytes) => Bytes | undefined {
  const [, ...parts] = /^([^*]*)\*(.*?)(?:->(.+))?$/s.exec(pattern) ?? [];
  if (parts.length === 0) return (element) => pattern === "#" ? element : undefined;
  const [prefix, suffix, field] = parts.map((part) => fromLatin1(part ?? ""));
  return (element) => {
    const key = concatBytes([prefix, element, suffix]);
    if (field.length === 0) return O.toUndefined(context.space.get("default", key));
    return context.space.describe(key)?.type === "hash" ? getField(context.find(key, "hash"), field) : undefined;
  };
}
