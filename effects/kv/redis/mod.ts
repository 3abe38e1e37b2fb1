/**
 * The Redis protocol in front of a node: a server that Redis clients can talk to.
 *
 * @module
 */
export { type InfoSections, type RespCounters } from "./context.ts";
export type { RespNode } from "./node_access.ts";
export { DEFAULT_RESP_LIMITS, type RespLimits } from "./limits.ts";
export type { RespServer, RespServerOptions } from "./options.ts";
export { respServer } from "./server.ts";
