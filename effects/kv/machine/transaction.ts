// Executes the typed commands that may have to be rolled back.
import * as O from "fp-ts/lib/Option.js";
import { LimitExceeded } from "../engine/errors.ts";
import { complete, type Steps } from "../engine/steps.ts";
import { MAX_REPLY_BYTES, readKeys, totalLength } from "./answer_query.ts";
import type { Executed, Expectation, Failed, Transaction } from "./command.ts";
import { execute, isSameValue, type SingleCommand, type SingleReply } from "./execute.ts";
import type { KeySpace } from "./key_space.ts";
import { isQuery } from "./transaction_codec.ts";

const TOO_LARGE: Failed = { type: "Failed", reason: "TooLong" };

/** A transaction that exceeds the memory limit is always rolled back, and its last reply is that failure. */
export function* transact(space: KeySpace, { expected, steps, allOrNothing }: Transaction): Steps<Executed> {
  for (const [unexpected, expectation] of expected.entries()) {
    if (!preconditionHolds(space, expectation)) return { type: "Executed", executed: false, replies: [], unexpected };
    yield;
  }
  const replies: Executed["replies"][number][] = [];
  function* run(): Steps<boolean> {
    let readBytes = 0;
    for (const step of steps) {
      if (step.type === "Get") readBytes += yield* totalLength(space, step);
      if (step.type === "Get" && readBytes > MAX_REPLY_BYTES) replies.push(TOO_LARGE);
      else replies.push(isQuery(step) ? yield* readKeys(space, step) : yield* complete(execute(space, step)));
      if (allOrNothing && replies.at(-1)?.type === "Failed") return false;
      yield;
    }
    return true;
  }
  const executed = yield* atomically(space, run(), (executed) => executed);
  return {
    type: "Executed",
    executed: executed ?? false,
    replies: executed === undefined ? [...replies, TOO_LARGE] : replies,
  };
}

/** Executes a command that may need much more memory than its own size. */
export function* executeLimited(space: KeySpace, command: SingleCommand): Steps<SingleReply> {
  function* run(): Steps<SingleReply> {
    return yield* complete(execute(space, command));
  }
  return (yield* atomically(space, run(), () => true)) ?? TOO_LARGE;
}

/** Rolls `work` back unless `isKept` accepts its result. Returns undefined if it exceeded the memory limit. */
function* atomically<A>(space: KeySpace, work: Steps<A>, isKept: (result: A) => boolean): Steps<A | undefined> {
  const { journal, limits } = space;
  let result: A | undefined;
  journal.beginTyped(limits.current);
  try {
    result = yield* work;
  } catch (cause) {
    if (!(cause instanceof LimitExceeded)) throw cause;
  }
  if (result !== undefined && isKept(result)) journal.commit();
  else yield* journal.rollBack();
  return result;
}

function preconditionHolds(space: KeySpace, { key, exists, value, deadline }: Expectation): boolean {
  if (exists && !space.has("default", key)) return false;
  if (deadline !== undefined && O.toUndefined(space.deadlineOf(key)) !== O.toUndefined(deadline)) return false;
  return value === undefined || isSameValue(space.get("default", key), value) && !space.isCollection("default", key);
}
