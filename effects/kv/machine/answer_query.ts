// Answers the typed queries, such as `Get` and `Scan`, from the key space. The HTTP API and programs send them. Redis
// reads go through `../engine/engine.ts` instead. The functions are generators, so that a query of many keys can pause.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { isInstance } from "../../base/realm.ts";
import { awaited, mapSteps, type Steps } from "../engine/steps.ts";
import type { KeySpace } from "./key_space.ts";
import type {
  Answers,
  AskAll,
  Deadlines,
  Get,
  GetDeadlines,
  GetExpired,
  GetLengths,
  KvAnswer,
  KvQuery,
  Lengths,
  Read,
  Scan,
  ScannedPairs,
  Values,
} from "./query.ts";

const MAX_SCAN_PAIRS = 10_000;

/** The most that one request or transaction may return. All of it is held in memory at once. */
export const MAX_REPLY_BYTES: number = 64 << 20;

export function* answerQuery(space: KeySpace, query: Exclude<KvQuery, Read | GetExpired>): Steps<KvAnswer> {
  switch (query.type) {
    case "Scan":
      return yield* scan(space, query);
    case "CountKeys": {
      const size = { type: "Size", count: yield* space.count(query.cf) } as const;
      return query.withTtls && query.cf === "default" ? { ...size, ttls: yield* space.ttls() } : size;
    }
    case "AskAll":
      return yield* answerAll(space, query);
    default:
      return yield* readKeys(space, query);
  }
}

function* answerAll(space: KeySpace, { queries }: AskAll): Steps<Answers> {
  const answers: Answers["answers"][number][] = [];
  let bytes = 0;
  for (const query of queries) {
    if (query.type === "Get") bytes += yield* totalLength(space, query);
    if (bytes > MAX_REPLY_BYTES) throw new Error(`the values total more than ${MAX_REPLY_BYTES >> 20} MiB`);
    // Inside `AskAll`, the options of a `Get` are ignored.
    const plain: typeof query = query.type === "Get" ? { type: "Get", cf: query.cf, keys: query.keys } : query;
    answers.push(yield* readKeys(space, plain));
  }
  return { type: "Answers", answers };
}

export function* readKeys(
  space: KeySpace,
  query: Get | GetLengths | GetDeadlines,
): Steps<Values | Lengths | Deadlines> {
  const { cf, keys } = query;
  switch (query.type) {
    case "Get":
      return yield* getValues(space, query);
    case "GetLengths":
      return { type: "Lengths", lengths: yield* mapSteps(keys, (key) => space.lengthOf(cf, key)) };
    case "GetDeadlines":
      return {
        type: "Deadlines",
        deadlines: yield* mapSteps(keys, (key) => O.fromNullable(space.describe(key)?.deadline)),
      };
  }
}

export function* totalLength(space: KeySpace, { cf, keys }: Get): Steps<number> {
  const lengths = yield* mapSteps(keys, (key) => O.toUndefined(space.lengthOf(cf, key)) ?? 0);
  return lengths.reduce((sum, length) => sum + length, 0);
}

function* getValues(space: KeySpace, { cf, keys, maxBytes = Infinity, withDeadline }: Get): Steps<Values> {
  const values: Option<Bytes>[] = [];
  let answer: Values = { type: "Values", values };
  for (const key of keys) {
    const value = space.get(cf, key);
    if (O.isSome(value)) maxBytes -= value.value.length;
    if (maxBytes < 0 && values.length > 0) break;
    if (O.isNone(value) && space.isCollection(cf, key)) answer = { ...answer, wrongType: true };
    values.push(value);
    if (values.length < keys.length) yield;
  }
  const deadline = withDeadline && cf === "default" && keys.length === 1 ? space.deadlineOf(keys[0]) : O.none;
  return O.isSome(deadline) ? { ...answer, deadline: deadline.value } : answer;
}

function* scan(space: KeySpace, { cf, start, limit, withDeadlines }: Scan): Steps<ScannedPairs> {
  const found = space.store.scan(cf, start, limit > 0 ? Math.min(Math.floor(limit), MAX_SCAN_PAIRS) : 0);
  const page = isInstance(found, Promise) ? yield* awaited(found) : found;
  const isHidden = yield* mapSteps(
    page.pairs,
    ({ key, value }) => space.isExpired(cf, key) || space.isCollection(cf, key, value),
  );
  const pairs = page.pairs.filter((_, i) => !isHidden[i]);
  if (!withDeadlines || cf !== "default") return { ...page, pairs };
  return { ...page, pairs, deadlines: yield* mapSteps(pairs, ({ key }) => space.deadlineOf(key)) };
}
