// Compares a step's effects with the recorded messages, reads, error and configuration.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import {
  type Fault,
  type HardState,
  type Header,
  type Message,
  type Node,
  type NodeId,
  type Outbox,
  type PeerMessage,
  type Persist,
  type Proposal,
  proposal,
  type Refused,
  type Rejected,
} from "../../../core/mod.ts";
import { toBase64 } from "../../runtime/bytes.ts";
import type { Differences } from "./difference.ts";
import {
  describeEntry,
  matchesEntry,
  matchesProposal,
  matchesSnapshot,
  sameConfiguration,
  sameEntry,
  toRecordedConfig,
  toRecordedId,
  toRecordedSnapshot,
} from "./entries.ts";
import { withoutForeignFields } from "./foreign_fields.ts";
import { NO_RECORDED_ENTRIES, TRANSFER_CONTEXT } from "./message.ts";
import type { RecordedRead, TransitionLine } from "./recorded.ts";
import type { RecordedEntry, RecordedMessage } from "./recorded_message.ts";
import type { RecordedDelta } from "./recorded_state.ts";
import type { RunCache } from "./run_cache.ts";

/** The outbox's `Refused` or `Fault` effect, if any. */
export function findRefusal(outbox: Outbox): Refused | Fault | undefined {
  for (let i = 0; i < outbox.length; i++) {
    const effect = outbox[i];
    if (effect.type === "Refused" || effect.type === "Fault") return effect;
  }
  return undefined;
}

/** Where etcd panicked, the reducer must refuse the input and leave the node unchanged. */
export function comparePanic(
  text: string,
  before: Node,
  after: Node,
  outbox: Outbox,
  found: Differences,
): void {
  if (findRefusal(outbox) === undefined) return found.add("panic", text, "accepted");
  if (after !== before) found.add("panic: the node", "unchanged", "another node");
  if (outbox.length > 1) found.add("panic: the outbox", "nothing but the refusal", outbox.map(({ type }) => type));
}

/** Adds each difference between the outbox and the recorded outputs to `found`. */
export function compareOutbox(
  line: TransitionLine,
  inputs: readonly Message[],
  after: Node,
  outbox: Outbox,
  cache: RunCache,
  found: Differences,
): void {
  const { send = NO_MESSAGES, after: later = NO_MESSAGES, reads = NO_READS } = line;
  const input = inputs[inputs.length - 1];
  let sent = 0;
  let held = 0;
  let read = 0;
  let err = false;
  let persist: Persist | undefined;
  for (let i = 0; i < outbox.length; i++) {
    const effect = outbox[i];
    switch (effect.type) {
      case "Send":
        if (effect.message.type === "RequestVote") {
          found.add("send: RequestVote", "a Persist that it waits for", "none");
        }
        compareMessage("send", sent, send, effect.message, cache, found);
        sent++;
        break;
      case "Persist":
        if (persist !== undefined && inputs.length === 1) found.add("Persist", "one", "two");
        persist = effect;
        for (let k = 0; k < effect.then.length; k++) {
          const message = effect.then[k];
          if (message.type === "Persisted") continue; // etcd's equivalent appears only in ready lines
          if (message.type === "RequestVote") { // etcd sends it without waiting for the write
            compareMessage("send", sent, send, message, cache, found);
            sent++;
          } else {
            compareMessage("after", held, later, message, cache, found);
            held++;
          }
        }
        break;
      case "ReadReady":
        compareRead(read, reads, effect.index, cache.contextOf(effect.ticket), found);
        read++;
        break;
      case "ForwardedReadReady":
        compareRead(read, reads, effect.index, toBase64(effect.context), found);
        read++;
        break;
      case "Rejected":
        err ||= isDropped(effect, input);
        break;
      case "Apply": // compared at ready lines
      case "RestoreSnapshot":
      case "SnapshotWanted": // the rest have no etcd equivalent
      case "Appended":
      case "RoleChanged":
      case "Refused":
      case "Fault":
        break;
    }
  }
  for (let i = sent; i < send.length; i++) found.add(`send[${i}]`, send[i], "nothing");
  for (let i = held; i < later.length; i++) found.add(`after[${i}]`, later[i], "nothing");
  for (let i = read; i < reads.length; i++) found.add(`reads[${i}]`, reads[i], "nothing");
  if (inputs.length === 1) comparePersist(line.set ?? NO_CHANGE, persist, after, found);
  const wanted = err ? PROPOSAL_DROPPED : undefined;
  if (line.err !== wanted) found.add("err", line.err ?? "none", wanted ?? "none");
}

/** Compares the configuration that etcd returned from applying a change. */
export function compareConfState(line: TransitionLine, after: Node, found: Differences): void {
  const { confState } = line;
  if (!("conf" in line)) {
    if (confState !== undefined) found.add("confState", confState, "nothing");
  } else if (confState === undefined || !sameConfiguration(after.configuration, confState)) {
    found.add("confState", confState ?? "nothing", toRecordedConfig(after.configuration));
  }
}

