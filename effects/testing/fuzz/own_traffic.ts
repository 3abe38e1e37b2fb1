// Writes the log lines of a fuzz run whose nodes are hosts of raftfold's reducer. It also collects what the checker needs to know
// besides: which nodes are voters, and whether a message was first sent before its sender crashed.
import * as E from "fp-ts/lib/Either.js";
import { parseJson } from "../../base/parse_json.ts";
import { isConfChange } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { formatOwnDelivery } from "../../logs/mod.ts";
import { jsonOfPart, type Part, partsIn } from "./own_messages.ts";
import type { Envelope } from "./envelope.ts";

export class OwnTraffic {
  readonly #parts = new Map<Envelope, readonly Part[]>();
  /** The nodes in the reducer's elections, until a membership change. The others may be learners. */
  readonly #electorate = new Set<number>();
  #hasChange = false;
  /** For each of the reducer's messages, the number of crashes of its sender before it was first sent. */
  readonly #firstSends = new Map<string, number>();
  readonly #crashes = new Map<number, number>();

  /** The reducer's messages in an envelope, and the values that may hold more. */
  partsOf(envelope: Envelope): readonly Part[] {
    const { body, from, to } = envelope;
    return entryOf(this.#parts, envelope, () => {
      const value = E.toUnion(E.tryCatch((): unknown => parseJson(body), () => body));
      return partsIn(value, { from, to });
    });
  }

  addCrash(node: number): void {
    this.#crashes.set(node, this.#crashesOf(node) + 1);
  }

  /** Returns all known voters if the envelope has revealed a new one, and otherwise null. */
  addSend(envelope: Envelope): readonly number[] | null {
    const knownBefore = this.#electorate.size;
    for (const message of this.#messagesOf(envelope)) {
      if (showsStoredTerm(message)) {
        entryOf(this.#firstSends, JSON.stringify(message), () => this.#crashesOf(message.from));
      }
      this.#hasChange ||= message.type === "Append" && message.entries.some(isConfChange);
      for (const id of this.#votersShownBy(message)) this.#electorate.add(id);
    }
    return this.#electorate.size > knownBefore ? [...this.#electorate].sort() : null;
  }

  /** A host may relay a peer's message, or send its own again from an outbox that survives a crash. */
  mayPredateCrash(envelope: Envelope): boolean {
    return this.#messagesOf(envelope).filter(showsStoredTerm).some((message) =>
      (this.#firstSends.get(JSON.stringify(message)) ?? 0) < this.#crashesOf(message.from)
    );
  }

  /** The line of the log for a delivery of `envelope`. */
  lineFor(envelope: Envelope): string {
    const { from, to } = envelope;
    // What a node sends to itself, such as `Persisted`, proves nothing.
    const parts = from === to ? [] : this.partsOf(envelope);
    if (parts.length === 0) return `# node ${to} gets a message of the host from node ${from}`;
    return formatOwnDelivery(from, to, parts.map(jsonOfPart));
  }

  #crashesOf(node: number): number {
    return this.#crashes.get(node) ?? 0;
  }

  #messagesOf(envelope: Envelope): readonly PeerMessage[] {
    return this.partsOf(envelope).flatMap((part) => "message" in part ? [part.message] : []);
  }

  #votersShownBy(message: PeerMessage): readonly number[] {
    const isVoteRequest = "last" in message;
    if (isVoteRequest && !this.#hasChange) return [message.from, message.to];
    // A sole voter leads without asking anyone.
    return this.#electorate.size === 0 ? [message.from] : [];
  }
}

/** Whether the message could show that its sender's term fell in a crash. */
function showsStoredTerm({ type }: PeerMessage): boolean {
  return type === "RequestVote" || type === "RequestVoteResponse" || type === "AppendResponse";
}
