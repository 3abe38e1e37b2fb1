// The context of a node's HTTP handlers, and their calls to the node, whose errors become HTTP errors.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { HttpCall, HttpService } from "../http/front_end.ts";
import type { Awaitable, HttpProblem } from "../http/http_problem.ts";
import type { RequestLimits } from "../http/limits.ts";
import { nodeProblem, type RequestKind } from "../http/node_problem.ts";
import type { ProbedNode } from "../http/readiness.ts";
import type { ProposeError, RaftNode, StopReason } from "../node/contract/raft_node.ts";
import type { ClusterStatus } from "../status/cluster_status.ts";
import type { Metric } from "../telemetry/metric.ts";

/** The methods of a node that the monitoring routes use. */
export type MonitoredNode =
  & ProbedNode
  & Pick<RaftNode<never, unknown, never, unknown>, "backup" | "id" | "journal" | "stopped">;

/** State shared by all requests. */
export interface NodeService<Node = MonitoredNode, Limits extends RequestLimits = RequestLimits>
  extends Omit<HttpService, "node"> {
  readonly node: Node;
  readonly limits: Limits;
  /** Why the node has stopped; undefined while it runs. */
  stopped(): StopReason | undefined;
  metrics(): readonly Metric[];
  readonly dataDir: string | undefined;
  readonly isCaughtUp: () => Promise<boolean>;
  readonly overview: () => Promise<ClusterStatus>;
}

export type NodeCall<Node = MonitoredNode> = HttpCall<NodeService<Node>>;

/** Calls the node inside the request's span, so that the node's spans become its children. */
function withinSpan<Node, A>({ service, span }: NodeCall<Node>, invoke: (node: Node) => A): A {
  const { node, tracer } = service;
  return span === undefined || tracer === undefined ? invoke(node) : tracer.within(span, () => invoke(node));
}

/**
 * Calls the node under admission control and passes the result to `use`. These are one step because each `TE.map` or
 * `TE.flatMap` adds 10 % to a small request.
 */
export function callNode<Node, A, B>(
  call: NodeCall<Node>,
  kind: RequestKind,
  invoke: (node: Node) => Promise<Either<ProposeError, A>>,
  use: (result: A) => Awaitable<Either<HttpProblem, B>>,
): TaskEither<HttpProblem, B> {
  return call.service.admission.admit(async () => {
    const result = await withinSpan(call, invoke);
    return E.isLeft(result) ? E.left(nodeProblem(result.left, kind)) : use(result.right);
  });
}