const NO_MESSAGES: readonly RecordedMessage[] = [];

const NO_CHANGE: RecordedDelta = {};

const NO_READS: readonly RecordedRead[] = [];

const PROPOSAL_DROPPED = "raft proposal dropped";

/**
 * Whether etcd would return ErrProposalDropped. It does not for a configuration change that it replaces with an empty
 * entry.
 */
function isDropped({ ticket, reason }: Rejected, input: Message | undefined): boolean {
  if (input === undefined || reason.startsWith("ConfChange")) return false;
  if (input.type === "ForwardedPropose") return O.isNone(ticket);
  return input.type === "Propose" && O.isSome(ticket) && ticket.value === input.ticket;
}

function compareMessage(
  list: "send" | "after",
  position: number,
  expected: readonly RecordedMessage[],
  message: PeerMessage,
  cache: RunCache,
  found: Differences,
): void {
  const recorded = expected[position];
  if (recorded === undefined) return found.add(`${list}[${position}]`, "nothing", describeMessage(message));
  if (matchesMessage(message, recorded, cache)) return;
  const echo = matchesMessage(message, withoutForeignFields(recorded), cache);
  found.add(`${list}[${position}]`, recorded, describeMessage(message), echo);
}

function compareRead(
  position: number,
  expected: readonly RecordedRead[],
  index: number,
  context: string | undefined,
  found: Differences,
): void {
  const recorded = expected[position];
  if (recorded !== undefined && recorded.index === index && (recorded.context ?? "") === context) return;
  found.add(`reads[${position}]`, recorded ?? "nothing", { index, context });
}

// ---- Compare persist ----
// Checks that a `Persist` writes exactly the recorded state changes.

/** Adds to `found` every difference between what `persist` writes and what was recorded to have changed. */
function comparePersist(
  set: RecordedDelta,
  persist: Persist | undefined,
  after: Node,
  found: Differences,
): void {
  const { term, vote, commit, log } = set;
  const voted = term !== undefined || vote !== undefined;
  const moved = voted || commit !== undefined;
  const from = log?.from;
  const count = log?.entries?.length ?? 0;
  const restored = log?.pendingSnapshot !== undefined && log.pendingSnapshot !== null;
  if (persist === undefined) {
    if (moved || count > 0 || restored) found.add("Persist", set, "nothing");
    return;
  }
  const { hardState, entries, snapshot, sync } = persist;
  if (O.isSome(hardState) !== moved) found.add("Persist.hardState", moved, hardState);
  if (O.isSome(hardState) && !isHardStateOf(after, hardState.value)) {
    found.add("Persist.hardState", { term: after.term, vote: after.vote, commit: after.commit }, hardState.value);
  }
  if (
    O.isSome(snapshot) !== restored || (restored && O.toUndefined(snapshot) !== O.toUndefined(after.pendingSnapshot))
  ) {
    found.add("Persist.snapshot", log?.pendingSnapshot, snapshot);
  }
  if (entries.length !== count) {
    found.add("Persist.entries: count", count, entries.length);
  } else if (from !== undefined) {
    for (let i = 0; i < count; i++) {
      if (!after.log.knows(from + i) || !sameEntry(entries[i], after.log.at(from + i))) {
        found.add(`Persist.entries[${i}]`, log?.entries?.[i], entries[i]);
      }
    }
  }
  const due = voted || count > 0 || restored;
  if (sync !== due) found.add("Persist.sync", due, sync);
}

function isHardStateOf(node: Node, { term, vote, commit }: HardState): boolean {
  return term === node.term && commit === node.commit && toRecordedId(vote) === toRecordedId(node.vote);
}

// ---- Compare message ----
// Compares the reducer's messages with recorded ones.

/** Encodes a read position as a heartbeat context. An invalid position yields a string that matches no context. */
function encodeReadPosition(read: Option<number>): string | undefined {
  if (O.isNone(read)) return undefined;
  const position = read.value;
  if (!Number.isSafeInteger(position) || position < 0) return `position ${position}`;
  if (position !== lastPosition) {
    const bytes = new Uint8Array(8);
    for (let i = 0, rest = position; i < 8; i++, rest = Math.floor(rest / 256)) bytes[i] = rest % 256;
    lastPosition = position;
    lastContext = toBase64(bytes);
  }
  return lastContext;
}

// Cached, because all heartbeats of a round share one context.
let lastPosition = 0;

let lastContext = "AAAAAAAAAAA=";

/** A message's scalar fields in the recorded form. */
export interface ScalarFields {
  readonly type: string;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: number;
  readonly logTerm: number;
  readonly index: number;
  readonly commit: number;
  readonly reject: boolean;
  readonly rejectHint: number;
  readonly context: string | undefined;
}

