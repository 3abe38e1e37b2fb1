// Writes the message log of one run.
import { entryOf } from "../../replay/common/entry_of.ts";
import { describeFact, type FactKind } from "../../replay/message_log/driven/driven_run.ts";
import type { Clock } from "../../runtime/clock/clock.ts";
import { MessageReader } from "./messages.ts";

export interface Envelope {
  readonly from: number;
  readonly to: number;
  /** The message as JSON. */
  readonly body: string;
  /** The delivery that it answers. Except for a call, this is inferred from the step in which it was sent. */
  readonly cause: Delivery | null;
  readonly isCall: boolean;
}

/** The arrival of one copy of a message. */
export interface Delivery {
  readonly envelope: Envelope;
  /** The position in the log, from 1. */
  readonly line: number;
  readonly isDuplicate: boolean;
  /** The number of messages that the receiver sends back in the same step. */
  replies: number;
  /** The one of them that has the fields of a response. */
  response?: Envelope;
}

type Kind = "request" | "vote" | "otherResponse";

export class Transcript {
  readonly reader: MessageReader = new MessageReader();
  readonly lines: string[];
  readonly #deliveries: Delivery[] = [];
  /** The kind of each message, by its text without numbers. */
  readonly #shapes = new Map<string, Kind>();
  /** The kinds of response that were seen to leave in a later step than their request. */
  readonly #queued = new Set<Kind>();

  constructor(readonly clock: Clock, seed: number, voters: readonly number[]) {
    this.lines = [`raftfold: test seed ${seed}`, `raftfold: voters ${voters.join(" ")}`];
    this.addFact("start");
  }

  addFact(kind: FactKind, node?: number, index?: number): void {
    this.lines.push(`# ${this.clock.now()} ms: ${describeFact(kind, node, index)}`);
  }

  /**
   * The paper's responses do not name their requests, so the log names the request in whose step a response was sent.
   * One response at another time shows that the nodes queue them, and withdraws all such guesses. A late vote
   * withdraws only those for votes, because it may just have waited for its write.
   */
  addSend(envelope: Envelope): void {
    const { cause, isCall } = envelope;
    if (cause !== null && !isCall) cause.replies++;
    if (isCall) return;
    const kind = this.#kindOf(envelope);
    if (kind === "request" || this.#queued.has(kind)) return;
    if (cause !== null && cause.response === undefined && this.#kindOf(cause.envelope) === "request") {
      cause.response = envelope;
      return;
    }
    this.#queued.add(kind).add("vote");
    for (const delivery of this.#deliveries) this.#write(delivery);
  }

  addDelivery(envelope: Envelope, isDuplicate: boolean): Delivery {
    const delivery = { envelope, isDuplicate, line: this.lines.length + 1, replies: 0 };
    this.#deliveries.push(delivery);
    this.#write(delivery);
    return delivery;
  }

  #write(delivery: Delivery): void {
    const { envelope, isDuplicate, line } = delivery;
    const hasIds = envelope.isCall || !this.#queued.has("otherResponse");
    const isQueued = !envelope.isCall && this.#queued.size > 0 && this.#queued.has(this.#kindOf(envelope));
    const request = isQueued ? null : requestOf(envelope);
    const isAmbiguous = isDuplicate && request === null && this.#kindOf(envelope) !== "request";
    this.lines[line - 1] = isAmbiguous
      ? `# node ${envelope.to} gets a duplicate of an answer from node ${envelope.from}`
      : hasIds
      ? lineOf(delivery, request)
      : format(envelope, "");
  }

  #kindOf(envelope: Envelope): Kind {
    const shape = envelope.body.replace(/\d+/g, "");
    return entryOf(this.#shapes, shape, (): Kind => {
      const response = this.reader.responseIn(format(envelope, ""));
      if (response === null) return "request";
      return response.answers === "vote" || response.answers === "preVote" ? "vote" : "otherResponse";
    });
  }
}

function requestOf(envelope: Envelope): Delivery | null {
  const { cause, isCall } = envelope;
  return isCall || cause?.replies === 1 || cause?.response === envelope ? cause : null;
}

/** The line of a delivery, with its id and that of its request. */
export function lineOf({ envelope, line }: Delivery, request: Delivery | null = requestOf(envelope)): string {
  return format(envelope, `"msgId":"m${line}",${request === null ? "" : `"inReplyTo":"m${request.line}",`}`);
}

function format({ body, from, to }: Envelope, ids: string): string {
  // The response to a snapshot has only a term, which is recognized only beside `inReplyTo`.
  const content = /^\{"term":\d+\}$/i.test(body) ? body.slice(1, -1) : `"body":${body}`;
  return `{"from":${from},"to":${to},${ids}${content}}`;
}
