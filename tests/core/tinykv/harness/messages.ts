// Message constructors with empty defaults.
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../../core/configuration.ts";
import { NO_BYTES, NO_ENTRIES, ORIGIN } from "../../../../core/entry.ts";
import {
  type Append,
  type AppendResponse,
  type ConfChange,
  type ConfigurationIds,
  type EntryId,
  type Header,
  type Heartbeat,
  type HeartbeatResponse,
  type InstallSnapshot,
  type NodeId,
  type PeerMessage,
  type Proposal,
  proposal,
  type Propose,
  type RequestVote,
  type RequestVoteResponse,
  type Snapshot,
  type TimeoutNow,
  type TransferLeader,
} from "../../../../core/mod.ts";
import { bytes } from "../../../support/bytes.ts";

/** The sender ID for messages that have no sender in TinyKV's tests. */
export const NOBODY: NodeId = 0;

/** The ticket of every request. */
export const TICKET = 7;

export const BEAT = { type: "Beat" } as const;

/** An `Append`, empty by default. */
export function append(header: Header, content: Partial<Pick<Append, "prev" | "entries" | "commit">> = {}): Append {
  return { type: "Append", ...header, prev: ORIGIN, entries: NO_ENTRIES, commit: 0, ...content };
}

/** An acknowledgement of everything up to `index`. */
export function appendResponse(header: Header, index: number): AppendResponse {
  return { type: "AppendResponse", ...header, index, hint: O.none };
}

/** The acknowledgement of `message` by its receiver. */
export function ack({ from, to, term, prev, entries }: Append): AppendResponse {
  return appendResponse({ from: to, to: from, term }, prev.index + entries.length);
}

/** A `Heartbeat` that carries the commit index `commit`. */
export function heartbeat(header: Header, commit = 0): Heartbeat {
  return { type: "Heartbeat", ...header, commit, read: O.none };
}

export function heartbeatResponse(header: Header): HeartbeatResponse {
  return { type: "HeartbeatResponse", ...header, read: O.none };
}

/** A vote request from a candidate whose log ends at `last`. */
export function requestVote(header: Header, last: EntryId = ORIGIN): RequestVote {
  return { type: "RequestVote", ...header, last: { index: last.index, term: last.term }, transfer: false };
}

/** A vote response, granted or refused. */
export function voteResponse(header: Header, granted: boolean): RequestVoteResponse {
  return { type: "RequestVoteResponse", ...header, granted };
}

export function installSnapshot(header: Header, snapshot: Snapshot): InstallSnapshot {
  return { type: "InstallSnapshot", ...header, snapshot };
}

export function timeoutNow(header: Header): TimeoutNow {
  return { type: "TimeoutNow", ...header };
}

/** A snapshot at `position` with these `voters` and no data. */
export function snapshotAt(position: EntryId, ...voters: readonly NodeId[]): Snapshot {
  return { index: position.index, term: position.term, configuration: voting(voters), data: NO_BYTES };
}

/** A configuration with only these voters. */
export function voting(voters: readonly NodeId[]): ConfigurationIds {
  return { ...NO_MEMBERS, voters };
}

/** Proposes a string or a prepared proposal. */
export function propose(what: string | Proposal): Propose {
  const entry = typeof what === "string" ? proposal(what === "" ? NO_BYTES : bytes(what)) : what;
  return { type: "Propose", ticket: TICKET, entries: [entry] };
}

/** A leadership transfer request. TinyKV puts the transferee in the sender field. */
export function transferTo(transferee: NodeId): TransferLeader {
  return { type: "TransferLeader", ticket: TICKET, transferee };
}

/** The change that makes `id` a voter. */
export function addNode(id: NodeId): ConfChange {
  return { transition: "auto", changes: [{ type: "addNode", id }], context: NO_BYTES };
}

/** The change that removes `id`. */
export function removeNode(id: NodeId): ConfChange {
  return { transition: "auto", changes: [{ type: "removeNode", id }], context: NO_BYTES };
}

export function isAppend(message: PeerMessage): message is Append {
  return message.type === "Append";
}

/** Sorts messages by receiver, because TinyKV's tests ignore that order. */
export function byReceiver<M extends PeerMessage>(messages: readonly M[]): readonly M[] {
  return [...messages].sort((a, b) => a.to - b.to);
}
