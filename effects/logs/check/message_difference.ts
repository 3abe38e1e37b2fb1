// Explains why a logged message is not one that its sender's reducer has sent. This mostly concerns handwritten logs,
// whose authors follow the Raft paper, so the explanations use the paper's field names, and point out where the reducer
// differs from Figure 2 (a new leader's empty entry, and heartbeats as a message type of their own).
import * as O from "fp-ts/lib/Option.js";
import type { Entry } from "../../../core/entry.ts";
import type { Append, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { listInWords } from "../../base/words.ts";
import { positions } from "../../describe/describe.ts";
import { previewJson } from "../../json/struct.ts";
import { payload } from "../../recorder/mod.ts";

const HEARTBEATS_NEED_TICKS = 'the reducer sends heartbeats only after an input of type "Beat" or "Tick"';

/**
 * Returns the difference as a clause, or null if the two messages are not comparable. `sent` is the reducer's latest
 * message of the same type on that link.
 */
export function explainDifference(logged: PeerMessage, sent: PeerMessage | undefined, sender: Node): string | null {
  const counterpart = sent !== undefined && sent.term >= logged.term ? sent : undefined;
  if (sender.role === "leader" && sender.term === logged.term) {
    if (logged.type === "Heartbeat" && counterpart === undefined) return HEARTBEATS_NEED_TICKS;
    const why = logged.type === "Append" ? explainAppend(logged, sender) : null;
    if (why !== null) return why;
    if (logged.type === "Append" && counterpart === undefined) {
      return 'its entries match the leader\'s log, but the reducer sends them only after a "Propose" or a response';
    }
  }
  return counterpart === undefined ? null : compareFields(logged, counterpart);
}

/** Whether one of two responses of a term accepts, and the other refuses. */
export function isOppositeAnswer(logged: PeerMessage, sent: PeerMessage): boolean {
  const actual = paperFields(logged);
  const expected = paperFields(sent);
  return logged.term === sent.term &&
    (actual.success !== expected.success || actual.voteGranted !== expected.voteGranted);
}

/** Compares with the leader's log, because the reducer's latest append may cover other indexes. */
function explainAppend({ entries }: Append, { log }: Node): string | null {
  if (entries.length === 0) {
    return `an AppendEntries without entries is the paper's heartbeat, but ${HEARTBEATS_NEED_TICKS}, ` +
      'and they have the type "Heartbeat"';
  }
  for (const entry of entries.filter(({ index }) => index >= log.first)) {
    const logged = `the logged entry ${entry.index} is ${describeEntry(entry)}`;
    if (entry.index > log.lastIndex) {
      return `${logged}, but the reducer's log ends at index ${log.lastIndex}: each command needs a "Propose"`;
    }
    const reducerEntry = log.at(entry.index);
    if (describeEntry(reducerEntry) === describeEntry(entry) && reducerEntry.size === entry.size) continue;
    const isNoOp = reducerEntry.data.length === 0 && reducerEntry.term !== log.termAt(reducerEntry.index - 1);
    return isNoOp
      ? `${logged}, but the reducer has the empty entry (no-op) there that every new leader appends first (§8)`
      : `${logged}, but the reducer has ${describeEntry(reducerEntry)} there`;
  }
  return null;
}

function describeEntry({ data, term, type }: Entry): string {
  if (type === "confChange" || type === "confChangeV2") return `a membership change of term ${term}`;
  return `${data.length === 0 ? "an empty entry" : previewJson(payload.encode(data))} of term ${term}`;
}

function compareFields(logged: PeerMessage, sent: PeerMessage): string | null {
  const expected = paperFields(sent);
  const differences = Object.entries(paperFields(logged))
    .filter(([name, value]) => name in expected && expected[name] !== value)
    .map(([name, value]) => `${name} ${value} instead of ${expected[name]}`);
  return differences.length === 0 ? null : `the logged message has ${listInWords(differences)}`;
}

function paperFields(message: PeerMessage): Readonly<Record<string, number | boolean | string>> {
  const { term } = message;
  switch (message.type) {
    case "RequestVote":
      return { term, lastLogIndex: message.last.index, lastLogTerm: message.last.term, transfer: message.transfer };
    case "RequestVoteResponse":
      return { term, voteGranted: message.granted };
    case "Append":
      return {
        term,
        prevLogIndex: message.prev.index,
        prevLogTerm: message.prev.term,
        entries: `[${positions(message.entries)}]`,
        leaderCommit: message.commit,
      };
    case "AppendResponse":
      return O.isNone(message.hint)
        ? { term, success: true, matchIndex: message.index }
        : { term, success: false, index: message.index, hint: positions([message.hint.value]) };
    case "Heartbeat":
      return { term, leaderCommit: message.commit, read: O.toNullable(message.read) ?? "none" };
    default:
      return { term };
  }
}
