// The patterns of the lines that etcd-io/raft and raft-rs log about campaigns, votes and leaders, each with the
// function that turns it into events. `etcd_log.ts` finds the node that has logged a line.
//
// An event is called a `Reading` until it gets a line number and a time.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage, RequestVote } from "../../../../core/message.ts";
import type { NodeStatus, RefusalReason } from "../../events/log_event.ts";
import { isNewer, violation } from "../../../checks/mod.ts";
import { MALFORMED, type Reading } from "./fields.ts";

const ID = String.raw`([\da-f]{1,20})`;

const NUMBER = String.raw`(\d{1,15})`;

const POSITION = String.raw`\[log_?term: ${NUMBER}, index: ${NUMBER}(?:, vote: [\da-f]{1,20})?\]`;

const VOTE = String.raw`(?:vote|Msg\w{0,10}Vote)`;

const ROLES: Readonly<Record<string, NodeStatus["role"]>> = {
  "follower": "follower",
  "pre-candidate": "preCandidate",
  "candidate": "candidate",
  "leader": "leader",
};

/** One recognized line. */
export interface Line {
  readonly text: string;
  readonly number: number;
  readonly node: NodeId;
  readonly idOf: (text: string) => NodeId;
  /** The role and term that each node reported last. The rule for a new role updates it. */
  readonly roles: Map<NodeId, NodeStatus>;
}

/** A pattern that `rule` has built, and the function that gets its groups after the leading node id. */
type Rule = readonly [pattern: RegExp, read: (line: Line, groups: readonly string[]) => readonly Reading[]];

/** The first rule that matches a line reads it. */
export const RULES: readonly Rule[] = [
  [rule`became (follower|pre-candidate|candidate|leader) at term ${NUMBER}`, ({ node, roles }, [role, term]) => {
    const status = { role: ROLES[role], term: Number(term) };
    roles.set(node, status);
    return [{ node, happened: { kind: "status", status } }];
  }],
  [rule`(?:elected leader|changed leader from [\da-f]{1,20} to) ${ID} at term ${NUMBER}`, (line, [leader, term]) => {
    const status = { leader: line.idOf(leader), term: Number(term) };
    return [{ node: line.node, happened: { kind: "status", status } }];
  }],
  [
    rule`${POSITION} sent ${VOTE} request to ${ID} at term ${NUMBER}`,
    (line, [logTerm, index, to, term]) => [sentRequest(line, to, Number(term), position(logTerm, index))],
  ],
  [rule`broadcasting vote request`, (line) => {
    const last = position(attribute(line.text, "log_term"), attribute(line.text, "log_index"));
    const term = Number(attribute(line.text, "term"));
    const peers = /\bto"?(?:=|: ?)"?\[([\d, ]{1,999})\]/.exec(line.text)?.[1].match(/\d{1,20}/g) ?? [];
    return Number.isNaN(term + last.index + last.term) ? [] : peers.map((to) => sentRequest(line, to, term, last));
  }],
  [
    rule`received ${VOTE}(?:Resp(?:onse)?)? (rejection )?from ${ID} at term ${NUMBER}`,
    (line, [rejection, from, term]) =>
      receivedVote(line, from, { term: Number(term), granted: rejection === undefined }),
  ],
  [rule`received votes response`, (line) => {
    const [from, term, vote] = ["from", "term", "vote"].map((name) => attribute(line.text, name));
    return from && term && vote ? receivedVote(line, from, { term: Number(term), granted: vote === "true" }) : [];
  }],
  [
    rule`${POSITION} (cast ${VOTE} for|voted for|rejected ${VOTE} from) ${ID} ${POSITION} at term ${NUMBER}`,
    (line, [ownTerm, ownIndex, verb, candidate, logTerm, index, term]) =>
      readVote(line, {
        own: position(ownTerm, ownIndex),
        granted: !verb.startsWith("rejected"),
        from: line.idOf(candidate),
        term: Number(term),
        last: position(logTerm, index),
      }),
  ],
  [
    rule`${POSITION} ignored ${VOTE} from ${ID} .{0,99}lease is not expired`,
    ({ idOf, node }, [, , candidate]) => [refusal(node, idOf(candidate), "leader")],
  ],
  [rule`stepped down to follower since quorum is not active`, ({ node }) => [
    { node, happened: { kind: "remark", remark: { type: "lostQuorum" } } },
    { node, happened: { kind: "status", status: { role: "follower", reason: "its quorum is not active" } } },
  ]],
  [
    rule`\[term ${NUMBER}\] received MsgTimeoutNow from ${ID}`,
    ({ idOf, node }, [term, from]) => [{
      node,
      happened: { kind: "message", message: { type: "TimeoutNow", from: idOf(from), to: node, term: Number(term) } },
    }],
  ],
  [rule`switched to configuration voters=\(([\da-f ]{1,999})\)`, ({ idOf, node }, [list]) => {
    // etcd 3.6 and older print this list in decimal.
    const isDecimal = (id: string): boolean => !/[a-f]/.test(list) && id.length > 6;
    const ids = list.match(/[\da-f]{1,20}/g) ?? [];
    const voters = ids.map((id) => idOf(isDecimal(id) ? BigInt(id).toString(16) : id));
    return [{ node, happened: { kind: "status", status: { voters } } }];
  }],
];

