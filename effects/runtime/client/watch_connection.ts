// One connection of a client's watch: it requests a node's event stream, decodes the events, and ends if the node goes
// silent. `client_watch.ts` then connects again.
import * as E from "fp-ts/lib/Either.js";
import type { Logger } from "../../base/logging/logger.ts";
import type { WatchEvent, WatchOptions } from "../node/contract/raft_node.ts";
import { follow } from "../../base/abortable.ts";
import { type ClientRejected, openEventStream } from "./attempt.ts";
import type { ClientCodec } from "./client_codec.ts";
import type { NodeUrls } from "./node_selector.ts";
import { readEvents } from "./read_events.ts";
import type { SenderParts } from "./retrying_sender.ts";
import { acceptedBy, SNAPSHOT_TYPE } from "./value_encoding.ts";
import { WatchDecoder } from "./watch_events.ts";

/** An event from a client's `watch`. `Rejected` reports an error and ends the watch. */
export type ClientWatchEvent<Command, Reply> = WatchEvent<Command, Reply> | ClientRejected;

export interface ClientWatchParts<Command, Reply> extends SenderParts {
  readonly urls: NodeUrls;
  readonly codec: Pick<ClientCodec<Command, Reply>, "command" | "reply">;
  /** Called for each connection, because the token may be rotated. */
  readonly headers: () => Headers;
  readonly closed: AbortSignal;
  readonly logger: Logger;
}

/** A connection without events or keep-alives for this long is dead. Older nodes can be quiet for 30 seconds. */
const IDLE_TIMEOUT_MS = 40_000;

/** The time allowed until the first event id. It grows with each failed round, for slow links. */
const CONNECT_TIMEOUT_MS = 3_000;

/** An event, or null for a keep-alive, with the id to resume from. */
export interface Received<Command, Reply> {
  readonly event: ClientWatchEvent<Command, Reply> | null;
  readonly id?: string;
}

interface WatchAttempt {
  readonly url: string;
  /** The id of the event after which the watch resumes. */
  readonly lastId: string | undefined;
  /** How often every node has already been tried without success. */
  readonly round: number;
}

/** Yields what one connection delivers, until it ends or times out. A permanent error is yielded as `Rejected`. */
export async function* connectWatch<Command, Reply>(
  parts: ClientWatchParts<Command, Reply>,
  { after, snapshot = true }: WatchOptions,
  { url, lastId, round }: WatchAttempt,
  stop: AbortSignal,
): AsyncGenerator<Received<Command, Reply>, void, void> {
  const { clock, codec, fetch, urls } = parts;
  const headers = E.tryCatch(parts.headers, () => "Cannot watch: the token function threw, or the token is invalid.");
  if (E.isLeft(headers)) {
    return yield { event: { type: "Rejected", reason: "InvalidRequest", message: headers.left } };
  }
  headers.right.set("accept", `text/event-stream, ${SNAPSHOT_TYPE}, ${acceptedBy(codec.command, codec.reply)}`);
  if (lastId !== undefined) headers.right.set("last-event-id", lastId);
  const path = `watch?snapshot=${snapshot}${after === undefined ? "" : `&after=${after}`}`;

  const timeout = new AbortController();
  const { signal } = timeout;
  const release = follow(timeout, [stop]);
  let cancel = clock.after(Math.min(CONNECT_TIMEOUT_MS * (round + 1), IDLE_TIMEOUT_MS), () => timeout.abort());
  try {
    const opened = await openEventStream(url, { fetch, headers: headers.right, path, signal });
    if (E.isLeft(opened)) {
      const { message, reason, retry } = opened.left;
      if (retry === "never") yield { event: { type: "Rejected", reason, message } };
      return;
    }
    urls.learn(url, opened.right.hints.members);
    const decoder = new WatchDecoder(codec);
    for await (const raw of readEvents(opened.right.body, signal)) {
      cancel(); // time spent in the consumer is not idle time
      urls.learn(url, raw.members ?? "");
      const decoded = decoder.decode(raw);
      yield E.isLeft(decoded) ? { event: decodeError(decoded.left) } : { event: decoded.right, id: raw.id };
      cancel = clock.after(IDLE_TIMEOUT_MS, () => timeout.abort());
    }
  } finally {
    cancel();
    release();
  }
}

function decodeError(why: string): ClientRejected {
  const message = `Cannot decode a watch event: ${why}. The client and the nodes must use the same codec.`;
  return { type: "Rejected", reason: "NotServed", message };
}
