// The sessions of clients that reach a node over HTTP. A client knows a session by its name, which is the session's id
// followed by the cluster's id and epoch. `endpoints.ts` shows the requests.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { badRequest, type HttpProblem } from "../http/http_problem.ts";
import { nodeProblem, type RequestKind } from "../http/node_problem.ts";
import type { Parameters } from "../http/query_string.ts";
import type { ProposeError, RaftNode, RequestOptions } from "../node/contract/raft_node.ts";
import type { ServedNode } from "./call_node.ts";

/** Returns null if the session cannot be opened now. The client then keeps using idempotency keys. */
export async function openSession<Command, Reply, Query, Answer>(
  node: ServedNode<Command, Reply, Query, Answer>,
  { timeoutMs }: RequestOptions,
): Promise<string | null> {
  const history = historyOf(node);
  const session = history === null ? undefined : await node.openSession?.({ timeoutMs });
  return session === undefined || E.isLeft(session) ? null : `${session.right.id}.${history}`;
}

/** The session of the request's commands, or undefined if they use idempotency keys. */
export function sessionOf<Command, Reply, Query, Answer>(
  node: ServedNode<Command, Reply, Query, Answer>,
  parameters: Parameters,
): Either<HttpProblem, { readonly id: number; readonly acknowledged: number } | undefined> {
  const name = parameters.get("session") ?? "new";
  if (name === "new" && !parameters.has("acknowledged")) return E.right(undefined);
  const [, id, history] = /^(\d{1,15})\.(.+)$/.exec(name) ?? [];
  const count = parameters.get("acknowledged") ?? "";
  if (id === undefined || !/^\d{1,15}$/.test(count)) {
    return E.left(badRequest("session must be a name that a node returned, and acknowledged a non-negative integer."));
  }
  const ownHistory = historyOf(node);
  // A node that has not yet applied the cluster's first entries cannot tell, so the client should try another.
  if (history !== ownHistory) {
    const reason = ownHistory === null ? "NoLeader" : "SessionExpired";
    return E.left(sessionProblem({ type: "Rejected", reason, leader: O.none }, "write"));
  }
  return E.right({ id: Number(id), acknowledged: Number(count) });
}

/**
 * A session's id is a log index, which a restored or recreated cluster gives out again. The name therefore includes the
 * cluster's history, or two clients could share a session and receive each other's replies.
 */
function historyOf(node: Pick<RaftNode<never, never, never, never>, "status">): string | null {
  const { clusterId, epoch = 0 } = node.status();
  return clusterId === undefined ? null : `${clusterId}-${epoch}`;
}

/** An expired session refuses this attempt. Only the client knows whether there was an earlier one. */
export function sessionProblem(error: ProposeError, kind: RequestKind): HttpProblem {
  const problem = nodeProblem(error, kind);
  return problem.error.reason === "SessionExpired"
    ? { ...problem, error: { ...problem.error, executed: "no" } }
    : problem;
}
