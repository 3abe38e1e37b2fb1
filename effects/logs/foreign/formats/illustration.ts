// Drives the reducer with another implementation's messages, to show what it would have done in each node's place.
//
// Such a log lacks initial states and timeouts, and often proposals, so these are inferred from the messages that they
// caused. The result is only an illustration: correct implementations differ from the reducer in many details, and the
// safety checker does not use it.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { entryAt, type EntryId, NO_BYTES, type NodeId, ORIGIN, proposal } from "../../../../core/entry.ts";
import { Log } from "../../../../core/log.ts";
import type { Append, Message, PeerMessage } from "../../../../core/message.ts";
import type { Follower, Node } from "../../../../core/node.ts";
import { DEFAULT_OPTIONS } from "../../../../core/options.ts";
import { bootstrap } from "../../../../core/start.ts";
import { step } from "../../../../core/step.ts";
import type { LogEvent } from "../../events/log_event.ts";
import type { Survey } from "../../../checks/mod.ts";

type Input = Pick<LogEvent, "happened" | "node">;

/** Bounds the entries that one message can make the illustration invent or copy. */
const MAX_ENTRIES = 1_024;

/** A log of this length gets no further entries that no message carries. */
const MAX_INVENTED_ENTRIES = 100_000;

/** The states at the first line. Every node starts at the first log position that a message mentions. */
export function initialStates({ nodes, opening }: Survey): readonly Node[] {
  const voters = [...nodes].sort((a, b) => a - b);
  const position = startingPosition(opening);
  const log = Log.after(position.term === 0 ? ORIGIN : position);
  return voters.map((id) => {
    const leadsAtStart = opening?.type === "Append" && opening.from === id && opening.term !== 0;
    return leadsAtStart ? electedLeader(id, voters, opening.term, log) : follower(id, voters, position.term, log);
  });
}

function startingPosition(opening: Survey["opening"]): EntryId {
  if (opening === null) return ORIGIN;
  return opening.type === "Append" ? opening.prev : opening.last;
}

/** Makes a node the leader of `term`, by running an election that it wins. */
function electedLeader(id: NodeId, voters: readonly NodeId[], term: number, log: Log): Node {
  const [candidate] = step(follower(id, voters, term - 1, log), { type: "Campaign" });
  const votes = voters.map((from): Message => ({ type: "RequestVoteResponse", from, to: id, term, granted: true }));
  return votes.reduce((node, vote) => step(node, vote)[0], candidate);
}

/** The reducer inputs that stand for the delivery of `message` to `node`. */
export function inputsFor(
  nodes: ReadonlyMap<NodeId, Node>,
  node: NodeId,
  message: Message,
  usesPreVote: boolean,
): readonly Input[] {
  const deliver = (message: Message): Input => ({ node, happened: { kind: "message", message } });
  // With PreVote, a timeout need not start a new term. The vote request shows when one does.
  if (message.type === "Beat" || (message.type === "Campaign" && !usesPreVote)) return [deliver(message)];
  // Membership stays fixed, so configuration changes become ordinary entries.
  if (message.type === "Propose") {
    return [deliver({ ...message, entries: message.entries.map(({ data }) => proposal(data)) })];
  }
  if (!("from" in message) || message.from === node) return [];
  const sender = nodes.get(message.from);
  const receiver = nodes.get(node);
  if (sender === undefined || receiver === undefined) return [];
  return [...inferCause(sender, message), deliver(adapt(message, sender, receiver))];
}

/** The unlogged timeout or proposal that made `sender` send `message`. */
function inferCause(sender: Node, message: PeerMessage): readonly Input[] {
  if (message.type === "RequestVote" && message.term > sender.term) return inferTimeout(sender, message.term);
  const isFromLeader = sender.role === "leader" && message.term === sender.term;
  return message.type === "Append" && isFromLeader ? inferProposal(sender, message) : [];
}

