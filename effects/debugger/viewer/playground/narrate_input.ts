// Explains to someone who is learning Raft what a node does with a proposal or with a peer's message. Section numbers refer
// to the Raft paper.
import * as O from "fp-ts/lib/Option.js";
import type { Append, AppendResponse, PeerMessage } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import { majority } from "../../../../core/quorum.ts";
import { describeVote, isVoteRequest } from "../../../describe/describe_vote.ts";
import { firstReplaced } from "../../../checks/invariants/mod.ts";
import { type Note, note, range, type Stepped } from "./note.ts";

/** Whether a response refuses a vote or rejects entries. */
export function isRejection(message: PeerMessage): boolean {
  return "granted" in message ? !message.granted : message.type === "AppendResponse" && O.isSome(message.hint);
}

export function narrateInput(step: Stepped): Note[] {
  const { after, before, message, outbox } = step;
  if (message.type === "Propose" || message.type === "ForwardedPropose") {
    return narrateProposal(after, message.entries[0].data);
  }
  if (!("from" in message) || message.from === after.id) return [];
  if (isVoteRequest(message)) return note("election", `Node ${after.id} ${describeVote(before, message, outbox)}.`);
  const { from, type, term } = message;
  if (term < before.term) {
    return note("election", `Node ${after.id} ignores ${type} from node ${from}: term ${term} is outdated (§5.1).`);
  }
  const effect = type === "Heartbeat" ? " and resets its election timer" : "";
  return narrateNotable(step) ?? note("routine", `Node ${after.id} receives ${type} from node ${from}${effect}.`);
}

function narrateProposal({ id, lead, log, role }: Node, data: Uint8Array): Note[] {
  const command = `“${new TextDecoder().decode(data)}”`;
  if (role === "leader") return note("log", `Leader ${id} appends ${command} at index ${log.lastIndex}.`);
  return O.isSome(lead)
    ? note("log", `Node ${id} forwards ${command} to leader ${lead.value}.`)
    : note("fault", `Node ${id} rejects ${command}: it knows no leader.`);
}

/** Null if the peer's message is routine. */
function narrateNotable(step: Stepped): Note[] | null {
  const { after, message } = step;
  if (message.type === "Append") return narrateAppend(step, message);
  if (message.type === "AppendResponse" && after.role === "leader") return narrateResponse(step, message);
  if (message.type !== "RequestVoteResponse" || after.role !== "candidate") return null;
  const votes = after.own.filter(({ granted }) => granted).length;
  const tally = `${votes} of the ${majority(after.configuration.voters.length)} votes it needs`;
  const answer = message.granted ? "a vote" : "a refusal";
  return note("election", `Node ${after.id} gets ${answer} from node ${message.from} and has ${tally}.`);
}

/** What a leader does with a follower's response. Null for a rejection that causes no retry. */
function narrateResponse({ after, outbox }: Stepped, message: AppendResponse): Note[] | null {
  const { from, index } = message;
  if (isRejection(message)) {
    const retry = outbox.find((effect) => effect.type === "Send")?.message;
    if (retry?.type !== "Append") return null;
    return note("log", `Leader ${after.id} retries node ${from} from index ${retry.prev.index + 1} (§5.3).`);
  }
  const isOldTerm = index > after.commit && after.log.termAt(index) < after.term;
  const learns = `Leader ${after.id} learns that node ${from} matches up to index ${index}`;
  return isOldTerm
    ? note("commit", `${learns}, but may not commit an earlier term's entry by counting replicas (§5.4.2).`)
    : note("routine", `${learns}.`);
}

function narrateAppend({ before, after }: Stepped, { prev, from }: Append): Note[] {
  const { id, log } = after;
  if (!before.log.matches(prev.index, prev.term)) {
    return note(
      "log",
      `Node ${id} rejects an Append: it has no entry of term ${prev.term} at index ${prev.index} (§5.3).`,
    );
  }
  if (log === before.log) return note("routine", `Node ${id} acknowledges an Append without new entries.`);
  const conflict = firstReplaced(before.log, log);
  const deletes = conflict === 0 ? "" : `deletes its conflicting ${range(conflict, before.log.lastIndex)} and `;
  return note(
    "log",
    `Node ${id} ${deletes}stores ${range(log.entriesSince(before.log)[0].index, log.lastIndex)} from leader ${from}.`,
  );
}
