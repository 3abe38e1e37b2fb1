// Correct random runs of the reducer, printed as each kind of implementation would log them.
import fc from "fast-check";
import * as O from "fp-ts/lib/Option.js";
import type { Message, Node, PeerMessage } from "../../../core/mod.ts";
import { forEachSent, isFromPeer } from "../../../core/message_origin.ts";
import type { LogStep } from "../../../effects/logs/fold/log_fold.ts";
import { replayLogs } from "../../../effects/logs/read_log.ts";
import { createCluster } from "../../../effects/testing/cluster/mod.ts";
import { kv } from "../tinykv_lines.ts";
import { etcdJson, etcdText } from "./go_formats.ts";

export interface Run {
  readonly native: readonly string[];
  readonly steps: readonly LogStep[];
}

/** Three nodes with elections, partitions and proposals. */
export async function runOf(seed: number): Promise<Run> {
  let cluster = createCluster(3).elect(1 + seed % 3).propose(`first-${seed}`);
  for (const [i, choice] of fc.sample(fc.nat(11), { seed, numRuns: 6 }).entries()) {
    const node = 1 + choice % 3;
    if (choice < 3) cluster = cluster.heal().partition(node).tick(1);
    else if (choice < 6) cluster = cluster.heal().campaign(node).tick(2);
    else cluster = cluster.leaders().length !== 1 ? cluster.heal().tick(2) : cluster.propose(`value-${seed}-${i}`);
  }
  const native = cluster.heal().tick(2).messageLog().trim().split("\n");
  const steps: LogStep[] = [];
  await replayLogs([{ name: "run", open: () => [native] }], () => ({ onEvent: (_, some) => steps.push(...some) }));
  return { native, steps };
}

export interface Printer {
  readonly print: (run: Run) => readonly string[];
  /** Whether a line has a closing bracket, so that a cut shows without a mark. */
  readonly isDelimited: boolean;
  /** Whether fields with a zero value are printed, so that a missing field shows. */
  readonly printsZeros: boolean;
}

function perStep(print: (step: LogStep, i: number) => readonly string[]): Printer["print"] {
  return ({ steps }) => steps.flatMap(print);
}

/** Prints only the steps that deliver a message from another node. */
function perDelivery(print: (message: PeerMessage, step: LogStep, i: number) => readonly string[]): Printer["print"] {
  return perStep((step, i) =>
    isFromPeer(step.message) && step.message.from !== step.message.to ? print(step.message, step, i) : []
  );
}

const TIME = "2026/01/31 12:00:00 ";
const FULL = { isDelimited: true, printsZeros: true };
const BARE = { isDelimited: false, printsZeros: false };

export const PRINTERS: Readonly<Record<string, Printer>> = {
  "raftfold": { print: ({ native }) => native, isDelimited: true, printsZeros: false },
  "TinyKV's %+v": { print: perDelivery((message) => [TIME + goStruct(message)]), ...FULL },
  "a TinyKV trace": { print: perStep(traceLines), ...FULL },
  "etcd's JSON": { print: perDelivery((message) => etcdJson(message.to, message)), ...FULL, printsZeros: false },
  "protobuf text": { print: perDelivery((message) => etcdText(message.to, message)), ...BARE },
  "an etcd transcript": { print: perDelivery((message) => [transcriptLine(message)]), ...BARE },
  "calls in JSON": { print: perCall((to, request, response) => [JSON.stringify({ to, request, response })]), ...FULL },
  "calls in %+v": {
    print: perCall((to, request, response, name) => [`S${to} ${name} &${printed(request)} &${printed(response)}`]),
    ...FULL,
  },
  "Maelstrom's messages": {
    print: perCall((to, request, response, type, from, id) =>
      [
        { src: `n${from}`, dest: `n${to}`, body: { type, ...request, msg_id: id } },
        { src: `n${to}`, dest: `n${from}`, body: { type: `${type}Reply`, ...response, in_reply_to: id } },
      ].map((line) => JSON.stringify(line))
    ),
    ...FULL,
  },
  "etcd's default log": { print: perStep(etcdLogLines), ...BARE },
  "hashicorp/raft's default log": { print: perStep(hashicorpLogLines), ...BARE },
};

export function sentBy({ after, outbox }: LogStep): readonly PeerMessage[] {
  const sent: PeerMessage[] = [];
  forEachSent(outbox, (message) => void (isFromPeer(message) && message.to !== after.id && sent.push(message)));
  return sent;
}

function isRefusal(message: Message): boolean {
  return "granted" in message ? !message.granted : "hint" in message && O.isSome(message.hint);
}

function goStruct(message: PeerMessage): string {
  const { index, term } = "prev" in message ? message.prev : "last" in message ? message.last : { index: 0, term: 0 };
  return kv(message.type, `${message.from}>${message.to}`, message.term, {
    prev: ["index" in message ? message.index : index, term],
    entries: (message.type === "Append" ? message.entries : []).map(({ index, term }) => `term:${term} index:${index} `)
      .join(" "),
    commit: "commit" in message ? message.commit : 0,
    reject: isRefusal(message),
  });
}

