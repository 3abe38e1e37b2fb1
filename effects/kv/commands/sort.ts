/**
 * Sorts lists, sets and sorted sets.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { compareBytes, concatBytes } from "../../runtime/bytes.ts";
import type { Args, Context, DataCommand } from "../engine/context.ts";
import { command } from "../engine/definition.ts";
import { bulk, integer, list, type RespReply } from "../engine/reply.ts";
import { mapSteps, sortSteps, type Steps } from "../engine/steps.ts";
import { asLatin1, fromLatin1 } from "../engine/words.ts";
import { getField } from "./hashes.ts";
import { insertElement } from "./lists.ts";
import { memberOf } from "./members.ts";
import { float, int, parseOptions } from "./parse.ts";
import { readRanks } from "./sorted_sets/scores.ts";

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
  let [by, offset, count, direction, isAlpha, isUnsorted] = ["#", 0, -1, 1, false, false];
  const [patterns, destinations]: [string[], Bytes[]] = [[], []];
  parseOptions(words, {
    asc: () => direction = 1,
    desc: () => direction = -1,
    alpha: () => isAlpha = true,
    limit: (first, length) => [offset, count] = [Math.max(0, int(first)), int(length)],
    by: (pattern) => isUnsorted = !(by = asLatin1(pattern)).includes("*") || isUnsorted,
    get: (pattern) => patterns.push(asLatin1(pattern)),
    store: mayStore && ((destination) => destinations[0] = destination),
  });
  let elements = yield* elementsOf(context, key);
  if (isUnsorted && context.space.describe(key)?.type === "set") [by, isAlpha, isUnsorted] = ["#", true, false];
  if (!isUnsorted) {
    const rows = yield* mapSteps(elements, (element) => {
      const value = dereference(context, by, element);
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
  for (const element of elements.slice(offset, count < 0 ? undefined : offset + count)) {
    for (const pattern of patterns.length > 0 ? patterns : ["#"]) {
      context.space.journal.charge(pattern.length);
      yield void values.push(dereference(context, pattern, element));
    }
  }
  if (destinations.length === 0) return list(values.map(bulk));
  const target = context.create(destinations[0], "list");
  yield* mapSteps(values, (value) => insertElement(target, target.size, value ?? NO_BYTES));
  target.changed("sortstore");
  return integer(values.length);
}

function* elementsOf(context: Context, key: Bytes): Steps<Bytes[]> {
  const type = context.space.describe(key)?.type;
  const source = context.find(key, type === "set" || type === "zset" ? type : "list");
  if (type === "zset") return (yield* readRanks(source, [0, source.size])).map(({ member }) => member);
  return yield* mapSteps(source.tree.items(), (item) => type === "set" ? memberOf(item) : item.value);
}

/** Resolves `#`, `prefix*suffix` or `prefix*suffix->field` for one element. */
function dereference(context: Context, pattern: string, element: Bytes): Bytes | undefined {
  const [, prefix, suffix, field] = /^([^*]*)\*(.*?)(?:->(.+))?$/s.exec(pattern) ?? [];
  if (prefix === undefined) return pattern === "#" ? element : undefined;
  const key = concatBytes([fromLatin1(prefix), element, fromLatin1(suffix)]);
  if (field === undefined) return O.toUndefined(context.space.get("default", key));
  return context.space.describe(key)?.type === "hash"
    ? getField(context.find(key, "hash"), fromLatin1(field))
    : undefined;
}
