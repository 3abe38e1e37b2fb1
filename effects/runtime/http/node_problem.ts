// Maps a node's errors to HTTP errors.
//
// 421, 429 and 503 are safe to retry, on another node or after `Retry-After`. A write that got 504 is safe to retry
// only if it is idempotent or reuses its `Idempotency-Key`.
import * as O from "fp-ts/lib/Option.js";
import type {
  ProposalRejected,
  ProposalTimeout,
  ProposalUnknown,
  ProposeError,
  WhyRejected,
} from "../node/contract/raft_node.ts";
import { type HttpProblem, type LeaderHint, RETRY_AFTER } from "./http_problem.ts";

export type RequestKind = "read" | "write";

export function nodeProblem(error: ProposeError, kind: RequestKind): HttpProblem {
  switch (error.type) {
    case "Rejected":
      return rejected(error);
    case "Unknown":
      return unknownOutcome(kind, error, error.message);
    case "Timeout":
      return unknownOutcome(kind, error, `The request timed out. ${error.message ?? ""}`.trim());
  }
}

function rejected({ code, reason, leader, message: detail }: ProposalRejected): HttpProblem {
  const { status, message, executed = "no" } = REJECTIONS[reason];
  return {
    status,
    error: {
      type: "Rejected",
      message: detail === undefined ? message : `${message} ${detail}`,
      executed,
      reason,
      ...code !== undefined && { code },
      leader: leaderHintOf(leader),
    },
    headers: status === 429 || status === 503 ? RETRY_AFTER : undefined,
  };
}

function unknownOutcome(
  kind: RequestKind,
  { index, type }: ProposalUnknown | ProposalTimeout,
  message: string,
): HttpProblem {
  const executed = kind === "write" ? "perhaps" : "no";
  return { status: 504, error: { type, message, executed, ...index === undefined ? {} : { index } } };
}

function leaderHintOf(leader: ProposalRejected["leader"]): LeaderHint | null {
  if (O.isNone(leader)) return null;
  const { address, clients, id } = leader.value;
  return { id, address: clients?.["http"] ?? O.toNullable(address) };
}

interface Rejection {
  readonly status: number;
  readonly message: string;
  readonly executed?: "perhaps";
}

const REJECTIONS: Readonly<Record<WhyRejected, Rejection>> = {
  TransfereeIsLearner: { status: 400, message: "Cannot transfer leadership to a learner. Promote it first." },
  TransfereeUnknown: { status: 400, message: "Cannot transfer leadership to a node that is not a member." },
  InvalidChange: { status: 400, message: "Invalid membership change." },
  InvalidRequest: { status: 400, message: "Invalid request." },
  CommandFailed: { status: 409, message: "The command has failed, and changed nothing." },
  QueryFailed: { status: 500, message: "The state machine's query failed." },
  ConfChangePending: { status: 409, message: "Another membership change is in progress. Retry when it completes." },
  ConfChangeWhileJoint: { status: 409, message: "Cannot change the membership during joint consensus. Retry later." },
  ConfChangeNotJoint: { status: 409, message: "Cannot leave joint consensus: the configuration is not joint." },
  AlreadyLeader: { status: 409, message: "The target node is already the leader." },
  AlreadyTransferring: { status: 409, message: "A leadership transfer to this node is already in progress." },
  TransferReplaced: { status: 409, message: "The leadership transfer was superseded by another leader change." },
  AlreadyAcknowledged: { status: 409, message: "The reply was already acknowledged and is no longer stored." },
  SessionExpired: {
    status: 409,
    message:
      "The session or idempotency key has expired, so the request cannot be retried safely. An earlier attempt may have been applied.",
    executed: "perhaps",
  },
  TooLarge: { status: 413, message: "The command exceeds the maximum command size." },
  ForwardingDisabled: { status: 421, message: "This node does not forward requests. Send the request to the leader." },
  NotAMember: { status: 421, message: "This node is not a member of the cluster. Use another node." },
  NotReleased: { status: 503, message: "The request needs a release of the service that is not in force yet." },
  KeyReused: {
    status: 422,
    message:
      "This Idempotency-Key was already used for a different request. Reuse a key only to retry the same request.",
  },
  TooManyKeys: {
    status: 429,
    message: "Too many idempotency keys are in use. Retry when the oldest have expired.",
  },
  Overloaded: { status: 429, message: "Too many requests are in flight. Retry later." },
  UncommittedSizeExceeded: { status: 429, message: "Too many writes are waiting to be committed. Retry later." },
  NoLeader: { status: 503, message: "Cannot serve the request: no leader is known. Retry later." },
  SteppedDown: { status: 503, message: "The leader stepped down. Retry the request." },
  TransferInProgress: { status: 503, message: "A leadership transfer is in progress. Retry the request." },
  TransferTimedOut: { status: 503, message: "The leadership transfer timed out." },
  Replaced: { status: 503, message: "A new leader overwrote the log entry. Retry the request." },
  DiskFull: { status: 507, message: "A disk is nearly full, so writes that add data are rejected." },
  DirectoryDeleted: {
    status: 503,
    message: "This node's data directory was deleted or moved, so it accepts no writes.",
  },
  Aborted: { status: 503, message: "The request was aborted, or the node is shutting down." },
};