/** The reducer counts its own vote and entries in steps of their own, which TinyKV does not have. */
export function traceLines(step: LogStep): readonly string[] {
  const { after, before, message } = step;
  const isDelivery = isFromPeer(message) && message.from !== message.to;
  if (!isDelivery && message.type !== "Campaign") return [];
  const input = isDelivery ? goStruct(message) : kv("Hup", `${after.id}>${after.id}`, 0);
  return [
    `${TIME}raft-before ${tracedState(before)} ${input}`,
    ...sentBy(step).map((sent) => `${TIME}raft-sent id=${after.id} ${goStruct(sent)}`),
    `${TIME}raft-after ${tracedState(after)}`,
  ];
}

/** Keeps the lines of a long run short. */
const MAX_TRACED_ENTRIES = 8;

function tracedState(node: Node): string {
  const { commit, electionElapsed, id, lead, log, role, term, vote } = node;
  const entries = log.slice(Math.max(log.first, log.last.index - MAX_TRACED_ENTRIES + 1), log.last.index)
    .map(({ index, term }) => `${index}/${term}`);
  const match = [1, 2, 3].map((peer) => `${peer}:${node.role === "leader" ? node.own.progress[peer - 1].match : 0}`);
  return `id=${id} role=${role} term=${term} vote=${O.toNullable(vote) ?? 0} lead=${O.toNullable(lead) ?? 0} ` +
    `elapsed=${electionElapsed} commit=${commit} last=${log.last.index} log=[${entries.join(" ")}] ` +
    `match=map[${match.join(" ")}]`;
}

export function transcriptLine(message: PeerMessage): string {
  const { commit, entries, index = 0, logTerm = 0, reject, type } = JSON.parse(etcdJson(message.to, message)[0]);
  const name =
    ["Hup", "Beat", "Prop", "App", "AppResp", "Vote", "VoteResp", "Snap", "Heartbeat", "HeartbeatResp"][type];
  const listed = (entries ?? []).map(({ Index, Term }: Record<string, number>) => `${Term}/${Index} EntryNormal ""`);
  return `  ${message.from}->${message.to} Msg${name} Term:${message.term} Log:${logTerm}/${index}` +
    `${reject ? " Rejected (Hint: 0)" : ""}${commit > 0 ? ` Commit:${commit}` : ""}` +
    (listed.length > 0 ? ` Entries:[${listed.join(", ")}]` : "");
}

/** The paper has no heartbeat messages, so they are left out. */
function perCall(
  print: (to: number, request: object, response: object, name: string, from: number, id: number) => readonly string[],
): Printer["print"] {
  return perDelivery((message, step, id) => {
    const { from, term: Term, to } = message;
    const [reply] = sentBy(step);
    const isAccepted = reply !== undefined && !isRefusal(reply) && step.after.term === Term;
    if (message.type === "RequestVote") {
      const request = { Term, CandidateId: from, LastLogIndex: message.last.index, LastLogTerm: message.last.term };
      return print(to, request, { Term: step.after.term, VoteGranted: isAccepted }, "RequestVote", from, id);
    }
    if (message.type !== "Append") return [];
    const { commit, entries, prev } = message;
    const Entries = entries.map(({ data, term }) => ({ Term: term, Command: data.reduce((a, b) => a + b, 0) }));
    const request = {
      Term,
      LeaderId: from,
      PrevLogIndex: prev.index,
      PrevLogTerm: prev.term,
      Entries,
      LeaderCommit: commit,
    };
    return print(to, request, { Term: step.after.term, Success: isAccepted }, "AppendEntries", from, id);
  });
}

export function printed(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(printed).join(" ")}]`;
  if (typeof value !== "object" || value === null) return String(value);
  return `{${Object.entries(value).map(([name, field]) => `${name}:${printed(field)}`).join(" ")}}`;
}

export function etcdLogLines(step: LogStep): readonly string[] {
  const { after: { id, log, role, term }, before, message } = step;
  const own = `[logterm: ${log.last.term}, index: ${log.last.index}]`;
  const lines = role === before.role && term === before.term ? [] : [`became ${role} at term ${term}`];
  if (message.type === "RequestVoteResponse" && message.term === term) {
    lines.unshift(`received MsgVoteResp ${message.granted ? "" : "rejection "}from a${message.from} at term ${term}`);
  }
  for (const sent of sentBy(step)) {
    if (sent.type === "RequestVote") lines.push(`${own} sent MsgVote request to a${sent.to} at term ${term}`);
    if (sent.type !== "RequestVoteResponse" || message.type !== "RequestVote") continue;
    const verb = sent.granted ? "cast MsgVote for" : "rejected MsgVote from";
    lines.push(
      `${own} ${verb} a${sent.to} [logterm: ${message.last.term}, index: ${message.last.index}] at term ${term}`,
    );
  }
  return lines.map((line) => `${TIME}raft: a${id} ${line}`);
}

export function hashicorpLogLines({ after: { id, role, term }, before, message }: LogStep): readonly string[] {
  const isVote = message.type === "RequestVoteResponse" && message.granted && before.role === "candidate";
  return [
    ...isVote ? [`vote granted: from=n${message.from} term=${message.term} tally=1`] : [],
    ...role === "leader" && before.role !== role ? [`election won: term=${term} tally=2`] : [],
    ...role === before.role && (role !== "candidate" || term === before.term)
      ? []
      : [`entering ${role} state: node="Node at n${id} [${role}]" term=${term}`],
  ].map((line) => `${TIME}[INFO]  n${id}.raft: ${line}`);
}
