// Classifies the messages of the implementation under test while a fuzz run is in progress.
//
// The fuzzer does not know the implementation's message types. Each message is written as a line of a message log, and the
// reader that `replay` uses for other Rafts parses that line. It yields either a message in raftfold's form, or an "RPC" with
// the fields of the paper's Figure 2.
import * as O from "fp-ts/lib/Option.js";
import type { Message, PeerMessage } from "../../../core/message.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { ForeignReader, type Happened, isOwnDelivery, isUnreadable, type RpcResponse } from "../../logs/mod.ts";
import type { Moment } from "./scheduled_event.ts";

function messageOf(happened: Happened | undefined): Message | null {
  if (happened === undefined) return null;
  if (happened.kind === "rpc") return happened.rpc.request;
  return happened.kind === "message" ? happened.message : null;
}

export class MessageReader {
  readonly #reader = new ForeignReader();

  /**
   * A line may hold a batch. This returns its most informative message: a snapshot, or else an append with entries, or
   * else the first.
   */
  #read(line: string): Happened | undefined {
    const all = this.#reader.take(line).map(({ happened }) => happened);
    const find = (test: (message: Message) => boolean): Happened | undefined =>
      all.find((item) => item.kind === "message" && test(item.message));
    return find(({ type }) => type === "InstallSnapshot") ??
      find((item) => item.type === "Append" && item.entries.length > 0) ?? all.at(0);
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

  /** The results of both `messageIn` and `responseIn`, with the line parsed only once. */
  contentOf(line: string): { readonly message: Message | null; readonly response: RpcResponse | null } {
    const happened = this.#read(line);
    const response = happened?.kind === "rpc" ? happened.rpc.response : null;
    return { message: messageOf(happened), response };
  }

  /** Whether the line is a response without a recognized success field, so that a refusal would look like consent. */
  hidesVerdict(line: string): boolean {
    const response = this.responseIn(line);
    return response?.verdict === null && !response.index?.isMatch && !/heartbeat|snapshot/i.test(line) &&
      response.answers !== null;
  }

  /** The role of the line's message in an election or in replication, if it has one. */
  kindOf(line: string): MessageRole | null {
    const { message, response } = this.contentOf(line);
    if (response !== null) return roleOfResponse(response);
    if (message !== null) return roleOfMessage(message);
    return /snap/i.test(line) ? "snapshot" : null;
  }

  /** The moments (see `scheduled_event.ts`) that this delivery triggers, each with the node that a fault should then hit. */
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

type MessageRole = "ack" | "campaign" | "rejection" | "snapshot";

function roleOfResponse({ answers, verdict }: RpcResponse): MessageRole | null {
  if (answers === "vote" || answers === "preVote") return "campaign";
  if (verdict === null) return null;
  return verdict ? "ack" : "rejection";
}

function roleOfMessage(message: Message): MessageRole | null {
  if (message.type === "AppendResponse") return O.isNone(message.hint) ? "ack" : "rejection";
  if (message.type === "InstallSnapshot") return "snapshot";
  return "last" in message ? "campaign" : null;
}
