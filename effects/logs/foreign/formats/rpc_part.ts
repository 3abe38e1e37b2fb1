// A request or a response among the structs of a line, and what its surroundings say about it.
import type { Fields } from "./fields.ts";
import { lookUp, NAMES } from "./rpc_fields.ts";

export const RPC_NAME = /append[_-]?entries|request[_-]?(?:pre[_-]?)?vote|install[_-]?snapshot/i;

/** How deep a logger or an envelope may nest an RPC. */
export const MAX_ENVELOPES = 4;

export type Kind = "append" | "heartbeat" | "vote" | "snapshot" | "response";

/** A struct with Figure 2 fields, and the structs around it, outermost first and itself last. */
export interface Part {
  readonly kind: Kind;
  readonly fields: Fields;
  readonly envelopes: readonly Fields[];
  readonly start: number;
  /** Whether the struct is a part only with the names in `LATER_NAMES`. */
  readonly needsLaterNames?: boolean;
}

/** What the line calls a struct: its type fields, and the text or the field name before it. */
export function typeName(envelopes: readonly Fields[], label: string): string {
  return `${label} ${envelopes.map((fields) => lookUp([fields], NAMES.type) ?? "").join(" ")}`;
}

export function isHashicorp(fields: Fields): boolean {
  return fields.has("protocolversion") || fields.has("rpcheader") || fields.has("prevlogentry");
}

export function saysPreVote(envelopes: readonly Fields[], label: string): boolean {
  return /pre[_-]?vote/i.test(typeName(envelopes, label)) || /^true$/i.test(lookUp(envelopes, NAMES.preVote) ?? "") ||
    envelopes.some((fields) => [...fields].some(([name, [value]]) => name.includes("prevote") && value instanceof Map));
}
