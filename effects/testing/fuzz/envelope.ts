// An envelope is whatever a node of a fuzz run has passed to `send` or `call`. Each of its deliveries is one line of the run's
// message log, with an id by which a response can name its request.

export interface Envelope {
  readonly from: number;
  readonly to: number;
  /** The message as JSON. */
  readonly body: string;
  /** The delivery that it answers. Except for a call, this is inferred from the step in which it was sent. */
  readonly cause: Delivery | null;
  /** The delivery that caused the step in which this message was sent. It may come from any node. */
  readonly step?: Delivery | undefined;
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
  /** Its line, if the nodes run the reducer. */
  ownLine?: string;
}

export function requestOf(envelope: Envelope): Delivery | null {
  const { cause, isCall } = envelope;
  return isCall || cause?.replies === 1 || cause?.response === envelope ? cause : null;
}

/** The line of a delivery, with its id and that of its request. */
export function lineOf(
  { envelope, line, ownLine }: Delivery,
  request: Delivery | null = requestOf(envelope),
): string {
  return ownLine ?? format(envelope, `"msgId":"m${line}",${request === null ? "" : `"inReplyTo":"m${request.line}",`}`);
}

export function format({ body, from, to }: Envelope, ids: string): string {
  // The response to a snapshot has only a term, which is recognized only beside `inReplyTo`.
  const content = /^\{"term":\d+\}$/i.test(body) ? body.slice(1, -1) : `"body":${body}`;
  return `{"from":${from},"to":${to},${ids}${content}}`;
}