function scalarFields(message: PeerMessage): ScalarFields {
  switch (message.type) {
    case "Append": {
      const { prev, commit } = message;
      return makeScalarFields("MsgApp", message, prev.term, prev.index, commit);
    }
    case "AppendResponse": {
      const { index, hint } = message;
      return O.isSome(hint)
        ? makeScalarFields("MsgAppResp", message, hint.value.term, index, 0, true, hint.value.index)
        : makeScalarFields("MsgAppResp", message, 0, index);
    }
    case "RequestVote":
    case "RequestPreVote": {
      const { type, last, transfer } = message;
      const context = transfer ? TRANSFER_CONTEXT : undefined;
      const name = type === "RequestVote" ? "MsgVote" : "MsgPreVote";
      return makeScalarFields(name, message, last.term, last.index, 0, false, 0, context);
    }
    case "RequestVoteResponse":
      return makeScalarFields("MsgVoteResp", message, 0, 0, 0, !message.granted);
    case "RequestPreVoteResponse":
      return makeScalarFields("MsgPreVoteResp", message, 0, 0, 0, !message.granted);
    case "Heartbeat":
      return makeScalarFields(
        "MsgHeartbeat",
        message,
        0,
        0,
        message.commit,
        false,
        0,
        encodeReadPosition(message.read),
      );
    case "HeartbeatResponse":
      return makeScalarFields("MsgHeartbeatResp", message, 0, 0, 0, false, 0, encodeReadPosition(message.read));
    case "InstallSnapshot":
      return makeScalarFields("MsgSnap", message);
    case "ForwardedPropose":
      return makeScalarFields("MsgProp", message);
    case "ForwardedReadIndex":
      return makeScalarFields("MsgReadIndex", message);
    case "ReadIndexResponse":
      return makeScalarFields("MsgReadIndexResp", message, 0, message.index);
    case "ForwardedTransferLeader":
      return makeScalarFields("MsgTransferLeader", { ...message, from: message.transferee });
  }
  return makeScalarFields(`Msg${message.type}`, message); // TimeoutNow, and any type that etcd lacks
}

function makeScalarFields(
  type: string,
  { from, to, term }: Header,
  logTerm = 0,
  index = 0,
  commit = 0,
  reject = false,
  rejectHint = 0,
  context?: string,
): ScalarFields {
  return { type, from, to, term, logTerm, index, commit, reject, rejectHint, context };
}

/** Whether `message` equals the recorded one in every field. */
function matchesMessage(message: PeerMessage, recorded: RecordedMessage, cache: RunCache): boolean {
  const ours = scalarFields(message);
  return ours.type === recorded.type && ours.from === (recorded.from ?? 0) && ours.to === (recorded.to ?? 0) &&
    ours.term === (recorded.term ?? 0) && ours.logTerm === (recorded.logTerm ?? 0) &&
    ours.index === (recorded.index ?? 0) && ours.commit === (recorded.commit ?? 0) &&
    ours.reject === (recorded.reject ?? false) && ours.rejectHint === (recorded.rejectHint ?? 0) &&
    (ours.context ?? "") === (recorded.context ?? "") && (recorded.vote ?? 0) === 0 &&
    (recorded.responses ?? NO_RECORDED_ENTRIES).length === 0 &&
    matchesEntries(message, recorded.entries ?? NO_RECORDED_ENTRIES, cache) &&
    matchesMessageSnapshot(message, recorded, cache);
}

function matchesEntries(message: PeerMessage, recorded: readonly RecordedEntry[], cache: RunCache): boolean {
  switch (message.type) {
    case "Append": {
      const { entries } = message;
      if (entries.length !== recorded.length) return false;
      for (let i = 0; i < entries.length; i++) if (!matchesEntry(entries[i], recorded[i], cache)) return false;
      return true;
    }
    case "ForwardedPropose":
      return matchesProposals(message.entries, recorded, cache);
    case "ForwardedReadIndex":
    case "ReadIndexResponse":
      return matchesProposals([proposal(message.context)], recorded, cache);
    default:
      return recorded.length === 0;
  }
}

function matchesProposals(
  proposals: readonly Proposal[],
  recorded: readonly RecordedEntry[],
  cache: RunCache,
): boolean {
  return proposals.length === recorded.length &&
    proposals.every((one, i) => matchesProposal(one, recorded[i], cache));
}

function matchesMessageSnapshot(message: PeerMessage, { snapshot }: RecordedMessage, cache: RunCache): boolean {
  return message.type === "InstallSnapshot"
    ? snapshot !== undefined && matchesSnapshot(message.snapshot, snapshot, cache)
    : snapshot === undefined;
}

/** Converts a message to the recorded form, for reports. */
function describeMessage(message: PeerMessage): unknown {
  const present = Object.entries(scalarFields(message)).filter(([, value]) => value !== 0 && value !== false && value);
  const described: { [member: string]: unknown } = Object.fromEntries(present);
  if ("entries" in message && message.entries.length > 0) described.entries = message.entries.map(describeEntry);
  if (message.type === "ForwardedReadIndex" || message.type === "ReadIndexResponse") {
    described.entries = [{ data: toBase64(message.context) }];
  }
  if (message.type === "InstallSnapshot") described.snapshot = toRecordedSnapshot(message.snapshot);
  return described;
}
