// Describes the actions of a trace in English.
import * as O from "fp-ts/lib/Option.js";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Input } from "./input.ts";
import type { Mode } from "./action.ts";
import type { Host } from "../../host/pure_host.ts";
import type { HostOutcome } from "./host_outcome.ts";
import { describeChange, describeMessage } from "./describe_message.ts";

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

function describeResponses(input: Input, { sent }: HostOutcome): readonly string[] {
  if (input.type !== "deliver" && input.type !== "flush") return [];
  return sent.flatMap((message) => describeResponse(message) ?? []);
}

function describeResponse(message: PeerMessage): string | null {
  const { term, to } = message;
  switch (message.type) {
    case "RequestVoteResponse":
      return `it ${message.granted ? "grants" : "refuses"} its vote to ${to} in term ${term}`;
    case "RequestPreVoteResponse":
      return `it ${message.granted ? "would" : "would not"} vote for ${to} in term ${term}`;
    case "AppendResponse":
      return `it ${O.isSome(message.hint) ? "rejects" : "acknowledges"} ${message.index}`;
    default:
      return null;
  }
}

function describeStateChanges(before: Node, after: Node, { elected, committed }: HostOutcome): readonly string[] {
  const words: string[] = [];
  if (after.role !== before.role || after.term !== before.term) {
    words.push(elected > 0 ? `it is elected in term ${elected}` : `${ROLE_PHRASES[after.role]} in term ${after.term}`);
  }
  const { index, term } = after.log.last;
  if (index > before.log.last.index) words.push(`its log ends at ${index}/${term}`);
  else if (index < before.log.last.index || term !== before.log.last.term) {
    words.push(`its log now ends at ${index}/${term}`);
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
