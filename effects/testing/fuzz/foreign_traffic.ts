// Writes the log lines of a fuzz run for a Raft other than raftfold's, and infers which request each response answers.
//
// The paper's responses do not name their requests, so the log names the request in whose step a response was sent. A response
// at another time, while a request has had none, shows that the nodes queue them, and withdraws all such guesses. A late vote
// withdraws only those for votes, because it may just have waited for its write.
import { entryOf } from "../../base/collections/entry_of.ts";
import { COMMAND } from "../../logs/mod.ts";
import type { MessageReader } from "./messages.ts";
import { type Delivery, type Envelope, format, lineOf, requestOf } from "./envelope.ts";

/** `forwarded` is a command on its way to the leader, and `receipt` the answer to one. Neither is a part of Raft. */
type Kind = "request" | "vote" | "otherResponse" | "forwarded" | "receipt" | "unknown";

/** A type or a wrapper that says that a response is for a client. A field of an acknowledgement may have these words too. */
const FOR_CLIENT = /[^"]*(?:forward|client|propos|submit|redirect|command)[^"]*/.source;

const RECEIPT_NAME = new RegExp(
  `(?:type|kind|tag|method|rpc)":"${FOR_CLIENT}"|"${FOR_CLIENT}(?:res(?:p|ponse|ult)?|reply)":\\{`,
  "i",
);

const RAFT_NAME = /append|vote|snapshot|heartbeat|match/i;

export class ForeignTraffic {
  readonly #reader: MessageReader;
  /** The kind of each message, by its text without numbers. */
  readonly #kindsByShape = new Map<string, Kind>();
  /** The kinds of response that were seen to leave in a later step than their request. */
  readonly #queuedKinds = new Set<Kind>();
  /** By link, the number of delivered requests that got no response in their step. */
  readonly #unanswered = new Map<string, number>();

  constructor(reader: MessageReader) {
    this.#reader = reader;
  }

  /** After "guessesWithdrawn", the lines of all earlier deliveries must be written again. */
  addSend(envelope: Envelope): "guessesKept" | "guessesWithdrawn" {
    const { cause, from, isCall, to } = envelope;
    if (isCall) return "guessesKept";
    const kind = this.#kindOf(envelope);
    if (cause !== null && kind !== "receipt") cause.replies++;
    if (!isResponse(kind) || this.#queuedKinds.has(kind)) return "guessesKept";
    if (cause !== null && cause.response === undefined && this.#mayBeRequest(cause.envelope)) {
      cause.response = envelope;
      if (!cause.envelope.isCall) this.#addUnanswered(to, from, -1);
      return "guessesKept";
    }
    if (!this.#unanswered.get(`${to} ${from}`)) return "guessesKept";
    this.#queuedKinds.add(kind).add("vote");
    return "guessesWithdrawn";
  }

  addDelivery(envelope: Envelope): void {
    if (!envelope.isCall && this.#mayBeRequest(envelope)) this.#addUnanswered(envelope.from, envelope.to, 1);
  }

  /** The line of the log for a delivery. It is a comment if the checker must not take the message for a Raft response. */
  lineFor(delivery: Delivery): string {
    const { envelope, isDuplicate } = delivery;
    const { from, isCall, to } = envelope;
    const kind = this.#kindOf(envelope);
    const hasIds = isCall || !this.#queuedKinds.has("otherResponse");
    const request = isCall || !this.#queuedKinds.has(kind) ? requestOf(envelope) : null;
    const answersCommand = request !== null && this.#kindOf(request.envelope) === "forwarded";
    if (kind === "receipt" || (answersCommand && hasIds && isResponse(kind))) {
      return `# node ${to} gets an answer to a forwarded command from node ${from}`;
    }
    if (isDuplicate && request === null && isResponse(kind)) {
      return `# node ${to} gets a duplicate of an answer from node ${from}`;
    }
    return hasIds ? lineOf(delivery, request) : format(envelope, "");
  }

  #addUnanswered(from: number, to: number, change: number): void {
    const link = `${from} ${to}`;
    this.#unanswered.set(link, (this.#unanswered.get(link) ?? 0) + change);
  }

  #mayBeRequest(envelope: Envelope): boolean {
    const kind = this.#kindOf(envelope);
    return kind === "request" || kind === "unknown";
  }

  #kindOf(envelope: Envelope): Kind {
    return entryOf(this.#kindsByShape, envelope.body.replace(/\d+/g, ""), () => classify(envelope, this.#reader));
  }
}

function classify(envelope: Envelope, reader: MessageReader): Kind {
  const { body } = envelope;
  const line = format(envelope, "");
  const response = reader.responseIn(line);
  if (response === null) {
    if (reader.recognizes(line)) return "request";
    return COMMAND.test(body) && !/entries|prev/i.test(body) ? "forwarded" : "unknown";
  }
  if (RECEIPT_NAME.test(body) && !RAFT_NAME.test(body)) return "receipt";
  return response.answers === "vote" || response.answers === "preVote" ? "vote" : "otherResponse";
}

function isResponse(kind: Kind): boolean {
  return kind === "vote" || kind === "otherResponse";
}
