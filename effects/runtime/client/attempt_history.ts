// Sums up the failed attempts of a request, to choose its final error. A command is only reported as rejected if none
// of its attempts can have taken effect.
import type { ClientError, Failure, NodeRequest } from "./attempt.ts";

const NOT_SENT: Failure = {
  reason: "Aborted",
  message: "The request timed out or was aborted, or the client was closed, before it was sent.",
  executed: "no",
  retry: "never",
};

/** A summary of the failed attempts of one request. */
export interface AttemptHistory {
  /** The most informative failure. */
  readonly last: Failure;
  /** The start time of the first attempt that may have taken effect, or `Infinity` if none has. */
  readonly uncertainSince: number;
}

export const NO_ATTEMPTS: AttemptHistory = { last: NOT_SENT, uncertainSince: Infinity };

/** Adds the failure of an attempt that began at `startedAt`. */
export function recordFailure(
  { last, uncertainSince }: AttemptHistory,
  failure: Failure,
  { path }: Pick<NodeRequest, "path">,
  startedAt: number,
): AttemptHistory {
  const { executed, reason } = failure;
  // A node's response is more informative than a connection error, and the first timeout more than later, shorter ones.
  const isFromNode = reason !== "Unreachable" && (reason !== "Aborted" || executed === "no");
  const isMoreInformative = last === NOT_SENT || isFromNode || (executed === "perhaps" && last.executed === "no");
  // Reads have no side effects, so earlier attempts do not matter. A failed command is the outcome of all its attempts.
  const before = path === "read" || reason === "CommandFailed" ? Infinity : uncertainSince;
  return {
    last: isMoreInformative ? failure : last,
    uncertainSince: Math.min(before, executed === "perhaps" ? startedAt : Infinity),
  };
}

/** Whether a node rejected the request and no attempt can have taken effect. */
export function isDefinitelyRejected({ last, uncertainSince }: AttemptHistory): boolean {
  return last !== NOT_SENT && last.reason !== "Unreachable" && !isUncertain({ last, uncertainSince });
}

/** Whether a command may have taken effect, or a read timed out. */
function isUncertain({ last, uncertainSince }: AttemptHistory): boolean {
  return uncertainSince < Infinity || last.executed === "perhaps";
}

/** Builds the final error. `uncertainType` is its type if the outcome is uncertain. */
export function errorOf(history: AttemptHistory, uncertainType: "Unknown" | "Timeout"): ClientError {
  const { code, message, reason } = history.last;
  if (isUncertain(history)) return { type: uncertainType, message };
  return { type: "Rejected", reason, message, ...code !== undefined && { code } };
}
