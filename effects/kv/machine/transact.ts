// Executes typed commands atomically: a transaction, or a single command that may exceed the memory limit. The journal
// records how to undo each write, and rolls the writes back after a failure.
import * as O from "fp-ts/lib/Option.js";
import { LimitExceeded } from "../engine/errors.ts";
import { complete, type Steps } from "../engine/steps.ts";
import { MAX_REPLY_BYTES, readKeys, totalLength } from "./answer_query.ts";
import type { KeySpace } from "./key_space.ts";
import type { Executed, Expectation, Failed, Transaction } from "./command.ts";
import { isQuery } from "./transaction_codec.ts";
import { execute, isSameValue, type SingleCommand, type SingleReply } from "./execute.ts";

const TOO_LARGE: Failed = { type: "Failed", reason: "TooLong" };

/** A transaction that exceeds the memory limit is always rolled back, and its last reply is that failure. */
export function* transact(space: KeySpace, transaction: Transaction): Steps<Executed> {
  for (const [unexpected, expectation] of transaction.expected.entries()) {
    if (!preconditionHolds(space, expectation)) return { type: "Executed", executed: false, replies: [], unexpected };
    yield;
  }
  const replies: StepReply[] = [];
  const executed = yield* atomically(space, runSteps(space, transaction, replies), (executed) => executed);
  if (executed === undefined) return { type: "Executed", executed: false, replies: [...replies, TOO_LARGE] };
  return { type: "Executed", executed, replies };
}

type StepReply = Executed["replies"][number];

/**
 * Runs the steps, and returns false if one has failed the whole transaction. It appends to `replies`, so that the caller
 * has the replies so far even if a step exceeds the memory limit and throws.
 */
function* runSteps(space: KeySpace, { steps, allOrNothing }: Transaction, replies: StepReply[]): Steps<boolean> {
  let readBytes = 0;
  for (const step of steps) {
    if (step.type === "Get") readBytes += yield* totalLength(space, step);
    let reply: StepReply;
    if (step.type === "Get" && readBytes > MAX_REPLY_BYTES) reply = TOO_LARGE;
    else if (isQuery(step)) reply = yield* readKeys(space, step);
    else reply = yield* complete(execute(space, step));
    replies.push(reply);
    if (allOrNothing && reply.type === "Failed") return false;
    yield;
  }
  return true;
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
  if (value === undefined) return true;
  return isSameValue(space.get("default", key), value) && !space.isCollection("default", key);
}
