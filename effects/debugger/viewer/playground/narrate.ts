// Explains the events of a playground run to someone who is learning Raft.
import * as O from "fp-ts/lib/Option.js";
import type { Append, AppendResponse, PeerMessage } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { RoleChanged } from "../../../../core/outbox.ts";
import { majority } from "../../../../core/quorum.ts";
import { describeVote, isVoteRequest } from "../../../describe/describe_vote.ts";
import type { ClusterEvent } from "../../../checks/cluster/mod.ts";
import { firstReplaced } from "../../../checks/invariants/mod.ts";
import type { Action } from "./action.ts";

/** One explanation. Routine notes, such as heartbeats, are hidden by default. */
export interface Note {
  readonly kind: "election" | "log" | "commit" | "fault" | "routine";
  readonly text: string;
}

type Stepped = Extract<ClusterEvent, { readonly type: "stepped" }>;

const LOSSES = {
  dropped: "is dropped",
  partitioned: "is lost on a broken link",
  down: "is lost: the receiver is down",
};

/** Explains a change to the network in terms of the learner's action. */
export function narrateAction([method, ...ids]: Action): Note[] {
  const nodes = `${ids.length === 1 ? "node" : "nodes"} ${ids.join(" and ")}`;
  if (method === "partition") return note("fault", `A partition separates ${nodes} from the rest.`);
  if (method === "disconnect") return note("fault", `The link between ${nodes} breaks.`);
  if (method === "connect") return note("fault", `The link between ${nodes} is restored.`);
  return method === "heal" ? note("fault", "All links are restored.") : [];
}

/** Explains one event. */
export function narrate(event: ClusterEvent): Note[] {
  switch (event.type) {
    case "started":
      return note("fault", `Node ${event.node.id} restarts as a follower, with the term, vote and log on its disk.`);
    case "crashed":
      return note("fault", `Node ${event.id} stops.`);
    case "lost": {
      const { message: { type, from, to }, reason } = event;
      const isRoutine = reason !== "dropped" && type.startsWith("Heartbeat");
      return note(isRoutine ? "routine" : "fault", `${type} from node ${from} to node ${to} ${LOSSES[reason]}.`);
    }
    case "sent":
    case "linksChanged":
      return [];
    case "stepped":
      return [
        ...narrateReport(event),
        ...event.outbox.flatMap((effect) => effect.type === "RoleChanged" ? narrateRole(event.after, effect) : []),
        ...narrateInput(event),
        ...narrateCommit(event),
      ];
  }
}

/** Whether a response refuses a vote or rejects entries. */
export function isRejection(message: PeerMessage): boolean {
  return "granted" in message ? !message.granted : message.type === "AppendResponse" && O.isSome(message.hint);
}

function narrateReport({ after: { id }, message }: Stepped): Note[] {
  const isClosed = message.type === "PeerStatus" && message.connected === false;
  return isClosed ? note("fault", `Node ${id} sees node ${message.peer} close its connection.`) : [];
}

function narrateRole({ id, term }: Node, { from, to, reason }: RoleChanged): Note[] {
  const say = (text: string): Note[] => note("election", `Node ${id} ${text}.`);
  if (to === "leader") return say(`wins term ${term} with a majority of votes and appends a no-op entry (§5.2)`);
  if (to === "preCandidate") {
    const why = reason.type === "LeaderForgotten" ? "skips its election timer" : "times out";
    return say(`${why} and asks who would vote for it in term ${term + 1} (thesis §9.6)`);
  }
  if (reason.type === "PreVoteWon") return say(`has enough pre-votes, starts term ${term} and requests votes (§5.2)`);
  if (to === "candidate") return say(`times out, starts term ${term}, votes for itself and requests votes (§5.2)`);
  if (reason.type === "LeaderFound") return say(`accepts node ${reason.leader} as the leader of term ${term}`);
  if (reason.type !== "HigherTerm") return say(`cannot reach a majority in term ${term} and becomes a follower`);
  const learns = `learns of term ${term} from node ${reason.from}`;
  return from === "follower" ? note("routine", `Node ${id} ${learns}.`) : say(`${learns} and steps down (§5.1)`);
}

function narrateInput(step: Stepped): Note[] {
  const { before, message, after, after: { id } } = step;
  if (message.type === "Propose" || message.type === "ForwardedPropose") {
    const command = `“${new TextDecoder().decode(message.entries[0].data)}”`;
    if (after.role === "leader") return note("log", `Leader ${id} appends ${command} at index ${after.log.lastIndex}.`);
    return O.isSome(after.lead)
      ? note("log", `Node ${id} forwards ${command} to leader ${after.lead.value}.`)
      : note("fault", `Node ${id} rejects ${command}: it knows no leader.`);
  }
  if (!("from" in message) || message.from === id) return [];
  if (isVoteRequest(message)) return note("election", `Node ${id} ${describeVote(before, message, step.outbox)}.`);
  const { from, type, term } = message;
  if (term < before.term) {
    return note("election", `Node ${id} ignores ${type} from node ${from}: term ${term} is outdated (§5.1).`);
  }
  if (message.type === "Append") return narrateAppend(step, message);
  if (message.type === "RequestVoteResponse" && after.role === "candidate") {
    const votes = after.own.filter(({ granted }) => granted).length;
    const tally = `${votes} of the ${majority(after.configuration.voters.length)} votes it needs`;
    return note(
      "election",
      `Node ${id} gets ${message.granted ? "a vote" : "a refusal"} from node ${from} and has ${tally}.`,
    );
  }
  const response = message.type === "AppendResponse" && after.role === "leader" ? narrateResponse(step, message) : null;
  if (response !== null) return response;
  const effect = type === "Heartbeat" ? " and resets its election timer" : "";
  return note("routine", `Node ${id} receives ${type} from node ${from}${effect}.`);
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

function narrateCommit({ before, after: { id, role, commit } }: Stepped): Note[] {
  if (commit === before.commit) return [];
  const entries = range(before.commit + 1, commit);
  return role === "leader"
    ? note("commit", `Leader ${id} commits ${entries}: a majority has stored index ${commit} (§5.3).`)
    : note("commit", `Node ${id} learns the commit index and applies ${entries}.`);
}

function range(first: number, last: number): string {
  return first === last ? `entry ${first}` : `entries ${first}–${last}`;
}

function note(kind: Note["kind"], text: string): Note[] {
  return [{ kind, text }];
}
