/** Shows what the foreign readers and the checker make of some lines. */
import type { Message } from "../../../core/message.ts";
import { LazyList } from "../../../effects/base/collections/lazy_list.ts";
import { ForeignReader } from "../../../effects/logs/foreign/formats/foreign_reader.ts";
import { resolveRpcs } from "../../../effects/logs/foreign/formats/resolve_rpcs.ts";
import { NodeNames } from "../../../effects/logs/events/log_event.ts";
import { checkLog } from "../../../effects/logs/public.ts";
import { right } from "../../support/either.ts";

export function violationsIn(lines: readonly string[]): readonly string[] {
  return right(checkLog(lines)).violations.map(({ line, rule }) => `${line} ${rule}`);
}

/** One short description per event. */
export function eventsIn(lines: readonly string[]): readonly string[] {
  const names = new NodeNames();
  const reader = new ForeignReader(names);
  const describe = (message: Message, side: "from" | "to"): string =>
    !("from" in message)
      ? message.type
      : `${message.type} ${side} ${names.nameOf(message[side])} term ${message.term}` +
        (message.type === "Append"
          ? ` after ${message.prev.index} to ${message.prev.index + message.entries.length}`
          : "") +
        (message.type === "AppendResponse" ? ` index ${message.index}` : "");
  const { runs: [events] } = resolveRpcs([
    LazyList.of([...lines.flatMap((line) => reader.take(line)), ...reader.finish()]),
  ]);
  return [...events].map(({ happened, node }) => {
    const name = names.nameOf(node);
    if (happened.kind === "message") return `${name} gets ${describe(happened.message, "from")}`;
    if (happened.kind === "sent") return `${name} sends ${describe(happened.sent, "to")}`;
    if (happened.kind === "remark") return `${name} ${happened.remark.type}`;
    if (happened.kind !== "status") return happened.kind === "marker" ? happened.marker : happened.kind;
    const { isStart, role, term, voters } = happened.status;
    return [name, isStart && "starts", role, term, voters?.map(names.nameOf)].filter((part) => part !== undefined).join(
      " ",
    );
  });
}

/** The lines that etcd logs for an election that `candidate` wins with the vote of `voter`. */
export function etcdElection(candidate: string, voter: string, term: number): readonly string[] {
  return [
    `${candidate} became candidate at term ${term}`,
    `${candidate} [logterm: 1, index: 3] sent MsgVote request to ${voter} at term ${term}`,
    `${voter} [logterm: 1, index: 3, vote: 0] cast MsgVote for ${candidate} [logterm: 1, index: 3] at term ${term}`,
    `${candidate} received MsgVoteResp from ${voter} at term ${term}`,
    `${candidate} became leader at term ${term}`,
    `raft.node: ${voter} elected leader ${candidate} at term ${term}`,
  ];
}

export function etcdStart(node: string, term = 0, index = 0): string {
  return `newRaft ${node} [peers: [], term: ${term}, commit: 0, applied: 0, lastindex: ${index}, lastterm: ${term}]`;
}

export function hashicorpStart(node: string, logger = `${node}.raft`): readonly string[] {
  const servers = ["a", "b", "c"].map((id) => `{Suffrage:Voter ID:id-${id} Address:${id}}`).join(" ");
  return [
    `initial configuration: index=1 servers="[${servers}]"`,
    `entering follower state: follower="Node at ${node} [Follower]" leader-address= leader-id=`,
  ].map((text) => `[INFO]  ${logger}: ${text}`);
}

export function hashicorpElection(
  node: string,
  voter: string,
  term: number,
  logger = `${node}.raft`,
): readonly string[] {
  return [
    `entering candidate state: node="Node at ${node} [Candidate]" term=${term}`,
    `pre-vote granted: from=id-${voter} term=${term} tally=2`,
    `vote granted: from=id-${voter} term=${term} tally=2`,
    `election won: term=${term} tally=2`,
    `entering leader state: leader="Node at ${node} [Leader]"`,
  ].map((text) => `[INFO]  ${logger}: ${text}`);
}

export const TRANSCRIPT: readonly string[] = [
  "> 1 handling Ready",
  "  Messages:",
  '  1->2 MsgApp Term:2 Log:1/10 Commit:10 Entries:[2/11 EntryNormal "a]"]',
  "  1->AppendThread MsgStorageAppend Term:2 Log:0/0 Responses:[",
  "    1->2 MsgAppResp Term:2 Log:0/11",
  "  ]",
  "> 2 receiving messages",
  "  1->2 MsgApp Term:2 Log:1/10 Commit:10 Entries:[",
  '    2/11 EntryNormal "a]"',
  "    2/12 EntryConfChangeV2 v4",
  "  ]",
  "  1->2 MsgSnap Term:2 Log:0/0",
  "    Snapshot: Index:14 Term:2 ConfState:Voters:[1 2]",
  "dropped: 2->1 MsgAppResp Term:2 Log:1/10 Rejected (Hint: 9)",
];

export const RAFT_RS: readonly string[] = [
  "Jan 31 12:00:00.100 INFO became candidate at term 7, term: 7, raft_id: 4",
  "Jan 31 12:00:00.101 INFO broadcasting vote request, to: [5], log_index: 52, log_term: 2, term: 7, type: MsgRequestVote, raft_id: 4",
  '[2026/01/31 12:00:00.102 +00:00] [INFO] [raft.rs:1] ["received votes response"] [term=7] [type=MsgRequestVoteResponse] [from=5] [vote=true] [raft_id=4]',
  "Jan 31 12:00:00.103 INFO became leader at term 7, term: 7, raft_id: 4",
  "Jan 31 12:00:00.104 DEBG Sending from 4 to 5, msg: msg_type: MsgAppend to: 5 log_term: 2 index: 52 entries {term: 7 index: 53}, to: 5, from: 4, raft_id: 4",
];
