// An RPC as one line shows it. What it means depends on the other lines, and is decided in `resolve_rpcs.ts`.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Append, Heartbeat, InstallSnapshot, RequestPreVote, RequestVote } from "../../../core/message.ts";
import type { GapKind } from "../../checks/mod.ts";

/** @ignore */
export type RpcRequest = Append | Heartbeat | InstallSnapshot | RequestPreVote | RequestVote;

/** @ignore */
export interface RpcResponse {
  /** 0 if the response has none. */
  readonly term: number;
  /** Null if it has no verdict, like the response to a snapshot. */
  readonly verdict: boolean | null;
  /** The kind of request that it answers, if its fields or its type say so. */
  readonly answers: "vote" | "preVote" | "append" | null;
  /** For a granted pre-vote that looks like a vote, the terms of the real requests that it may answer instead. */
  readonly mayVoteIn?: readonly number[];
  /** The index that it reports, as written. `isMatch` means that its name makes it an acknowledgement. */
  readonly index: { readonly value: number; readonly isMatch: boolean } | null;
}

/**
 * How a line presents an RPC: as a struct with `request` and `response`, as one message with both its ends, as two
 * structs in a text, or in any other way. A log is read in the first of these forms that it has, and the other lines are
 * the program's debug output.
 */
export const RPC_FORMS = ["envelope", "message", "call", "loose"] as const;

/** @ignore */
export type RpcForm = typeof RPC_FORMS[number];

/** @ignore */
export interface LoggedRpc {
  readonly form: RpcForm;
  /** The ends of the request, or of the response if the line has no request. */
  readonly from: NodeId;
  readonly to: NodeId;
  /** Its indexes are as written, so they may count from 0, and may be -1. */
  readonly request: RpcRequest | null;
  readonly response: RpcResponse | null;
  /** The id of a request, or the id that a response repeats. */
  readonly id?: string | undefined;
  /** `returned` and `failed` mean that the caller wrote the line after the call. */
  readonly stage: "sent" | "delivered" | "returned" | "failed";
  /** hashicorp/raft makes one call at a time to each follower, so even the caller's lines keep their order. */
  readonly isSequential?: boolean;
  /** Whether the line has a field for the request, but none for the response. */
  readonly lacksResponse?: boolean;
  /** Whether the request is a piece of a snapshot, and not the last one. */
  readonly isChunk?: boolean;
  /** How an append without entries shows that. */
  readonly noEntries?: "printed" | "omitted" | undefined;
  /** Whether the request is an append without a previous entry. It is read as starting at the first index. */
  readonly omitsPrev?: boolean;
  /** Whether the request gives index 0 as its previous or last entry, without a term. That may be a real entry. */
  readonly omitsTerm?: boolean;
  /** Whether the request is for a vote, and gives -1 or null as the term of an empty log. */
  readonly hasNegativeTerm?: boolean;
  /**
   * For each entry: "change" if its words suggest a membership change, or else its numeric type. Absent if none has
   * either.
   */
  readonly entryKinds?: readonly ("change" | number | null)[];
  /** Whether the line lacks a field, so that it may hide more than it shows. */
  readonly isIncomplete?: boolean | undefined;
  /** What the line does not show, as a clause. */
  readonly gap?: GapKind;
}

/** An append whose position is unknown still shows who leads, as a heartbeat does. */
export function withoutPosition(
  { from, term, to }: Pick<RpcRequest, "from" | "term" | "to">,
): { readonly request: RpcRequest; readonly isIncomplete: true } {
  return { request: { type: "Heartbeat", from, to, term, commit: 0, read: O.none }, isIncomplete: true };
}
