// The Redis commands `SORT` and `SORT_RO`, for lists, sets and sorted sets.
//
// The options `BY` and `GET` take a pattern that names another value for each element: `#` is the element itself,
// `prefix*suffix` is the string at the key with the element in place of `*`, and `prefix*suffix->field` is a field of
// the hash at that key.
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
    (context, args) => sort(context, args[0], parseSortOptions(args.slice(1), { mayStore: true })),
  ),
  command(
    `SORT_RO key ${OPTIONS}`,
    "7.0.0 O(N+M*log(M)) readonly movablekeys",
    "Returns sorted elements",
    (context, args) => sort(context, args[0], parseSortOptions(args.slice(1), { mayStore: false })),
  ),
];

interface SortOptions {
  /** The pattern for the values that are compared. */
  by: string;
  /** Set by a `BY` pattern without `*`, which turns sorting off. */
  isUnsorted: boolean;
  /** Compares bytes instead of numbers. */
  isAlpha: boolean;
  direction: 1 | -1;
  offset: number;
  /** Negative for no limit. */
  count: number;
  readonly getPatterns: string[];
  destination?: Bytes;
}

function parseSortOptions(words: Args, { mayStore }: { readonly mayStore: boolean }): SortOptions {
  const options: SortOptions = {
    by: "#",
    isUnsorted: false,
    isAlpha: false,
    direction: 1,
    offset: 0,
    count: -1,
    getPatterns: [],
  };
  parseOptions(words, {
    asc: () => options.direction = 1,
    desc: () => options.direction = -1,
    alpha: () => options.isAlpha = true,
    limit: (offset, count) => {
      options.offset = Math.max(0, int(offset));
      options.count = int(count);
    },
    by: (pattern) => {
      options.by = asLatin1(pattern);
      if (!options.by.includes("*")) options.isUnsorted = true;
    },
    get: (pattern) => options.getPatterns.push(asLatin1(pattern)),
    store: mayStore && ((destination) => options.destination = destination),
  });
  return options;
}

function* sort(context: Context, key: Bytes, options: SortOptions): Steps<RespReply> {
  const { count, destination, offset } = options;
  const elements = yield* orderedElements(context, key, options);
  const selected = elements.slice(offset, count < 0 ? undefined : offset + count);
  const values = yield* lookUpValues(context, selected, options.getPatterns);
  if (destination === undefined) return list(values.map(bulk));

  const target = context.create(destination, "list");
  if (target.fillsPages) yield* target.tree.fill(values.map((value = NO_BYTES) => ({ key: NO_BYTES, value })));
  else yield* mapSteps(values, (value) => insertElement(target, target.size, value ?? NO_BYTES));
  target.changed("sortstore");
  return integer(values.length);
}

function* orderedElements(context: Context, key: Bytes, options: SortOptions): Steps<Bytes[]> {
  const elements = yield* elementsOf(context, key);
  if (!options.isUnsorted) return yield* sortElements(context, elements, options);
  // A set has no order of its own, so it is sorted anyway.
  if (context.space.describe(key)?.type === "set") {
    return yield* sortElements(context, elements, { ...options, by: "#", isAlpha: true });
  }
  return options.direction < 0 ? elements.reverse() : elements;
}

/** Sorts by a numeric score, and then by the bytes of a label. With `ALPHA`, the score only puts missing values first. */
function* sortElements(context: Context, elements: Args, { by, direction, isAlpha }: SortOptions): Steps<Bytes[]> {
  const weightOf = lookupOf(context, by);
  context.space.journal.borrow(ROW_BYTES * elements.length);
  const rows = yield* mapSteps(elements, (element) => {
    const weight = weightOf(element);
    if (isAlpha) return { element, score: weight === undefined ? 0 : 1, label: weight ?? NO_BYTES };
    const score = weight?.length ? float(weight, "One or more scores can't be converted into double") : 0;
    return { element, score, label: element };
  });
  const sorted = yield* sortSteps(rows, (a, b) => direction * (a.score - b.score || compareBytes(a.label, b.label)));
  return sorted.map(({ element }) => element);
}

/** The value of each `GET` pattern for each element. Without patterns, the elements themselves. */
function* lookUpValues(context: Context, elements: Args, getPatterns: readonly string[]): Steps<(Bytes | undefined)[]> {
  const hasPatterns = getPatterns.length > 0;
  const lookups = (hasPatterns ? getPatterns : ["#"]).map((pattern) => ({
    pattern,
    lookUp: lookupOf(context, pattern),
  }));
  const values: (Bytes | undefined)[] = [];
  for (const element of elements) {
    for (const { pattern, lookUp } of lookups) {
      context.space.journal.charge(pattern.length);
      if (hasPatterns) context.space.journal.borrow(ITEM_BYTES + element.length);
      values.push(lookUp(element));
      yield;
    }
  }
  return values;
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
