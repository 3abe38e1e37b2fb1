// Compares a step's effects with the recorded messages, reads, error and configuration.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Entry } from "../../core/entry.ts";
import {
  type Fault,
  type Message,
  type Node,
  type Outbox,
  type PeerMessage,
  type Persist,
  type Proposal,
  proposal,
  type Refused,
  type Rejected,
} from "../../core/mod.ts";
import { toBase64 } from "../../effects/base/bytes.ts";
import { isEqual } from "../../effects/describe/difference.ts";
import type { Differences } from "./difference.ts";
import {
  describeEntry,
  type RunCache,
  toEntry,
  toRecordedConfig,
  toRecordedHardState,
  toRecordedSnapshot,
} from "./entries.ts";
import { withoutForeignFields } from "./foreign_fields.ts";
import { TRANSFER_CONTEXT } from "./message.ts";
import type { RecordedRead, TransitionLine } from "./recorded.ts";
import type { RecordedMessage } from "./recorded_message.ts";
import type { RecordedDelta } from "./recorded_state.ts";

/** The outbox's `Refused` or `Fault` effect, if any. */
export function findRefusal(outbox: Outbox): Refused | Fault | undefined {
  return outbox.find((effect) => effect.type === "Refused" || effect.type === "Fault");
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
  const sent: MessageFields[] = [];
  const held: MessageFields[] = [];
  const reads: RecordedRead[] = [];
  // `Apply` and `RestoreSnapshot` are compared at ready lines. The other effects have no etcd equivalent.
  for (const effect of outbox) {
    if (effect.type === "Send") {
      if (effect.message.type === "RequestVote") found.add("send: RequestVote", "a Persist that it waits for", "none");
      sent.push(toMessageFields(effect.message));
    } else if (effect.type === "Persist") {
      // etcd's `Persisted` appears only in ready lines, and it sends vote requests without waiting for the write.
      for (const message of effect.then) {
        if (message.type !== "Persisted") (message.type === "RequestVote" ? sent : held).push(toMessageFields(message));
      }
    } else if (effect.type === "ReadReady") {
      reads.push({ index: effect.index, context: cache.contextOf(effect.ticket) });
    } else if (effect.type === "ForwardedReadReady") {
      reads.push({ index: effect.index, context: toBase64(effect.context) });
    }
  }
  compareMessages("send", line.send ?? [], sent, cache, found);
  compareMessages("after", line.after ?? [], held, cache, found);
  const expected = (line.reads ?? []).map(({ context = "", index }) => ({ index, context }));
  for (let i = 0; i < Math.max(expected.length, reads.length); i++) {
    found.same(`reads[${i}]`, expected[i] ?? "nothing", reads[i] ?? "nothing");
  }
  if (inputs.length === 1) {
    const persists = outbox.filter((effect) => effect.type === "Persist");
    if (persists.length > 1) found.add("Persist", "one", "two");
    comparePersist(line.set ?? {}, persists.at(-1), after, found);
  }
  const hasDropped = outbox.some((effect) => effect.type === "Rejected" && isDropped(effect, inputs.at(-1)));
  found.same("err", line.err ?? "none", hasDropped ? PROPOSAL_DROPPED : "none");
  // etcd returns the configuration from applying a change.
  const confState = "conf" in line ? toRecordedConfig(after.configuration) : "nothing";
  found.same("confState", line.confState ?? "nothing", confState);
}

const PROPOSAL_DROPPED = "raft proposal dropped";

/**
 * Whether etcd would return ErrProposalDropped. It does not for a configuration change that it replaces with an empty
 * entry.
 */
function isDropped({ ticket, reason: tag }: Rejected, input: Message | undefined): boolean {
  if (input === undefined || tag.startsWith("ConfChange")) return false;
  if (input.type === "ForwardedPropose") return O.isNone(ticket);
  return input.type === "Propose" && O.isSome(ticket) && ticket.value === input.ticket;
}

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
  if (O.isSome(hardState)) {
    found.same("Persist.hardState", toRecordedHardState(after), toRecordedHardState(hardState.value));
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
      if (!after.log.knows(from + i) || !isEqual(entries[i], after.log.at(from + i))) {
        found.add(`Persist.entries[${i}]`, log?.entries?.[i], entries[i]);
      }
    }
  }
  found.same("Persist.sync", voted || count > 0 || restored, sync);
}

