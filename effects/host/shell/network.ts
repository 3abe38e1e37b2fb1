// The boundary between a host and the user's network: JSON leaves through `send`, and arrives through `receive`.
import type * as t from "io-ts";
import type { NodeId } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import { MAX_TRANSFER_LENGTH, type PartMessage } from "../../../core/host/parts/protocol.ts";
import { maxBytesOf, utf8Length } from "../../../core/host/parts/sizes.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { RefusedReason } from "../../../core/outbox.ts";
import { MAX_NOTE_LENGTH } from "../../machine/marks/note.ts";
import { peerMessageFor } from "../codecs.ts";
import { type Identities, type Identity, MAX_IDENTITY_BYTES } from "./identities.ts";
import { Parts } from "./parts.ts";
import type { Settings, Warn } from "./settings.ts";
import { isShellMessage, SHELL_MESSAGE, type WholeMessage } from "./shell_messages.ts";
import { ALTERED_PART, decodeReceived, type Received } from "./received.ts";

/** A host also answers ids that are not members, so the errors for them must not accumulate. */
const MAX_ERRORS = 1_000;

/** The field `replies`, with its name. */
const MAX_NOTE_BYTES = MAX_NOTE_LENGTH + ',"replies":""'.length;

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
    const decoded = decodeReceived(json, this.#settings.id, this.#codec);
    return E.isRight(decoded) ? decoded.right : this.#drop(decoded.left);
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
