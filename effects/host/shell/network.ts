// The boundary between a host and the user's network: JSON leaves through `send`, and arrives through `receive`.
import type * as t from "io-ts";
import type { NodeId } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import type { BatchMessage } from "../../../core/host/forwarding/protocol.ts";
import { MAX_TRANSFER_LENGTH, type PartMessage } from "../../../core/host/parts/protocol.ts";
import { isValidPart } from "../../../core/host/parts/receiver.ts";
import { maxBytesOf, utf8Length } from "../../../core/host/parts/sizes.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { RefusedReason } from "../../../core/outbox.ts";
import { deepestError, pathOf } from "../../json/errors.ts";
import { isObject } from "../../json/struct.ts";
import { formatValue } from "../../../core/arguments/format_value.ts";
import { MAX_NOTE_LENGTH } from "../../machine/marks/reply_exchange.ts";
import { peerMessageFor } from "../codecs.ts";
import { type Identities, type Identity, identityIn, MAX_IDENTITY_BYTES } from "./identities.ts";
import { Parts } from "./parts.ts";
import type { Settings, Warn } from "./settings.ts";
import {
  isShellMessage,
  OFFER,
  SHELL_MESSAGE,
  type ShellMessage,
  type StateMessage,
  type WholeMessage,
} from "./shell_messages.ts";

const PASS_JSON = "Pass receive the parsed JSON that a peer's send was given, with all its fields.";
const ALTERED_PART = `A Part has been altered. ${PASS_JSON}`;

/** A host also answers ids that are not members, so the errors for them must not accumulate. */
const MAX_ERRORS = 1_000;

/** The field `replies`, with its name. */
const MAX_NOTE_BYTES = MAX_NOTE_LENGTH + ',"replies":""'.length;

export type Received =
  /** A peer's message for the reducer. With `isOffer`, its sender is a leader that accepts forwarded requests. */
  | {
    readonly type: "Message";
    readonly message: PeerMessage;
    readonly isOffer: boolean;
    readonly identity: Identity;
    /** See guard/reports.ts. */
    readonly marks: unknown;
    /** See machine/marks/reply_exchange.ts. */
    readonly replies: unknown;
  }
  /** A request for the state that an operator has chosen, or the response to one. */
  | { readonly type: "State"; readonly message: StateMessage; readonly identity: Identity }
  /** A forwarded batch of requests, or the response to one. */
  | { readonly type: "Batch"; readonly message: BatchMessage; readonly identity: Identity }
  /** A part of a large message, or the response to one. The identity is in the whole message. */
  | { readonly type: "Part"; readonly message: PartMessage };

export class Network {
  /** The last error of `send`, which may explain a timeout. */
  sendFailure?: { readonly cause: unknown };
  /** The last message that was refused, by the reducer or because of its sender. */
  lastRefused?: WholeMessage;
  /** The last error of `send` for each peer, which may explain a stall. */
  readonly errors: Map<NodeId, unknown> = new Map();
  readonly parts: Parts;
  readonly #settings: Settings;
  readonly #codec: t.Type<PeerMessage, unknown>;
  readonly #node: () => Node;
  readonly #identities: Identities;
  readonly #warn: Warn;
  #isClosed = false;
  #hasWarned = false;