/** The inputs that make `sender` a candidate in `newTerm`. */
function inferTimeout({ commit, configuration, id, log, role, term }: Node, newTerm: number): readonly Input[] {
  const campaign: Input = { node: id, happened: { kind: "message", message: { type: "Campaign" } } };
  if (role !== "leader" && newTerm === term + 1) return [campaign];

  // The node stepped down or passed through terms that left no trace, so it is replaced by a follower with its log.
  const first = Math.max(log.first, log.last.index - MAX_ENTRIES);
  const tail = Log.of({ index: first - 1, term: log.termAt(first - 1) }, log.slice(first, log.last.index));
  const state = { ...follower(id, configuration.voters, newTerm - 1, tail), commit: Math.max(commit, first - 1) };
  return [{ node: id, happened: { kind: "state", state, isInferred: true } }, campaign];
}

/** The proposal that extends the leader's log to the end of `append`. Entries that it does not carry are empty. */
function inferProposal({ id, log }: Node, append: Append): readonly Input[] {
  const missing = append.prev.index + append.entries.length - log.last.index;
  const maxInvented = log.length < MAX_INVENTED_ENTRIES ? MAX_ENTRIES : 0;
  if (missing <= 0 || missing > maxInvented + append.entries.length) return [];

  const offset = append.entries.length - missing;
  const entries = Array.from({ length: missing }, (_, i) => proposal(append.entries[offset + i]?.data ?? NO_BYTES));
  return [{ node: id, happened: { kind: "message", message: { type: "Propose", ticket: 0, entries } } }];
}

/** Rewrites harmless differences in convention that would make the reducer drop or refuse the message. */
function adapt(message: PeerMessage, sender: Node, receiver: Node): PeerMessage {
  switch (message.type) {
    case "RequestVoteResponse":
      // Some implementations respond with their previous term, or with none.
      return message.granted && message.term < sender.term && O.toNullable(sender.vote) === receiver.id
        ? { ...message, term: sender.term }
        : withTerm(message, sender);
    case "AppendResponse":
    case "HeartbeatResponse":
      return withTerm(message, sender);
    case "Heartbeat": {
      // The reducer expects the leader to limit the commit index to what the follower is known to hold.
      const { index, term } = receiver.log.last;
      return { ...message, commit: Math.min(message.commit, term === message.term ? index : receiver.commit) };
    }
    case "Append":
      return withPlainEntries(message, sender);
    case "InstallSnapshot": {
      const { snapshot } = message;
      const term = snapshot.term || termInLog(sender, snapshot.index, message.term);
      return { ...message, snapshot: { ...snapshot, term, configuration: receiver.configuration } };
    }
    default:
      return message;
  }
}

function withTerm(message: PeerMessage, { term }: Node): PeerMessage {
  return message.term === 0 ? { ...message, term } : message;
}

function withPlainEntries(message: Append, sender: Node): Append {
  if (message.entries.every(({ term, type }) => term > 0 && type === "normal")) return message;
  const entries = message.entries.map(({ data, index, term }) =>
    entryAt(proposal(data), index, term || termInLog(sender, index, message.term))
  );
  return { ...message, entries };
}

function termInLog({ log }: Node, index: number, fallback: number): number {
  return log.knows(index) ? log.termAt(index) : fallback;
}

/** A follower in `term` whose whole `log` is durable, and committed up to its snapshot. */
export function follower(id: NodeId, voters: readonly NodeId[], term: number, log: Log): Follower {
  const fresh = bootstrap({ id, options: DEFAULT_OPTIONS }, voters);
  if (E.isLeft(fresh)) throw new Error(`Cannot bootstrap node ${id}: ${fresh.left.type}`);
  const { index } = log.snapshot;
  return {
    ...fresh.right,
    role: "follower",
    own: null,
    term,
    log,
    commit: index,
    applied: index,
    stable: log.last.index,
  };
}