// ---- Messages ----

/** A message with etcd's field names. A zero or empty field equals an absent one. */
export type MessageFields = Omit<RecordedMessage, "type" | "entries"> & {
  readonly type: string;
  readonly entries?: readonly (Entry | Proposal)[];
};

/** Compares two lists of messages by position. */
export function compareMessages(
  field: string,
  expected: readonly RecordedMessage[],
  messages: readonly MessageFields[],
  cache: RunCache,
  found: Differences,
): void {
  const normalized = (recorded: RecordedMessage): unknown =>
    normalize({ ...recorded, entries: recorded.entries?.map((entry) => toEntry(entry, cache)) });
  for (let i = 0; i < Math.max(expected.length, messages.length); i++) {
    const recorded = expected.at(i);
    const ours = i < messages.length ? normalize(messages[i]) : "nothing";
    if (recorded === undefined) found.add(`${field}[${i}]`, "nothing", ours);
    else if (!isEqual(normalized(recorded), ours)) {
      found.add(`${field}[${i}]`, recorded, ours, isEqual(normalized(withoutForeignFields(recorded)), ours));
    }
  }
}

function normalize(message: MessageFields): unknown {
  const fields: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(message)) {
    if (Array.isArray(value) ? value.length === 0 : !value) continue;
    fields[name] = name === "entries" ? message.entries?.map(describeEntry) : value;
  }
  return fields;
}

/** Written independently of `toMessage`, so that a mistake in one direction does not hide in the other. */
export function toMessageFields(message: PeerMessage): MessageFields {
  const { from, term, to } = message;
  const header = { from, to, term };
  switch (message.type) {
    case "Append": {
      const { commit, entries, prev } = message;
      return { type: "MsgApp", ...header, logTerm: prev.term, index: prev.index, commit, entries };
    }
    case "AppendResponse": {
      const hint = O.toUndefined(message.hint);
      const rejection = hint && { logTerm: hint.term, reject: true, rejectHint: hint.index };
      return { type: "MsgAppResp", ...header, index: message.index, ...rejection };
    }
    case "RequestVote":
    case "RequestPreVote": {
      const { last, transfer } = message;
      const type = message.type === "RequestVote" ? "MsgVote" : "MsgPreVote";
      return { type, ...header, logTerm: last.term, index: last.index, context: transfer ? TRANSFER_CONTEXT : "" };
    }
    case "RequestVoteResponse":
      return { type: "MsgVoteResp", ...header, reject: !message.granted };
    case "RequestPreVoteResponse":
      return { type: "MsgPreVoteResp", ...header, reject: !message.granted };
    case "Heartbeat":
      return { type: "MsgHeartbeat", ...header, commit: message.commit, context: encodeReadPosition(message.read) };
    case "HeartbeatResponse":
      return { type: "MsgHeartbeatResp", ...header, context: encodeReadPosition(message.read) };
    case "InstallSnapshot":
      return { type: "MsgSnap", ...header, snapshot: toRecordedSnapshot(message.snapshot) };
    case "ForwardedPropose":
      return { type: "MsgProp", ...header, entries: message.entries };
    case "ForwardedReadIndex":
      return { type: "MsgReadIndex", ...header, entries: [proposal(message.context)] };
    case "ReadIndexResponse":
      return { type: "MsgReadIndexResp", ...header, index: message.index, entries: [proposal(message.context)] };
    case "ForwardedTransferLeader":
      return { type: "MsgTransferLeader", ...header, from: message.transferee };
  }
  return { type: `Msg${message.type}`, ...header }; // TimeoutNow, and any type that etcd lacks
}

/** Encodes a read position as a heartbeat context. An invalid position yields a string that matches no context. */
function encodeReadPosition(read: Option<number>): string {
  if (O.isNone(read)) return "";
  if (!Number.isSafeInteger(read.value) || read.value < 0) return `position ${read.value}`;
  const bytes = new DataView(new ArrayBuffer(8));
  bytes.setBigUint64(0, BigInt(read.value), true);
  return toBase64(new Uint8Array(bytes.buffer));
}
