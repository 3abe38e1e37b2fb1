// Prints the reducer's messages as a Go program would log them.
import * as O from "fp-ts/lib/Option.js";
import type { Entry, Message, NodeId, Proposal } from "../../../core/mod.ts";

const TYPES = [
  "Campaign",
  "Beat",
  "Propose",
  "Append",
  "AppendResponse",
  "RequestVote",
  "RequestVoteResponse",
  "InstallSnapshot",
  "Heartbeat",
  "HeartbeatResponse",
];

/** A message as raftpb JSON. Returns no line for messages that a Go node does not step. */
export function etcdJson(to: NodeId, message: Message): readonly string[] {
  const type = message.type.startsWith("RequestPreVote") ? "granted" in message ? 18 : 17 : TYPES.indexOf(message.type);
  if (type < 0 || ("from" in message && message.from === to)) return [];
  const position = "prev" in message ? message.prev : "last" in message ? message.last : undefined;
  return [JSON.stringify({
    type,
    to,
    from: "from" in message ? message.from : to,
    term: "term" in message ? message.term : 0,
    logTerm: position?.term,
    index: "index" in message ? message.index : position?.index,
    entries: "entries" in message ? message.entries.map(entryJson) : null,
    commit: "commit" in message ? message.commit : 0,
    snapshot: message.type === "InstallSnapshot"
      ? { metadata: { index: message.snapshot.index, term: message.snapshot.term } }
      : undefined,
    reject: "granted" in message ? !message.granted : "hint" in message && O.isSome(message.hint),
  })];
}

function entryJson({ data, index, term, type }: Proposal & Partial<Entry>): object {
  return {
    Term: term,
    Index: index,
    Type: type.startsWith("confChange") ? 1 : 0,
    Data: btoa(String.fromCharCode(...data)),
  };
}

/** The same in the syntax of `String()`, after a timestamp. Payloads stay base64. */
export function etcdText(to: NodeId, message: Message): readonly string[] {
  return etcdJson(to, message).map((line) => `2026/01/31 12:00:00 ${textOf(JSON.parse(line))}`);
}

function textOf(fields: object): string {
  return Object.entries(fields).flatMap(([name, values]) =>
    [values].flat().filter(Boolean).map((value) =>
      `${name}:${typeof value === "object" ? `<${textOf(value)}>` : JSON.stringify(value)} `
    )
  ).join("");
}
