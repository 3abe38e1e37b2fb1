// RaftKV's HTTP API: values, scans, transactions, watches, membership, health and metrics. `routes.ts` lists the
// handlers, and docs/reference/http.md describes them.
export { type KvNode } from "./call.ts";
export { DEFAULT_LIMITS, type HttpLimits } from "./limits.ts";
export { type RequestLimits } from "../../runtime/http/limits.ts";
export {
  type HttpProblem,
  type HttpProblemDetail,
  type HttpProblemType,
  type LeaderHint,
} from "../../runtime/http/http_problem.ts";
export { type HttpServer, httpServer, type HttpServerOptions } from "./server.ts";
export { isSameSecret } from "../../runtime/http/token.ts";
