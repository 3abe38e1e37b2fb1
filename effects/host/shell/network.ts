// The boundary between a host and the user's network: JSON leaves through `send`, and arrives through `receive`.
import * as E from "fp-ts/lib/Either.js";
import type * as t from "io-ts";
import type { BatchMessage } from "../../../core/host/forwarding/protocol.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { RefusedReason } from "../../../core/outbox.ts";
import { deepestError, pathOf } from "../../json/errors.ts";
import { messageCodecs } from "../../json/message.ts";
import { isObject } from "../../json/struct.ts";
import { bytesWith } from "../../json/text_bytes.ts";
import { TEXT_DIALECT } from "../../json/text_dialect.ts";
import { formatValue } from "../../runtime/options/format_value.ts";
import { peerMessageIn } from "../codecs.ts";
import { BATCH_MESSAGE, isBatch, OFFER } from "./forwarding/codec.ts";
import { pooledEncoder } from "./pooled_text.ts";
import type { Settings, Warn } from "./settings.ts";

const PASS_JSON = "Pass receive the parsed JSON that a peer's send was given, with all its fields.";

export type Received =
  /** A peer's message for the reducer. With `isOffer`, its sender is a leader that accepts forwarded requests. */
  | { readonly type: "Message"; readonly message: PeerMessage; readonly isOffer: boolean }
  /** A forwarded batch of requests, or the response to one. */
  | { readonly type: "Batch"; readonly message: BatchMessage };

export class Network {
  /** The last error of `send`, which may explain a timeout. */
  sendFailure?: { readonly cause: unknown };
  /** The last message that the reducer has refused. */
  lastRefused?: PeerMessage;
  readonly #settings: Settings;
  readonly #codec: t.Type<PeerMessage, unknown>;
  readonly #warn: Warn;
  #isClosed = false;
  #hasWarned = false;

  constructor(settings: Settings, warn: Warn) {
    this.#warn = warn;
    this.#settings = settings;
    const codecs = messageCodecs({ ...TEXT_DIALECT, payload: bytesWith(pooledEncoder()) });
    this.#codec = peerMessageIn(codecs, settings.id);
  }

  /** Never rejects. The network may lose any message (rule 3), so an error of `send` is only remembered. */
  async send(message: PeerMessage | BatchMessage): Promise<void> {
    try {
      if (!this.#isClosed) await this.#settings.send(message.to, this.#encode(message));
    } catch (cause) {
      this.sendFailure = { cause };
    }
  }

  /** Accepts only a complete message of a peer for this node (rule 3), and returns null for anything else. */
  decode(json: unknown): Received | null {
    const { id } = this.#settings;
    try {
      // On a broadcast channel, messages for other nodes are normal.
      if (isObject(json) && typeof json.to === "number" && json.to !== id) return null;
      const decoded: t.Validation<PeerMessage | BatchMessage> =
        (isObject(json) && isBatch(json) ? BATCH_MESSAGE : this.#codec).decode(json);
      if (E.isLeft(decoded)) return this.#drop(`${describeInvalid(json, decoded.left)} ${PASS_JSON}`);
      const message = decoded.right;
      if (message.from === id) return this.#drop("Its sender has this node's id.");
      return isBatch(message) ? { type: "Batch", message } : { type: "Message", message, isOffer: OFFER.is(json) };
    } catch {
      return this.#drop(PASS_JSON); // reading it has thrown
    }
  }

  /** The reducer refuses a message that no correct sender produces, and stays unchanged (rule 9). */
  reportRefusal(message: PeerMessage, reason: RefusedReason): void {
    this.lastRefused = message;
    this.#drop(`Node ${message.from} caused ${JSON.stringify(reason)}.`);
  }

  close(): void {
    this.#isClosed = true;
  }

  #encode(message: PeerMessage | BatchMessage): unknown {
    if (isBatch(message)) return BATCH_MESSAGE.encode(message);
    const json = this.#codec.encode(message);
    return this.#settings.forward && isFromLeader(message) ? Object.assign(Object(json), { forward: true }) : json;
  }

  /** Only the first invalid message is reported, so that a sender cannot flood the output. */
  #drop(advice: string): null {
    if (!this.#hasWarned) this.#warn(`dropped an invalid message. ${advice}`);
    this.#hasWarned = true;
    return null;
  }
}

/** Whether a follower learns its leader from this message. */
export function isFromLeader({ type }: PeerMessage): boolean {
  return type === "Append" || type === "Heartbeat" || type === "InstallSnapshot";
}

/** Names the type and the field. The decoder's own message would quote the value, which may be part of a command. */
function describeInvalid(json: unknown, errors: t.Errors): string {
  if (!isObject(json)) return `It must be an object, got a value of type ${json === null ? "null" : typeof json}.`;
  const error = deepestError(errors);
  const path = pathOf(error);
  const why = path === "" ? error.message : `"${path}" is ${error.value === undefined ? "missing" : "invalid"}`;
  return `Its type is ${formatValue(json.type)}: ${why}.`;
}
