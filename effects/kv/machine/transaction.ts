/**
 * Executes typed transactions.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { complete, type Steps } from "../engine/steps.ts";
import { MAX_REPLY_BYTES, readKeys, totalLength } from "./answer_query.ts";
import type { Executed, Expectation, Transaction } from "./command.ts";
import { execute, isSameValue } from "./execute.ts";
import type { KeySpace } from "./key_space.ts";
import { isQuery } from "./transaction_codec.ts";

export function* transact(space: KeySpace, { expected, steps, allOrNothing }: Transaction): Steps<Executed> {
  for (const [unexpected, expectation] of expected.entries()) {
    if (!preconditionHolds(space, expectation)) return { type: "Executed", executed: false, replies: [], unexpected };
    yield;
  }
  if (allOrNothing) space.journal.begin(false);
  const replies: Executed["replies"][number][] = [];
  let readBytes = 0;
  for (const step of steps) {
    if (step.type === "Get") readBytes += yield* totalLength(space, step);
    if (step.type === "Get" && readBytes > MAX_REPLY_BYTES) replies.push({ type: "Failed", reason: "TooLong" });
    else replies.push(isQuery(step) ? yield* readKeys(space, step) : yield* complete(execute(space, step)));
    if (allOrNothing && replies.at(-1)?.type === "Failed") {
      yield* space.journal.rollBack();
      return { type: "Executed", executed: false, replies };
    }
    yield;
  }
  space.journal.commit();
  return { type: "Executed", executed: true, replies };
}

function preconditionHolds(space: KeySpace, { key, exists, value, deadline }: Expectation): boolean {
  if (exists && !space.has("default", key)) return false;
  if (deadline !== undefined && O.toUndefined(space.deadlineOf(key)) !== O.toUndefined(deadline)) return false;
  return value === undefined || isSameValue(space.get("default", key), value) && !space.isCollection("default", key);
}
