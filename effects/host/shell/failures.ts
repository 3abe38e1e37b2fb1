// How a request ends, and what a failure says to the user.
import { E } from "../../../core/fp_ts.ts";
import { MAX_WAITING } from "../../../core/host/forwarding/protocol.ts";
import type { Doubt, Refusal } from "../../../core/host/forwarding/sender.ts";
import type { HostFailure } from "./api.ts";

/** A request's result, or a failure whose other fields have their defaults. */
export type Outcome<A> = E.Either<Pick<HostFailure, "type"> & Partial<HostFailure>, A>;

export const MESSAGES: Readonly<Record<HostFailure["type"], string>> = {
  NotLeader: "This node is not the leader. Send the request to the leader, or wait until there is one.",
  InvalidRequest: "The request is invalid.",
  Overloaded: "Too many requests are waiting. Try again later.",
  ChangeInProgress: "Another membership change is in progress. Try again when it has finished.",
  TransferInProgress: "Leadership is being transferred. Try again in a moment.",
  TransferFailed: "The target has not become the leader. Check that it runs and can reach the other voters.",
  Replaced: "A later leader has replaced the entry. Send the request to that leader.",
  Unknown: "This node has received a snapshot in place of the entry. Read the state to learn the outcome.",
  Unconfirmed: "The change is committed, but the new voters have not confirmed it. " +
    "Repeat the request at their leader, and keep the removed nodes running until it succeeds.",
  Suspended:
    "This node's state may be wrong, because the members differ, or because it still copies the chosen state. " +
    "Read its warnings, and try another member.",
  Timeout: "The request has timed out. Check that this node is a member, that it can reach a majority of the voters, " +
    "and that its writes and theirs take much less than an election timeout.",
  Aborted: "The request's signal was aborted.",
  Stopped: "The host has stopped. If an error has caused that, `stopped` rejects with it.",
};

const MAX_MIB = MAX_WAITING.bytes / 2 ** 20;

/** The causes of `Overloaded` that a node finds by itself. The leader's answer to a forwarded batch is a `Refusal`. */
type OwnOverload = "TooManyRequests" | "TooManyBytes" | "TooMuchUncommitted" | "Late";

/** The failure for each reason that has a message of its own. */
export const FAILURES: Readonly<Record<Doubt | Refusal | OwnOverload | "Replaced", Outcome<never>>> = {
  Replaced: E.left({ type: "Replaced", mayTakeEffect: false }),
  InSnapshot: failure("Unknown"),
  AnswerLost: E.left({
    type: "Unknown",
    message:
      "The leader was replaced before it answered, and the command may be in the log. Read the state to learn the outcome.",
  }),
  SentBeforeRemoval: E.left({
    type: "Unknown",
    message:
      "This node has been removed, and the command may be in the log. Read the state at a member to learn the outcome.",
  }),
  Unsupported: E.left({
    type: "NotLeader",
    message: "The leader runs without the option forward, or the network drops that field of its messages. " +
      "Send the request to the leader, or give all nodes that option and carry all fields.",
  }),
  Removed: E.left({ type: "NotLeader", message: "This node has been removed. Send the request to a member." }),
  TooManyRequests: overloaded(`Too many requests are waiting at this node: the limit is ${MAX_WAITING.count}.`),
  TooManyBytes: overloaded(`The commands that wait at this node would exceed ${MAX_MIB} MiB.`),
  TooMuchUncommitted: overloaded("The uncommitted commands would exceed raft.maxUncommittedSize."),
  Late: overloaded(
    "This node gets more commands than it can forward, and this one would probably have missed its deadline. " +
      "If it has only a signal, also pass its deadline as timeoutMs.",
  ),
  Overloaded: overloaded(
    "The leader has refused the forwarded command. Its uncommitted entries are at raft.maxUncommittedSize, " +
      `${MAX_WAITING.count} entries or ${MAX_MIB} MiB, or this node has restarted too often in one term.`,
  ),
};

function overloaded(cause: string): Outcome<never> {
  return E.left({ type: "Overloaded", mayTakeEffect: false, message: `${cause} Try again later.` });
}

export function failure(type: HostFailure["type"]): Outcome<never> {
  return E.left({ type });
}

export function invalid(message: string): Outcome<never> {
  return E.left({ type: "InvalidRequest", message });
}
