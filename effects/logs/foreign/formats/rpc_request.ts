// Converts a request that another Raft has logged (RequestVote, AppendEntries or InstallSnapshot) to raftfold's
// message.
//
// Indexes stay as they were written, so they may count from 0. Where a field is missing, the result says so with a flag
// of `LoggedRpc`, and `resolve_rpcs.ts` later decides from the whole log what that means.
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../../core/configuration.ts";
import { type EntryId, NO_BYTES } from "../../../../core/entry.ts";
import type { Header } from "../../../../core/message.ts";
import { type Fields, textField } from "./fields.ts";
import { type LoggedRpc, type RpcRequest, withoutPosition } from "../../events/logged_rpc.ts";
import { isNull, lookUp, NAMES, type Names, natural, pick, signed } from "./rpc_fields.ts";
import { isHashicorp, type Part, saysPreVote } from "./rpc_part.ts";
import { entriesOf } from "./rpc_entries.ts";

type Content =
  & { readonly request: RpcRequest }
  & Pick<
    LoggedRpc,
    "entryKinds" | "gap" | "hasNegativeTerm" | "isChunk" | "isIncomplete" | "noEntries" | "omitsPrev" | "omitsTerm"
  >;

/**
 * `header` has the sender, receiver and term. `prefix` is the text before the struct. `termOffset` is added to each
 * term.
 */
export function requestOf(part: Part, header: Header, prefix: string, termOffset: number): Content {
  switch (part.kind) {
    case "vote":
      return voteRequestOf(part, header, prefix, termOffset);
    case "snapshot":
      return snapshotOf(part.fields, header, termOffset);
    case "heartbeat":
      return heartbeatOf(part.fields, header);
    default:
      return appendOf(part.fields, header, termOffset);
  }
}

function voteRequestOf({ envelopes, fields }: Part, header: Header, prefix: string, termOffset: number): Content {
  // hashicorp/raft's pre-vote request is a vote request without these two fields.
  const isPreVote = saysPreVote(envelopes, prefix) ||
    (isHashicorp(fields) && !fields.has("candidate") && !fields.has("leadershiptransfer"));
  const last = positionIn(fields, LAST, termOffset);
  const lacksLastEntry = pick(fields, LAST.index) === undefined || hidesTerm(fields, LAST);
  const request = { type: isPreVote ? "RequestPreVote" : "RequestVote", ...header, last, transfer: false } as const;
  return {
    request,
    gap: lacksLastEntry ? "noLastEntry" : undefined,
    omitsTerm: omitsTerm(fields, LAST),
    hasNegativeTerm: signed(fields, LAST.term) < 0 ? true : undefined,
  };
}

function snapshotOf(fields: Fields, header: Header, termOffset: number): Content {
  const end = positionIn(fields, isHashicorp(fields) ? LAST : SNAPSHOT_END, termOffset);
  return {
    request: { type: "InstallSnapshot", ...header, snapshot: { ...end, configuration: NO_MEMBERS, data: NO_BYTES } },
    isChunk: /^false$/i.test(textField(fields, "done") ?? ""),
  };
}

function heartbeatOf(fields: Fields, { from, term, to }: Header): Content {
  return { request: { type: "Heartbeat", from, to, term, commit: signed(fields, NAMES.commit), read: O.none } };
}

function appendOf(fields: Fields, header: Header, termOffset: number): Content {
  const { from, term, to } = header;
  const commit = signed(fields, NAMES.commit);
  if (hidesTerm(fields, PREV)) return withoutPosition(header);
  // Some implementations call the previous entry the last one.
  const names = [PREV, LAST].find(({ index }) => pick(fields, index) !== undefined);
  // Without a position, only the commit index shows whether "none" is -1 or 0.
  const written = names === undefined ? { index: Math.min(commit, 0), term: 0 } : positionIn(fields, names, termOffset);
  const listed = pick(fields, NAMES.entries)?.filter((value) => !isNull(value));
  const context = { written, leaderTerm: term, hasEntryTypes: isHashicorp(fields), termOffset };
  const { entries, entryKinds, gap, prev } = entriesOf(listed ?? [], context);

  // The heartbeat of hashicorp/raft is an append that has nothing but a term.
  if (isHashicorp(fields) && written.index + entries.length + commit === 0) return heartbeatOf(fields, header);
  return {
    request: { type: "Append", from, to, term, prev, entries, commit },
    isIncomplete: pick(fields, NAMES.commit) === undefined || (listed === undefined && mayHideEntries(fields)),
    noEntries: emptinessOf(listed),
    gap,
    omitsPrev: names === undefined,
    omitsTerm: omitsTerm(fields, PREV),
    entryKinds,
  };
}

/** A nested struct under an unknown name may be the entries. */
function mayHideEntries(fields: Fields): boolean {
  return [...fields].some(([name, [value]]) => value instanceof Map && name !== "rpcheader");
}

function emptinessOf(entries: readonly unknown[] | undefined): LoggedRpc["noEntries"] {
  if (entries === undefined) return "omitted";
  return entries.length === 0 ? "printed" : undefined;
}

/** The names of the two fields that give a position in the log. */
interface PositionNames {
  readonly index: Names;
  readonly term: Names;
}

const PREV: PositionNames = { index: NAMES.prevIndex, term: NAMES.prevTerm };
const LAST: PositionNames = { index: NAMES.lastIndex, term: NAMES.lastTerm };
const SNAPSHOT_END: PositionNames = { index: NAMES.snapshotIndex, term: NAMES.snapshotTerm };

function positionIn(fields: Fields, names: PositionNames, termOffset: number): EntryId {
  const index = signed(fields, names.index);
  // Index -1 has no entry, although Python's log[-1] finds a term for it.
  return { index, term: index < 0 ? 0 : natural(fields, names.term, termOffset) };
}

/** Whether index 0 has no term. Only the whole log shows whether that means an empty log. */
function omitsTerm(fields: Fields, names: PositionNames): boolean {
  return isNull(pick(fields, names.term)?.[0]) && lookUp([fields], names.index) === "0";
}

/** Whether an entry that must exist has no term. Index 1 may be a placeholder, which has none. */
function hidesTerm(fields: Fields, names: PositionNames): boolean {
  return isNull(pick(fields, names.term)?.[0]) && signed(fields, names.index) > 1;
}
