// The context of RaftKV's HTTP handlers, and their calls to the node, whose errors become HTTP errors.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { HttpCall } from "../../runtime/http/front_end.ts";
import type { Awaitable, HttpProblem } from "../../runtime/http/http_problem.ts";
import { nodeProblem } from "../../runtime/http/node_problem.ts";
import { callNode, type NodeService } from "../../runtime/monitor/service.ts";
import type { RaftNode, ReadOptions, RequestOptions } from "../../runtime/node/contract/raft_node.ts";
import type { KvCommand, KvReply } from "../machine/command.ts";
import type { KvAnswer, KvQuery } from "../machine/query.ts";
import type { HttpLimits } from "./limits.ts";

/** The methods of a RaftKV node that the HTTP server uses. */
export type KvNode =
  & Pick<
    RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>,
    | "id"
    | "journal"
    | "propose"
    | "read"
    | "status"
    | "transferLeadership"
    | "changeMembers"
    | "backup"
    | "watch"
    | "stopped"
  >
  & Partial<Pick<RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>, "barrier" | "resetTime">>;

/** State shared by all requests. */
export type Service = NodeService<KvNode, HttpLimits>;

export type Call = HttpCall<Service>;

/**
 * The outcome of a request. Hot handlers use `E.match(E.left, f)`, which is equivalent to `E.flatMap(f)` but takes 10
 * ns instead of 800.
 */
export type HttpResult = TaskEither<HttpProblem, Response>;

/** Proposes a command and passes its reply to `use`. */
export function propose<A>(
  call: Call,
  command: KvCommand,
  options: RequestOptions,
  use: (reply: KvReply) => Awaitable<Either<HttpProblem, A>>,
): TaskEither<HttpProblem, A> {
  return callNode(
    call,
    "write",
    (node) => node.propose(command, options),
    (reply) => options.idempotencyKey === undefined || isReplyTo(command, reply) ? use(reply) : E.left(KEY_REUSED),
  );
}

/**
 * Older releases stored idempotency keys without a digest of the command. A mismatched reply type still reveals reuse.
 */
function isReplyTo({ type }: KvCommand, reply: KvReply): boolean {
  const expected = type === "Delete" ? "Count" : type === "Transaction" ? "Executed" : "Written";
  return reply.type === expected;
}

const KEY_REUSED = nodeProblem({ type: "Rejected", reason: "KeyReused", leader: O.none }, "write");

/** Runs a query and passes its answer to `use`. */
export function read<A>(
  call: Call,
  query: KvQuery,
  options: ReadOptions,
  use: (answer: KvAnswer) => Awaitable<Either<HttpProblem, A>>,
): TaskEither<HttpProblem, A> {
  return callNode(call, "read", (node) => node.read(query, options), use);
}

/** Throws for a reply that does not match its command. That is a bug, and results in a 500. */
export function throwUnexpectedReply(reply: KvReply | KvAnswer): never {
  throw new Error(`Unexpected reply type ${reply.type} from the state machine.`);
}
