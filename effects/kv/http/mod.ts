// RaftKV's HTTP API: values, scans, transactions, watches, membership, health and metrics. `routes.ts` lists the
// handlers, and docs/reference/http.md describes them.
export { type KvNode } from "./call.ts";
export type { HttpLimits } from "./limits.ts";
export type { HttpProblemDetail } from "../../runtime/http/http_problem.ts";
export { type HttpServer, httpServer, type HttpServerOptions } from "./server.ts";
