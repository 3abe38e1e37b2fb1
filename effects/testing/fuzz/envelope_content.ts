// Parses one envelope of a fuzz run, which is whatever a node has passed to `send`.
//
// The nodes either run raftfold's reducer (`transcript.isOwn`), whose messages are complete, or another Raft. Such a Raft's
// response may be as little as a term and a flag, so its type and its index are taken from its request.
import * as O from "fp-ts/lib/Option.js";
import type { AppendResponse, PeerMessage } from "../../../core/message.ts";
import { highest, type LoggedMessage, summaryOf } from "../../checks/mod.ts";
import { COMMAND, type RpcResponse } from "../../logs/mod.ts";
import type { Cluster } from "./cluster.ts";
import { readable } from "./readable.ts";
import type { Envelope } from "./envelope.ts";

export type MessageType = PeerMessage["type"];

/** What one envelope holds. */
export type Content = { readonly messages: readonly PeerMessage[] } | { readonly response: RpcResponse } | "unknown";

/** The requests that each kind of response may answer. Some formats do not tell votes from pre-votes. */
export const ANSWERS: Partial<Record<MessageType | NonNullable<RpcResponse["answers"]>, readonly MessageType[]>> = {
  RequestVoteResponse: ["RequestVote"],
  RequestPreVoteResponse: ["RequestPreVote"],
  AppendResponse: ["Append", "InstallSnapshot"],
  HeartbeatResponse: ["Heartbeat"],
  vote: ["RequestVote", "RequestPreVote"],
  preVote: ["RequestPreVote"],
  append: ["Append", "Heartbeat", "InstallSnapshot"],
};

/** The names that implementations give to the hint in a rejection. */
const CONFLICT_FIELD = /conflict|hint|xlen|xindex|xterm|next|first|last/i;

/** The formats of etcd and TinyKV omit a commit index of 0. */
const SHOWS_COMMIT = /commit|msg_?type|"type":(?:\d|"Msg)/i;

export function parseEnvelope({ machines: { transcript }, reader }: Cluster, envelope: Envelope): Content {
  if (transcript.isOwn) {
    const parts = transcript.partsOf(envelope);
    const messages = parts.flatMap((part) => "message" in part ? [part.message] : []);
    return messages.length < parts.length ? "unknown" : { messages };
  }
  const line = transcript.previewOf(envelope);
  if (!reader.recognizes(line)) {
    const isForwarded = COMMAND.test(envelope.body) && !/term/i.test(envelope.body);
    return isForwarded ? { messages: [] } : "unknown";
  }
  const response = reader.responseIn(line);
  if (response === null) return { messages: reader.messagesIn(line) };
  return reader.hidesVerdict(line) ? "unknown" : { response };
}

/** Makes a full message of a response with only the paper's fields. */
export function completeResponse(
  { answers, index, term, verdict }: RpcResponse,
  { body, from, to }: Envelope,
  request: LoggedMessage | null,
): { readonly message: PeerMessage; readonly hasHint: boolean } {
  const summary = request && summaryOf(request.message);
  const granted = verdict ?? term <= (summary?.term ?? 0); // without a verdict, only a higher term refuses
  const hasHint = !granted && (index !== null || CONFLICT_FIELD.test(body));
  const type = summary?.type ?? (answers && ANSWERS[answers]?.[0]);
  if (type === "RequestVote" || type === "RequestPreVote") {
    return { message: { from, to, term, type: `${type}Response`, granted }, hasHint };
  }
  const hint = granted ? O.none : O.some({ index: 0, term: 0 });
  return { message: { from, to, term, type: "AppendResponse", index: summary?.end.index ?? 0, hint }, hasHint };
}

/** The highest number among the fuzzer's commands (`cmd1`, `cmd2`, …) in a message. */
export function lastCommandIn(body: string): number {
  return highest([...readable(body).matchAll(/cmd(\d+)/g)].map(([, number]) => Number(number)));
}

export function showsCommit(message: PeerMessage, body: string): boolean {
  return "commit" in message && (message.commit > 0 || SHOWS_COMMIT.test(body));
}

/** Some implementations put their hint in the index of a rejection, and others only repeat that of the append. */
export function hasHint({ hint, index }: AppendResponse, request: LoggedMessage | null): boolean {
  if (O.isNone(hint)) return false;
  const summary = request && summaryOf(request.message);
  return hint.value.index > 0 || hint.value.term > 0 ||
    ![0, summary?.position.index, summary?.end.index].includes(index);
}
