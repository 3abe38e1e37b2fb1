// The context that RaftKV's HTTP handlers receive.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { HttpCall, HttpService } from "../../runtime/http/front_end.ts";
import type { HttpProblem } from "../../runtime/http/http_problem.ts";
import type { RaftNode, StopReason } from "../../runtime/node/raft_node.ts";
import type { ClusterStatus } from "../../runtime/status/cluster_status.ts";
import type { Metric } from "../../runtime/telemetry/metric.ts";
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
export interface Service extends HttpService {
  readonly node: KvNode;
  readonly limits: HttpLimits;
  /** Why the node has stopped; undefined while it runs. */
  stopped(): StopReason | undefined;
  metrics(): readonly Metric[];
  readonly dataDir: string | undefined;
  readonly isCaughtUp: () => Promise<boolean>;
  readonly overview: () => Promise<ClusterStatus>;
}

export type Call = HttpCall<Service>;

/**
 * The outcome of a request. Hot handlers use `E.match(E.left, f)`, which is equivalent to `E.flatMap(f)` but takes 10
 * ns instead of 800.
 */
export type HttpResult = TaskEither<HttpProblem, Response>;

/** Handles one method of one route. */
export type Handler = (call: Call) => HttpResult;

/** Calls the node inside the request's span, so that the node's spans become its children. */
export function withinSpan<A>({ service, span }: Call, ask: (node: KvNode) => A): A {
  const { node, tracer } = service;
  return span === undefined || tracer === undefined ? ask(node) : tracer.within(span, () => ask(node));
}
