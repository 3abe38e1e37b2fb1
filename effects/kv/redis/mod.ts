// A Redis protocol (RESP) server for a RaftKV node.
export { type InfoSections, type RespCounters } from "./context.ts";
export type { RespNode } from "./node_access.ts";
export type { RespLimits } from "./limits.ts";
export type { RespServer, RespServerOptions } from "./options.ts";
export { respServer } from "./server.ts";
