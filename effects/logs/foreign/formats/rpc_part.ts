// A `Part` is a struct on a logged line that `find_parts.ts` has recognized as a Raft request or response. This file
// has that type, and the helpers that read a part's type name from the structs and the text around it.
import type { Fields } from "./fields.ts";
import { lookUp, NAMES } from "./rpc_fields.ts";

export const RPC_NAME = /append[_-]?entries|request[_-]?(?:pre[_-]?)?vote|install[_-]?snapshot/i;

/** How deep a logger or an envelope may nest an RPC. */
export const MAX_ENVELOPES = 4;

export type Kind = "append" | "heartbeat" | "vote" | "snapshot" | "response";

export interface Part {
  readonly kind: Kind;
  readonly fields: Fields;
  /** The structs that contain it, outermost first, and then the part itself. */
  readonly envelopes: readonly Fields[];
  /** The offset in the line of its outermost struct. */
  readonly start: number;
  /** Whether it was recognized only with the fallback names in `LATER_NAMES`. */
  readonly needsLaterNames?: boolean;
}

/**
 * Everything that may name a struct's type, as one string to search: `label`, which is the text or the field name
 * before it, and the `type` fields of its envelopes.
 */
export function typeName(envelopes: readonly Fields[], label: string): string {
  return `${label} ${envelopes.map((fields) => lookUp([fields], NAMES.type) ?? "").join(" ")}`;
}

/** Whether the struct has a field that only the RPCs of hashicorp/raft have. */
export function isHashicorp(fields: Fields): boolean {
  return fields.has("protocolversion") || fields.has("rpcheader") || fields.has("prevlogentry");
}

/** Whether the type name, a flag such as `preVote: true`, or a variant such as `preVoteRequest: {…}` shows a pre-vote. */
export function saysPreVote(envelopes: readonly Fields[], label: string): boolean {
  if (/pre[_-]?vote/i.test(typeName(envelopes, label))) return true;
  if (/^true$/i.test(lookUp(envelopes, NAMES.preVote) ?? "")) return true;
  return envelopes.some(hasPreVoteVariant);
}

function hasPreVoteVariant(fields: Fields): boolean {
  return [...fields].some(([name, [value]]) => name.includes("prevote") && value instanceof Map);
}
