// Parses the envelopes in a fuzz run's transcript into Raft messages, and links each response to its request.
//
// The nodes either run raftfold's reducer (`transcript.isOwn`), whose messages are complete, or another Raft. Such a Raft's
// response may be as little as a term and a flag, so its type and its index are taken from its request.
import * as O from "fp-ts/lib/Option.js";
import type { AppendResponse, PeerMessage } from "../../../core/message.ts";
import { highest, isReplication, isResponse, type LoggedMessage, type NodeEvent, summaryOf } from "../../checks/mod.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { COMMAND, type RpcResponse } from "../../logs/mod.ts";
import type { Cluster } from "./cluster.ts";
import { readable } from "./readable.ts";
import type { Envelope } from "./transcript.ts";

type MessageType = PeerMessage["type"];

/** What one envelope holds. */
type Content = { readonly messages: readonly PeerMessage[] } | { readonly response: RpcResponse } | "unknown";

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

const REQUEST_TYPES: readonly MessageType[] = Object.values(ANSWERS).flat();

/** A response that leaves in a later step answers one of the latest requests on its link. */
const MAX_OPEN_REQUESTS = 16;
/** The names that implementations give to the hint in a rejection. */
const CONFLICT_FIELD = /conflict|hint|xlen|xindex|xterm|next|first|last/i;
/** The formats of etcd and TinyKV omit a commit index of 0. */
const SHOWS_COMMIT = /commit|msg_?type|"type":(?:\d|"Msg)/i;
/** A message that has been sent, before any copy of it has arrived. */
type Sending = Omit<LoggedMessage, "at" | "line">;

export class TranscriptReader {
  /** In the order of arrival, and the lost ones last. */
  readonly messages: LoggedMessage[] = [];
  readonly events: NodeEvent[] = [];
  readonly unknown: number[] = [];
  readonly strays: { readonly message: PeerMessage; readonly sentTo: number }[] = [];
  readonly strayAnswers: LoggedMessage[] = [];
  readonly #sendings = new Map<Envelope, readonly Sending[]>();
  readonly #arrived = new Set<Envelope>();
  /** The messages that each line of the log has delivered. */
  readonly #byLine = new Map<number | undefined, readonly LoggedMessage[]>();
  /** By link, the latest requests that have arrived. */
  readonly #latestRequests = new Map<string, LoggedMessage[]>();
  readonly #answered = new Set<LoggedMessage | null>();
  /** Most messages repeat an earlier one. */
  readonly #contents = new Map<string, Content>();
  /** The envelopes with a message of the reducer that was addressed to another node. */
  readonly #strayEnvelopes = new Set<Envelope>();
  /** Everything that was sent so far, with its link. */
  readonly #bodies = new Set<string>();

  constructor(readonly cluster: Cluster) {
    const { history } = cluster.machines.transcript;
    history.forEach((event, order) => {
      const { at: ms, kind, line } = event;
      // A send or a write has no line, so it gets a time between those of two lines.
      const at = kind === "send" || kind === "write" ? line + (order + 1) / (history.length + 1) : line;
      if (!("envelope" in event)) this.events.push({ ...event, at, ms });
      else if (kind === "send") this.#addSend(event.envelope, at, ms);
      else this.#byLine.set(line, this.#addArrival(event.envelope, { line, at, arrivedMs: ms }));
    });
    for (const envelope of this.#sendings.keys()) {
      if (!this.#arrived.has(envelope)) this.#addArrival(envelope, { line: 0, at: Infinity });
    }
  }

  #addArrival(envelope: Envelope, arrival: Pick<LoggedMessage, "arrivedMs" | "at" | "line">): readonly LoggedMessage[] {
    const { cause, from, to } = envelope;
    const isDuplicate = this.#arrived.has(envelope);
    this.#arrived.add(envelope);
    const copies = (this.#sendings.get(envelope) ?? []).map((sending) => ({ ...sending, ...arrival, isDuplicate }));
    this.messages.push(...copies);
    const latest = entryOf(this.#latestRequests, `${from} ${to}`, () => []);
    if (!isDuplicate) latest.push(...copies.filter(({ message }) => REQUEST_TYPES.includes(message.type)));
    latest.splice(0, latest.length - MAX_OPEN_REQUESTS);
    // An envelope may also have held a proper request, whose duplicate is answered again. So only one without any counts.
    const answersOnlyStrays = cause !== null && this.#strayEnvelopes.has(cause.envelope) &&
      this.#byLine.get(cause.line)?.length === 0;
    if (answersOnlyStrays) {
      this.strayAnswers.push(...copies.filter(({ message, request }) => isResponse(message) && request === null));
    }
    return copies;
  }

  #addSend(envelope: Envelope, sentAt: number, sentMs: number): void {
    const { body, cause, from, step, to } = envelope;
    if (from === to) return;
    const content = entryOf(this.#contents, `${from} ${to} ${cause === null} ${body}`, () => this.#parse(envelope));
    const isRepeat = this.#bodies.has(`${from} ${to} ${body}`);
    this.#bodies.add(`${from} ${to} ${body}`);
    if (content === "unknown") {
      this.unknown.push(sentMs);
      return;
    }
    const sendings = "messages" in content
      ? content.messages.flatMap((message) => this.#readMessage(message, envelope) ?? [])
      : [this.#readResponse(content.response, envelope)];
    this.#sendings.set(
      envelope,
      sendings.map((sending) => ({ ...sending, sentAt, sentMs, triggerAt: (cause ?? step)?.line, isRepeat })),
    );
  }

  #parse(envelope: Envelope): Content {
    const { machines: { transcript }, reader } = this.cluster;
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

  #readMessage(message: PeerMessage, envelope: Envelope): Sending | null {
    const { body, to } = envelope;
    if (this.cluster.machines.transcript.isOwn && message.to !== to) {
      this.strays.push({ message, sentTo: to });
      this.#strayEnvelopes.add(envelope);
      return null;
    }
    const types = ANSWERS[message.type];
    if (types === undefined) {
      const command = highest([...readable(body).matchAll(/cmd(\d+)/g)].map(([, number]) => Number(number)));
      return { message, command, showsCommit: "commit" in message && (message.commit > 0 || SHOWS_COMMIT.test(body)) };
    }
    const isAck = message.type === "AppendResponse";
    const request = this.#takeRequest(envelope, types, isAck && O.isNone(message.hint) ? message.index : null);
    return { message, request, hasHint: isAck && hasHint(message, request) };
  }

  /** A response with the paper's fields takes its type and its index from its request. */
  #readResponse({ answers, index, term, verdict }: RpcResponse, envelope: Envelope): Sending {
    const { body, from, to } = envelope;
    // A field such as `success` may also hold a vote.
    const request = this.#takeRequest(envelope, (answers && ANSWERS[answers]) ?? [], null) ??
      this.#takeRequest(envelope, REQUEST_TYPES, null);
    const summary = request && summaryOf(request.message);
    const granted = verdict ?? term <= (summary?.term ?? 0); // without a verdict, only a higher term refuses
    const type = summary?.type ?? (answers && ANSWERS[answers]?.[0]);
    const header = { from, to, term };
    const message: PeerMessage = type === "RequestVote" || type === "RequestPreVote"
      ? { ...header, type: `${type}Response`, granted }
      : {
        ...header,
        type: "AppendResponse",
        index: summary?.end.index ?? 0,
        hint: granted ? O.none : O.some({ index: 0, term: 0 }),
      };
    return { message, request, hasHint: !granted && (index !== null || CONFLICT_FIELD.test(body)) };
  }

  /** The request in whose step the response was sent, or else the oldest unanswered one of the latest term. */
  #takeRequest(
    { cause, from, to }: Envelope,
    types: readonly MessageType[],
    index: number | null,
  ): LoggedMessage | null {
    const fits = ({ message }: LoggedMessage): boolean => types.includes(message.type);
    const isOpen = (request: LoggedMessage): boolean => !this.#answered.has(request);
    const causes = (this.#byLine.get(cause?.line) ?? []).filter(fits);
    const open = (this.#latestRequests.get(`${to} ${from}`) ?? []).filter(fits).filter(isOpen);
    const latestTerm = open.at(-1)?.message.term;
    // The reducer's acknowledgements wait for a write, so they leave in any step, but name their index.
    const named = [...causes, ...open].find(({ message }) =>
      isReplication(message) && summaryOf(message).end.index === index
    );
    const request = named ?? causes.find(isOpen) ?? causes.at(0) ??
      open.find(({ message }) => message.term === latestTerm) ?? null;
    this.#answered.add(request);
    return request;
  }
}

/** Some implementations put their hint in the index of a rejection, and others only repeat that of the append. */
function hasHint({ hint, index }: AppendResponse, request: LoggedMessage | null): boolean {
  if (O.isNone(hint)) return false;
  const summary = request && summaryOf(request.message);
  return hint.value.index > 0 || hint.value.term > 0 ||
    ![0, summary?.position.index, summary?.end.index].includes(index);
}
