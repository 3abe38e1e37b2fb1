// The error of a failed `dispatch` or `read` of a `replicate` store. This file turns a node's error, or an exception of
// the reducer, into a `StoreError` whose message names the likely cause and what to do about it.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { nodeProblem, type RequestKind } from "../../runtime/http/node_problem.ts";
import type { ProposeError, Status, WhyRejected } from "../../runtime/node/contract/raft_node.ts";
import { Problem, reasonOf, recognizeAcrossCopies } from "../../base/problem.ts";
import { isInstance } from "../../base/realm.ts";
import { nodesInWords } from "../../base/words.ts";
import { NotJson } from "./frozen_json.ts";

/**
 * A failed `dispatch` or `read`. If the reducer threw, `cause` is its exception.
 *
 * @category Start here
 */
export class StoreError extends Problem {
  /** Always `"StoreError"`. */
  override name = "StoreError";
  /** With `OutcomeUnknown`, the action may have been applied or may still be. Any other reason means no effect. */
  readonly reason: "ReducerThrew" | "NotSerializable" | "OutcomeUnknown" | "Timeout" | WhyRejected;

  /** Creates the error. */
  constructor(reason: StoreError["reason"], message: string, cause?: unknown) {
    super(message);
    this.reason = reason;
    if (cause !== undefined) this.cause = cause;
  }
}

recognizeAcrossCopies(StoreError, "StoreError");

/** The errors that `rolloutTimeout` has made. */
const rolloutTimeouts = new WeakSet<object>();

/** The error of an action that has waited in vain for a rollout. A job that ends with it has not failed. */
export function rolloutTimeout(message: string): StoreError {
  const error = new StoreError("Timeout", message);
  rolloutTimeouts.add(error);
  return error;
}

export function isRolloutTimeout(error: unknown): boolean {
  return rolloutTimeouts.has(Object(error));
}

/** Explains a final failure. `isUncertain` says that an attempt may have been applied. With `status`, a timeout names its likely cause. */
export function storeError(
  error: ProposeError,
  kind: RequestKind,
  isUncertain: boolean,
  status?: () => Status,
): StoreError {
  const failure = (reason: StoreError["reason"], message: string): StoreError =>
    isUncertain
      ? new StoreError("OutcomeUnknown", `The action may or may not have been applied. ${message}`)
      : new StoreError(reason, message);
  const reason = error.type === "Rejected" ? error.reason : "Timeout";
  // A write first waits until this process has caught up, and reports NoLeader if that takes too long.
  if (reason === "NoLeader" && kind === "write" && status !== undefined && hasFallenBehind(status())) {
    return failure("DiskFull", OWN_DISK_FULL);
  }
  const what = reason === "NoLeader" ? NO_LEADER : nodeProblem(error, kind).error.message;
  const message = error.type === "Timeout" && status !== undefined ? `${what} ${explainTimeout(status())}` : what;
  return failure(reason, message);
}

const OWN_DISK_FULL =
  "This process has fallen behind because its disk is nearly full. Use another process, or make room on this one.";

/** Whether this process's disk is below its reserve of free space, and the leader has continued without it. */
function hasFallenBehind({ applied, disk, diskFull = [], id, lead, members }: Status): boolean {
  const leader = members.find((member) => member.id === O.toNullable(lead));
  // A voter that blocks writes is still needed, so the leader does not leave it behind.
  const isLow = disk !== undefined && disk.freeBytes < disk.reserveBytes && !diskFull.includes(id);
  return isLow && leader !== undefined && leader.connected && (leader.applied ?? 0) > applied;
}

const CHECK_MAJORITY = "Check that a majority of its processes is running and connected.";

const NO_LEADER = `The cluster has no leader. ${CHECK_MAJORITY}`;

/** A process may still know a leader for a second or two after the majority is lost. */
function explainTimeout(status: Status): string {
  if (hasFallenBehind(status)) return OWN_DISK_FULL;
  const { configuration: { voters }, lead, members } = status;
  const absent = members.filter(({ connected, id }) => !connected && voters.includes(id)).map(({ id }) => id);
  const unreachable = absent.length === 0 ? "" : ` This process cannot connect to ${nodesInWords(absent)}.`;
  if (O.isNone(lead)) return NO_LEADER + unreachable;
  return `The cluster did not confirm it in time. ${CHECK_MAJORITY}${unreachable}`;
}

const MAX_MESSAGE_LENGTH = 1_000;

/** Matches the errors of V8 and JavaScriptCore for writes to a frozen object. */
const FROZEN_WRITE = /read.?only|not extensible|delete property/i;

/** Describes an exception from the user's reducer, or from validating its result. */
export function reducerError(thrown: unknown): StoreError {
  const message = E.toUnion(E.tryCatch(() => reasonOf(thrown).slice(0, MAX_MESSAGE_LENGTH), () => "unknown error"));
  if (thrown instanceof NotJson) {
    return new StoreError("NotSerializable", `The reducer's result is invalid: ${message}`, thrown);
  }
  const isMutation = isInstance(thrown, TypeError) && FROZEN_WRITE.test(message);
  const advice = isMutation ? "The reducer must return a new state instead of modifying the old one: " : "";
  return new StoreError("ReducerThrew", advice + message, thrown);
}