  constructor(settings: Settings, node: () => Node, identities: Identities, warn: Warn) {
    this.#node = node;
    this.#identities = identities;
    this.#warn = warn;
    this.#settings = settings;
    this.parts = new Parts(settings, node, (to, json) => this.#transmit(to, json));
    this.#codec = peerMessageFor(settings.id);
  }

  /** Never throws. The network may lose any message (rule 3), so an error is only remembered. */
  send(message: WholeMessage, marks?: string, replies?: string): void {
    try {
      const json = this.#encode(message);
      if (marks !== undefined) json.marks = marks;
      if (replies !== undefined) json.replies = replies;
      if (this.#mayNeedParts(message)) this.parts.send(message.to, JSON.stringify(json));
      else this.#transmit(message.to, json);
    } catch (error) {
      this.#remember(message.to, error); // it is too long for a string
    }
  }

  /** Only messages with data can exceed the limit, and only they wait for a transfer (PART-2). */
  #mayNeedParts(message: WholeMessage): boolean {
    const { maxMessageBytes } = this.#settings;
    if (maxMessageBytes === Infinity) return false;
    if (message.type === "InstallSnapshot" || message.type === "StateResponse") return true;
    if (message.type !== "Append" && message.type !== "ProposeBatch") return false;
    const payloads = message.type === "Append" ? message.entries.map(({ data }) => data) : message.commands;
    return this.parts.hasTransfer(message.to) ||
      maxBytesOf(payloads) + MAX_IDENTITY_BYTES + MAX_NOTE_BYTES > maxMessageBytes;
  }

  /** The bytes of its JSON, for a warning. */
  sizeOf(message: WholeMessage): string {
    try {
      return `${utf8Length(JSON.stringify(this.#encode(message)))}`;
    } catch {
      return `over ${MAX_TRANSFER_LENGTH}`;
    }
  }

  /** Passes each message of a transfer to `accept`, once all its parts have arrived. */
  receivePart(part: PartMessage, accept: (received: Received) => void): void {
    this.parts.receive(part, (text) => {
      const all: unknown = E.toUnion(E.tryCatch(() => JSON.parse(text), () => null));
      if (!Array.isArray(all)) {
        this.#drop(ALTERED_PART);
        return;
      }
      for (const json of all) {
        const received = this.decode(json);
        // A program may have authenticated the field `from` of the parts.
        if (received?.message.from === part.from && received.type !== "Part") accept(received);
        else this.#drop(ALTERED_PART);
      }
    });
  }

  /** Accepts only a complete message of a peer for this node (rule 3), and returns null for anything else. */
  decode(json: unknown): Received | null {
    const { id } = this.#settings;
    try {
      // On a broadcast channel, messages for other nodes are normal.
      if (isObject(json) && typeof json.to === "number" && json.to !== id) return null;
      const codec = isObject(json) && isShellMessage(json) ? SHELL_MESSAGE : this.#codec;
      const decoded: t.Validation<PeerMessage | ShellMessage> = codec.decode(json);
      if (E.isLeft(decoded)) return this.#drop(`${describeInvalid(json, decoded.left)} ${PASS_JSON}`);
      const message = decoded.right;
      if (message.from === id) return this.#drop("Its sender has this node's id.");
      const identity = identityIn(Object(json));
      if (!isShellMessage(message)) {
        const { marks, replies } = Object(json);
        return { type: "Message", message, isOffer: OFFER.is(json), identity, marks, replies };
      }
      if (message.type === "StateRequest" || message.type === "StateResponse") {
        return { type: "State", message, identity };
      }
      if (message.type !== "Part" && message.type !== "PartResponse") return { type: "Batch", message, identity };
      return message.type === "Part" && !isValidPart(message) ? this.#drop(ALTERED_PART) : { type: "Part", message };
    } catch {
      return this.#drop(PASS_JSON); // reading it has thrown
    }
  }

  /** Whether the message is between the storages that both ends know. */
  admits(message: WholeMessage, identity: Identity): boolean {
    const isAdmitted = this.#identities.admits(this.#node(), message.from, identity);
    if (!isAdmitted) this.lastRefused = message;
    return isAdmitted;
  }

  /** The reducer refuses a message that no correct sender produces, and stays unchanged (rule 9). */
  reportRefusal(message: PeerMessage, reason: RefusedReason): void {
    this.lastRefused = message;
    this.#drop(`Node ${message.from} caused ${JSON.stringify(reason)}.`);
  }

  close(): void {
    this.#isClosed = true;
  }

  async #transmit(to: NodeId, json: unknown): Promise<void> {
    try {
      const sending = this.#isClosed ? undefined : this.#settings.send(to, json);
      // Awaiting anything else would cost each message a microtask.
      if (typeof sending === "object") await sending;
    } catch (error) {
      this.#remember(to, error);
    }
  }

  #remember(to: NodeId, cause: unknown): void {
    this.sendFailure = { cause };
    if (this.errors.size >= MAX_ERRORS) this.errors.clear();
    this.errors.set(to, cause);
  }

  #encode(message: WholeMessage): Record<string, unknown> {
    const isForShell = isShellMessage(message);
    const json = Object(isForShell ? SHELL_MESSAGE.encode(message) : this.#codec.encode(message));
    this.#identities.addTo(json, this.#node(), message);
    if (this.#settings.forward && !isForShell && isFromLeader(message)) json.forward = true;
    return json;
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
