// Turns a fuzz run's transcript into a list of Raft messages, and links each response to its request. An envelope is whatever
// a node has passed to `send`, and `envelope_content.ts` parses it.
import * as O from "fp-ts/lib/Option.js";
import type { PeerMessage } from "../../../core/message.ts";
import { isReplication, isResponse, type LoggedMessage, type NodeEvent, summaryOf } from "../../checks/mod.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import type { RpcResponse } from "../../logs/mod.ts";
import type { Cluster } from "./cluster.ts";
import type { Envelope } from "./envelope.ts";
import {
  ANSWERS,
  completeResponse,
  type Content,
  hasHint,
  lastCommandIn,
  type MessageType,
  parseEnvelope,
  showsCommit,
} from "./envelope_content.ts";

const REQUEST_TYPES: readonly MessageType[] = Object.values(ANSWERS).flat();

/** A response that leaves in a later step answers one of the latest requests on its link. */
const MAX_OPEN_REQUESTS = 16;
/** A message that has been sent, before any copy of it has arrived. */
type Sending = Omit<LoggedMessage, "at" | "line">;

export class TranscriptReader {
  /** In the order of arrival, and the lost ones last. */
  readonly messages: LoggedMessage[] = [];
  readonly events: NodeEvent[] = [];
  /** When each envelope was sent that could not be parsed. */
  readonly unknown: number[] = [];
  /** The reducer's messages that a host has sent to another node than their receiver, and the responses to them. */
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
    const content = entryOf(
      this.#contents,
      `${from} ${to} ${cause === null} ${body}`,
      () => parseEnvelope(this.cluster, envelope),
    );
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

  #readMessage(message: PeerMessage, envelope: Envelope): Sending | null {
    const { body, to } = envelope;
    if (this.cluster.machines.transcript.isOwn && message.to !== to) {
      this.strays.push({ message, sentTo: to });
      this.#strayEnvelopes.add(envelope);
      return null;
    }
    const types = ANSWERS[message.type];
    if (types === undefined) return { message, command: lastCommandIn(body), showsCommit: showsCommit(message, body) };
    const isAck = message.type === "AppendResponse";
    const request = this.#takeRequest(envelope, types, isAck && O.isNone(message.hint) ? message.index : null);
    return { message, request, hasHint: isAck && hasHint(message, request) };
  }

  /** A response with the paper's fields takes its type and its index from its request. */
  #readResponse(response: RpcResponse, envelope: Envelope): Sending {
    const { answers } = response;
    // A field such as `success` may also hold a vote.
    const request = this.#takeRequest(envelope, (answers && ANSWERS[answers]) ?? [], null) ??
      this.#takeRequest(envelope, REQUEST_TYPES, null);
    return { ...completeResponse(response, envelope, request), request };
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
