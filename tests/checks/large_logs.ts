// Logs of any length in every format. Three nodes replicate one command at a time, and the leader changes every 200
// commands. Default logs show only elections, so there the leader changes all the time.
import { bootstrap, DEFAULT_OPTIONS as options, type Message, type PeerMessage, proposal } from "../../core/mod.ts";
import { forEachSent, isFromPeer } from "../../core/message_origin.ts";
import type { LogStep } from "../../effects/logs/fold/log_fold.ts";
import { recordLog } from "../../effects/logs/public.ts";
import { right } from "../support/either.ts";
import { etcdJson, etcdText } from "../logs/foreign/go_formats.ts";
import {
  etcdLogLines,
  hashicorpLogLines,
  printed,
  sentBy,
  traceLines,
  transcriptLine,
} from "../logs/foreign/printed_runs.ts";
import { ask, asMessages, send } from "../logs/rpc_lines.ts";
import { kv } from "../logs/tinykv_lines.ts";

type Printer = (step: LogStep) => readonly string[];

const TIME = "2026/01/31 12:00:00";
const UTF_8 = new TextDecoder();

const PRINTERS: Readonly<Record<string, Printer>> = {
  "native": () => [],
  "tinykv": perDelivery(tinykv),
  "tinykv-trace": traceLines,
  "etcd-text": ({ after, message }) => etcdText(after.id, message),
  "etcd-json": ({ after, message }) => etcdJson(after.id, message),
  "etcd-transcript": perDelivery((message) => [transcriptLine(message)]),
  "etcd-trace": etcdTrace,
  "raft-rs": perDelivery(raftRs),
  "etcd-log": etcdLogLines,
  "raft-rs-log": (step) => etcdLogLines(step).map(inRaftRsForm),
  "hashicorp-log": hashicorpLogLines,
  "calls": perDelivery(calls),
  "go-calls": perDelivery((message) => calls(message).map(inGoSyntax)),
  "hashicorp-calls": perDelivery((message) => calls(message).map(inHashicorpForm)),
  "messages": perDelivery((message) => calls(message).flatMap((line) => asMessages(line))),
  "maelstrom": perDelivery((message, { line }) => calls(message).flatMap((call) => inMaelstromForm(call, line))),
};

export const LARGE_FORMATS: readonly string[] = Object.keys(PRINTERS);

/** Yields the first `count` lines of the run. */
export function* largeLog(format: string, count: number): Generator<string> {
  const lines: string[] = [];
  const log = recordLog({ write: (line) => void (format === "native" && lines.push(line)) });
  const nodes = [1, 2, 3].map((id) => right(bootstrap({ id, options }, [1, 2, 3])));
  const termLength = format.endsWith("-log") ? 1 : 200;
  for (let i = 0, line = 0; count > 0; i++) {
    const entries = [proposal(new TextEncoder().encode(`put k${i}=value`))];
    const inbox: [number, Message][] = [[
      1 + Math.floor(i / termLength) % 3,
      i % termLength === 0 ? { type: "Campaign" } : { type: "Propose", ticket: i, entries },
    ]];
    for (const [id, message] of inbox) {
      const before = nodes[id - 1];
      const [after, outbox] = log.step(before, message);
      nodes[id - 1] = after;
      lines.push(...PRINTERS[format]({ before, message, after, outbox, at: null, line: ++line }));
      forEachSent(outbox, (sent) => inbox.push(["to" in sent ? sent.to : id, sent]));
      for (const effect of outbox) {
        if (effect.type === "Apply") inbox.push([id, { type: "Applied", index: effect.entries.at(-1)!.index }]);
      }
    }
    yield* lines.slice(0, count);
    count -= lines.splice(0).length;
  }
}

function perDelivery(print: (message: PeerMessage, step: LogStep) => readonly string[]): Printer {
  return (step) => isFromPeer(step.message) ? print(step.message, step) : [];
}

function positionOf(message: PeerMessage): { readonly index: number; readonly term: number } {
  if ("index" in message) return { index: message.index, term: 0 };
  return "prev" in message ? message.prev : "last" in message ? message.last : { index: 0, term: 0 };
}

function tinykv(message: PeerMessage): readonly string[] {
  const { index, term } = positionOf(message);
  const entries = (message.type === "Append" ? message.entries : [])
    .map(({ data, index, term }) => `term:${term} index:${index} data:"${UTF_8.decode(data)}" `).join(" ");
  const fields = { ...message, prev: [index, term] as const, entries };
  return [`${TIME} ${kv(message.type, `${message.from}>${message.to}`, message.term, fields)}`];
}

