// Describes the actions of a trace in English.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { decodeConfChange } from "../../../core/conf_change_bytes.ts";
import type { ConfChange } from "../../../core/conf_change.ts";
import { type Entry, isConfChange } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Input } from "./input.ts";
import type { Mode } from "./action.ts";
import type { Host } from "../../host/pure_host.ts";
import type { HostOutcome } from "./host_outcome.ts";

/** Describes one action and its consequences. */
export function describeAction(host: Host, input: Input, mode: Mode, outcome: HostOutcome): string {
  if (mode === "drop" && input.type === "deliver") return `${describeMessage(input.message)} is lost.`;
  const copy = mode === "duplicate" ? " (a copy of it stays in flight)" : "";
  const { term } = outcome.host.node;
  const consequences = mode === "interrupted"
    ? [`it crashes before persisting and restarts in term ${term}`]
    : [...describeResponses(input, outcome), ...describeStateChanges(host.node, outcome.host.node, outcome)];
  const cause = describeInput(host.id, input) + copy;
  return consequences.length === 0 ? `${cause}.` : `${cause}: ${joinWithAnd(consequences)}.`;
}

function describeInput(id: number, input: Input): string {
  switch (input.type) {
    case "deliver":
      return `${describeMessage(input.message)} reaches node ${id}`;
    case "timeout":
      return `the election timeout of node ${id} fires`;
    case "idle":
      return `node ${id} hears nothing for an election timeout`;
    case "time":
      return "the length of a promise passes";
    case "corrupt":
      return `node ${id} finds its state machine corrupt`;
    case "lose":
      return `node ${id} loses its last log entry and restarts`;
    case "crash":
      return `node ${id} crashes and restarts`;
    case "flush":
      return `the disk of node ${id} finishes a write`;
    case "apply":
      return `node ${id} applies an entry`;
    case "beat":
      return `node ${id} sends heartbeats`;
    case "leaderTimeout":
      return `an election timeout passes on node ${id}`;
    case "checkQuorum":
      return `node ${id} checks its quorum`;
    case "propose":
      return `a client proposes command ${input.number} to node ${id}`;
    case "change":
      return `a change is proposed to node ${id} (${describeChange(input.change)})`;
    case "snapshot":
      return `node ${id} takes a snapshot and compacts its log`;
    case "read":
      return `a client asks node ${id} for read ${input.number}`;
    case "transfer":
      return `node ${id} is asked to transfer leadership to ${input.to}`;
    case "closed":
      return `node ${id} sees its leader close the connection`;
    case "leaseUse":
      return `the host of node ${id} begins or ends its use of a lease`;
    case "promiseKind":
      return `the host of node ${id} switches between short and full promises`;
    case "reset":
      return `nodes ${input.leader} and ${input.follower} see their connections close and open again`;
    case "unreachable":
      return `node ${id} cannot reach ${input.peer}`;
  }
}

/** Describes a message in a few words. */
export function describeMessage(message: PeerMessage): string {
  const { from, term } = message;
  switch (message.type) {
    case "Append":
      return `the Append of node ${from} in term ${term} ` +
        `(${describeEntries(message.entries)} after ${message.prev.index}, ` +
        `commit ${message.commit})`;
    case "AppendResponse":
      return O.isSome(message.hint)
        ? `the rejection of ${message.index} by node ${from} in term ${term}`
        : `the acknowledgement of ${message.index} by node ${from} in term ${term}`;
    case "RequestVote":
    case "RequestPreVote":
      return `the ${message.type} of node ${from} for term ${term}`;
    case "RequestVoteResponse":
    case "RequestPreVoteResponse":
      return `the ${message.granted ? "granted" : "refused"} ` +
        `${message.type === "RequestVoteResponse" ? "vote" : "pre-vote"} of node ${from} in term ${term}`;
    case "Heartbeat":
      return `the heartbeat of node ${from} in term ${term} (commit ${message.commit})`;
    case "HeartbeatResponse":
      return `the heartbeat response of node ${from} in term ${term}`;
    case "InstallSnapshot":
      return `the snapshot of node ${from} in term ${term} (up to ${message.snapshot.index})`;
    case "ForwardedPropose":
      return `the proposal forwarded by node ${from}`;
    case "ForwardedReadIndex":
      return `the read forwarded by node ${from}`;
    case "ReadIndexResponse":
      return `the read response of node ${from} (index ${message.index})`;
    case "ForwardedTransferLeader":
      return `the transfer to ${message.transferee} forwarded by node ${from}`;
  }
  return `the ${message.type} of node ${from} in term ${term}`;
}

function describeEntries(entries: readonly Entry[]): string {
  if (entries.length === 0) return "nothing";
  return entries.map((entry) => `${entry.index}/${entry.term}${describeContent(entry)}`).join(", ");
}

function describeContent(entry: Entry): string {
  if (isConfChange(entry)) {
    const change = decodeConfChange(entry);
    return ` ${E.isRight(change) ? describeChange(change.right) : "?"}`;
  }
  return entry.data.length === 0 ? "" : ` [${entry.data}]`;
}

function describeChange({ changes, transition }: ConfChange): string {
  const words = changes.length === 0 ? "leave the joint configuration" : changes.map(({ type, id }) => `${type} ${id}`);
  return `${words}${transition === "auto" ? "" : ` through a joint configuration`}`;
}

function describeResponses(input: Input, { sent }: HostOutcome): readonly string[] {
  if (input.type !== "deliver" && input.type !== "flush") return [];
  const words: string[] = [];
  for (const message of sent) {
    if (message.type === "RequestVoteResponse") {
      words.push(
        `it ${message.granted ? "grants its vote to" : "refuses its vote to"} ${message.to} in term ${message.term}`,
      );
    } else if (message.type === "RequestPreVoteResponse") {
      words.push(`it ${message.granted ? "would" : "would not"} vote for ${message.to} in term ${message.term}`);
    } else if (message.type === "AppendResponse") {
      words.push(O.isSome(message.hint) ? `it rejects ${message.index}` : `it acknowledges ${message.index}`);
    }
  }
  return words;
}

function describeStateChanges(before: Node, after: Node, { elected, committed }: HostOutcome): readonly string[] {
  const words: string[] = [];
  if (after.role !== before.role || after.term !== before.term) {
    words.push(elected > 0 ? `it is elected in term ${elected}` : `${ROLE_PHRASES[after.role]} in term ${after.term}`);
  }
  if (after.log.last.index > before.log.last.index) {
    words.push(`its log ends at ${after.log.last.index}/${after.log.last.term}`);
  } else if (after.log.last.index < before.log.last.index || after.log.last.term !== before.log.last.term) {
    words.push(`its log now ends at ${after.log.last.index}/${after.log.last.term}`);
  }
  for (const { entries } of committed) {
    const last = entries.at(-1);
    if (last !== undefined) words.push(`it commits up to ${last.index}/${last.term}`);
  }
  return words;
}

const ROLE_PHRASES: Readonly<Record<Node["role"], string>> = {
  follower: "it is a follower",
  preCandidate: "it starts a pre-vote",
  candidate: "it campaigns",
  leader: "it leads",
};

function joinWithAnd(words: readonly string[]): string {
  return words.length === 1 ? words[0] : `${words.slice(0, -1).join(", ")} and ${words[words.length - 1]}`;
}