/** A pattern whose first group is the id before it, if there is one. */
function rule(parts: TemplateStringsArray, ...values: readonly string[]): RegExp {
  return new RegExp(String.raw`(?:(?<![\w.:…-])([\da-f]{1,16}) )?${String.raw(parts, ...values)}`);
}

/** A cache of the patterns for `attribute`, by name. */
const ATTRIBUTES = new Map<string, RegExp>();

/** The number or boolean that a logger appends as `name: 1`, `[name=1]` or `"name":1`. */
export function attribute(text: string, name: string): string | undefined {
  const maxDigits = name === "raft_id" || name === "from" ? 20 : 15;
  const pattern = ATTRIBUTES.get(name) ??
    new RegExp(
      String.raw`(?:[[,{"] ?|(?<=\d) )${name}"?(?:=|: ?)"?(\d{1,${maxDigits}}\b|true|false)`,
    );
  ATTRIBUTES.set(name, pattern);
  return pattern.exec(text)?.[1];
}

function position(term: string | undefined, index: string | undefined): EntryId {
  return { index: Number(index), term: Number(term) };
}

/** raft-rs says "vote" for both kinds, and appends the message type, which a line that is cut short has lost. */
function saysPreVote(text: string): boolean {
  if (text.includes("raft_id") && !/Msg\w{0,10}Vote/.test(text)) throw MALFORMED;
  return text.includes("PreVote");
}

/** A line gives the node's current term, and a pre-vote asks for the next one. */
function voteRequest(text: string, { from, last, term, to }: Omit<RequestVote, "transfer" | "type">): PeerMessage {
  return saysPreVote(text)
    ? { type: "RequestPreVote", from, to, term: term + 1, last, transfer: false }
    : { type: "RequestVote", from, to, term, last, transfer: false };
}

function sentRequest({ idOf, node, text }: Line, to: string, term: number, last: EntryId): Reading {
  return { node, happened: { kind: "sent", sent: voteRequest(text, { from: node, to: idOf(to), term, last }) } };
}

/** A voter's line about its decision. */
interface CastVote {
  /** The voter's own last entry. */
  readonly own: EntryId;
  readonly granted: boolean;
  /** The candidate, the voter's term, and the candidate's last entry. */
  readonly from: NodeId;
  readonly term: number;
  readonly last: EntryId;
}

/** Such a line shows the request, the response, and both logs. So it can prove a stale vote by itself. */
function readVote({ node, number, text }: Line, { from, granted, last, own, term }: CastVote): readonly Reading[] {
  const request = voteRequest(text, { from, to: node, term, last });
  const isPreVote = request.type === "RequestPreVote";
  const type = isPreVote ? "RequestPreVoteResponse" : "RequestVoteResponse";
  const response = { type, from: node, to: from, term: granted ? request.term : term, granted } as const;
  const readings: Reading[] = [
    { node, happened: { kind: "message", message: request } },
    { node, happened: { kind: "sent", sent: response } },
  ];

  const isStale = isNewer(own, last);
  if (!granted && (isStale || !isPreVote)) readings.push(refusal(node, from, isStale ? "log" : "voted"));
  if (granted && isStale && !isPreVote) {
    const facts = { kind: "stale-vote", node, term, candidate: from, held: own, last } as const;
    readings.push({ node, happened: { kind: "violation", violation: violation(number, facts) } });
  }
  return readings;
}

function receivedVote(
  { idOf, node, text }: Line,
  voter: string,
  { granted, term }: { readonly term: number; readonly granted: boolean },
): readonly Reading[] {
  const from = idOf(voter);
  const message: PeerMessage = saysPreVote(text)
    ? { type: "RequestPreVoteResponse", from, to: node, term: granted ? term + 1 : term, granted }
    : { type: "RequestVoteResponse", from, to: node, term, granted };
  return from === node ? [] : [{ node, happened: { kind: "message", message } }];
}

function refusal(node: NodeId, peer: NodeId, why: RefusalReason): Reading {
  return { node, happened: { kind: "remark", remark: { type: "refusedVote", peer, why } } };
}