function raftRs(message: PeerMessage): readonly string[] {
  const [{ from, term, to, type }, position] = [message, positionOf(message)];
  const entries = (message.type === "Append" ? message.entries : [])
    .map(({ data, index, term }) => ` entries {term: ${term} index: ${index} data: "${UTF_8.decode(data)}"}`);
  return [
    `step msg_type: Msg${type} to: ${to} from: ${from} term: ${term} log_term: ${position.term} ` +
    `index: ${position.index}${entries.join("")}${"commit" in message ? ` commit: ${message.commit}` : ""}`,
  ];
}

function etcdTrace(step: LogStep): readonly string[] {
  const { after: { commit, id, term }, message } = step;
  const event = (verb: string, message: PeerMessage): string => {
    const { entries, from, to, ...fields } = JSON.parse(etcdJson(message.to, message)[0]);
    const msg = { ...fields, from: String(from), to: String(to), entries: entries?.length ?? 0 };
    return JSON.stringify({ event: { name: verb + message.type, nid: String(id), state: { term, commit }, msg } });
  };
  return [...isFromPeer(message) ? [event("Receive", message)] : [], ...sentBy(step).map((one) => event("Send", one))];
}

function inRaftRsForm(line: string): string {
  const [, id, text] = /raft: a(\d) (.*)/.exec(line)!;
  return `${TIME} INFO ${text.replace(/\ba(\d)\b/, "$1").replace("MsgVote", "MsgRequestVote")}, raft_id: ${id}`;
}

/** Every request of this run is accepted. */
function calls(message: PeerMessage): readonly string[] {
  const { from, term, to } = message;
  if (message.type === "RequestVote") return [ask(from, to, term, [message.last.index, message.last.term])];
  if (message.type !== "Append") return [];
  const { commit, entries, prev } = message;
  return [send(from, to, term, [prev.index, prev.term], entries.map(({ data }) => UTF_8.decode(data)), commit)];
}

function inGoSyntax(call: string): string {
  const { request, response, to } = JSON.parse(call);
  return `S${to} ${"entries" in request ? "AppendEntries" : "RequestVote"} &${printed(request)} &${printed(response)}`;
}

function inHashicorpForm(call: string): string {
  const { request, response: { success, term: Term }, to } = JSON.parse(call);
  const [from, AppendedAt] = [request.leaderId ?? request.candidateId, "2026-01-31T12:00:00.545864484Z"];
  const header = (id: number) => ({ ProtocolVersion: 3, ID: btoa(`node-${id}`), Addr: btoa(`node-${id}`), Term });
  const { entries, lastLogIndex, lastLogTerm, leaderCommit, prevLogIndex, prevLogTerm } = request;
  const Entries = entries?.map(({ command }: { readonly command: string }, i: number) => (
    { Index: prevLogIndex + 1 + i, Term, Type: 0, Data: btoa(command), Extensions: null, AppendedAt }
  ));
  const [rpc, asked, answered] = entries === undefined
    ? ["RequestVote", { Candidate: header(from).ID, LastLogIndex: lastLogIndex, LastLogTerm: lastLogTerm }, {
      Granted: true,
    }]
    : ["AppendEntries", {
      Leader: header(from).ID,
      PrevLogEntry: prevLogIndex,
      PrevLogTerm: prevLogTerm,
      Entries,
      LeaderCommitIndex: leaderCommit,
    }, { LastLog: prevLogIndex + entries.length, Success: success, NoRetryBackoff: false }];
  const bodies = { request: { ...header(from), ...asked }, response: { ...header(to), ...answered } };
  return `${TIME}.545864 ${JSON.stringify({ from: `node-${from}`, to: `node-${to}`, rpc, ...bodies })}`;
}

function inMaelstromForm(call: string, id: number): readonly string[] {
  const { request, response, to } = JSON.parse(call);
  const [src, dest] = [`n${request.leaderId ?? request.candidateId}`, `n${to}`];
  const type = "entries" in request ? "append_entries" : "request_vote";
  return [
    { src, dest, body: { type, ...request, msg_id: id } },
    { src: dest, dest: src, body: { type: `${type}_res`, ...response, in_reply_to: id } },
  ].map((line) => JSON.stringify(line));
}
