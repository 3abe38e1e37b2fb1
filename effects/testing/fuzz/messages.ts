// What a run needs to know about a logged message, in whichever format `replay` reads it.
import * as O from "fp-ts/lib/Option.js";
import type { Message, PeerMessage } from "../../../core/message.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { ForeignReader, type Happened, isOwnDelivery, isUnreadable, type RpcResponse } from "../../logs/mod.ts";
import type { Moment } from "./schedule.ts";

function messageOf(happened: Happened | undefined): Message | null {
  if (happened === undefined) return null;
  if (happened.kind === "rpc") return happened.rpc.request;
  return happened.kind === "message" ? happened.message : null;
}

export class MessageReader {
  readonly #reader = new ForeignReader();

  /** Of a batch, the message that says most: a snapshot, or else an append with entries, or else the first. */
  #read(line: string): Happened | undefined {
    const all = this.#reader.take(line).map(({ happened }) => happened);
    const find = (test: (message: Message) => boolean): Happened | undefined =>
      all.find((one) => one.kind === "message" && test(one.message));
    return find(({ type }) => type === "InstallSnapshot") ??
      find((one) => one.type === "Append" && one.entries.length > 0) ?? all.at(0);
  }

  /** The messages between peers on the line. */
  messagesIn(line: string): readonly PeerMessage[] {
    return this.#reader.take(line).flatMap(({ happened }) => messageOf(happened) ?? []).filter(isFromPeer);
  }

  recognizes(line: string): boolean {
    const events = this.#reader.take(line);
    return isOwnDelivery(line) ? !events.some(isUnreadable) : !events.every(isUnreadable);
  }

  messageIn(line: string): Message | null {
    return messageOf(this.#read(line));
  }

  /** The term of the line's message, if only a leader sends it. */
  leaderTermIn(line: string): number | null {
    return this.messagesIn(line).find(({ type }) => type === "Append" || type === "Heartbeat")?.term ?? null;
  }

  /** The response on the line, if it has the paper's fields. */
  responseIn(line: string): RpcResponse | null {
    return this.contentOf(line).response;
  }

  /** The results of `messageIn` and `responseIn`, for the cost of one. */
  contentOf(line: string): { readonly message: Message | null; readonly response: RpcResponse | null } {
    const happened = this.#read(line);
    const response = happened?.kind === "rpc" ? happened.rpc.response : null;
    return { message: messageOf(happened), response };
  }

  /** Whether the line is a response in which a refusal would look like consent. */
  hidesVerdict(line: string): boolean {
    const response = this.responseIn(line);
    return response?.verdict === null && !response.index?.isMatch && !/heartbeat|snapshot/i.test(line) &&
      response.answers !== null;
  }

  /** The part that the line's message plays in a recovery, if any. */
  kindOf(line: string): "ack" | "campaign" | "rejection" | "snapshot" | null {
    const happened = this.#read(line);
    const response = happened?.kind === "rpc" ? happened.rpc.response : null;
    if (response?.answers === "vote" || response?.answers === "preVote") return "campaign";
    if (response !== null) {
      if (response.verdict === null) return null;
      return response.verdict ? "ack" : "rejection";
    }
    const message = messageOf(happened);
    if (message === null) return /snap/i.test(line) ? "snapshot" : null;
    if (message.type === "AppendResponse") return O.isNone(message.hint) ? "ack" : "rejection";
    if (message.type === "InstallSnapshot") return "snapshot";
    return "last" in message ? "campaign" : null;
  }

  /** The moments that a delivery is, each with its node. */
  momentsOf(line: string, from: number, to: number): Partial<Record<Moment, number>> {
    const happened = this.#read(line);
    if (happened === undefined) return {};
    if (happened.kind === "rpc" && happened.rpc.response?.answers === "vote") return { tally: to };
    const message = messageOf(happened);
    switch (message?.type) {
      case "RequestVote":
        return { vote: to };
      case "RequestVoteResponse":
        return { tally: to };
      case "Heartbeat":
        return { lead: from };
      case "Append":
        return message.entries.length === 0 ? { lead: from } : { lead: from, replicate: from, append: to };
      default:
        return {};
    }
  }
}
