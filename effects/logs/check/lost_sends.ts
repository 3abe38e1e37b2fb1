// Notices a handwritten host that never delivers a kind of message. The replay shows what each reducer asked to send,
// and the log shows what arrived. A network may lose any message, so this is only a hint.
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { diagnose } from "../../checks/mod.ts";
import { many } from "../../describe/describe.ts";
import type { Hint } from "../events/log_event.ts";
import { possible } from "../fold/host_contract/objection_causes.ts";
import type { HostStep } from "../fold/host_contract/watcher.ts";
import { hintWith } from "./hints/kinds.ts";

/** The part of an outbox in which a message is. */
type Channel = "Send" | "Persist.then";

/** The messages of one type that were sent to one node. */
interface Sent {
  readonly channel: Channel;
  readonly type: PeerMessage["type"];
  readonly to: NodeId;
  /** The line of the first, and its sender's progress then. */
  readonly line: number;
  readonly sender: Progress;
  readonly before: Readonly<Progress>;
  count: number;
}

/** What shows that time has passed on a node. */
interface Progress {
  /** In election timeouts. */
  time: number;
  proposals: number;
}

/** A host without ticks has had time to deliver a message once it has made this many further proposals. */
const MIN_PROPOSALS = 3;

/** If other messages of its channel arrive, a type must be lost this often. */
const MIN_LOSSES_OF_TYPE = 20;

export class LostSends {
  readonly #progress = new Map<NodeId, Progress>();
  readonly #sent = new Map<string, Sent>();
  readonly #arrived = new Set<PeerMessage["type"]>();

  stepped({ after: { id, options }, line, message, outbox }: HostStep): void {
    const sender = entryOf(this.#progress, id, () => ({ time: 0, proposals: 0 }));
    if (message.type === "Tick") sender.time += 1 / options.electionTick;
    if (message.type === "Propose") sender.proposals++;
    if (isFromPeer(message)) this.#arrived.add(message.type);
    for (const effect of outbox) {
      if (effect.type === "Send") this.#add("Send", effect.message, sender, line);
      if (effect.type !== "Persist") continue;
      for (const one of effect.then) if (isFromPeer(one)) this.#add("Persist.then", one, sender, line);
    }
  }

  #add(channel: Channel, { to, type }: PeerMessage, sender: Progress, line: number): void {
    // A type is usually delivered at once, and then needs only one entry, for its channel.
    if (this.#arrived.has(type)) return;
    const begin = (): Sent => ({ channel, type, to, line, sender, before: { ...sender }, count: 0 });
    entryOf(this.#sent, `${channel} ${type} ${to}`, begin).count++;
  }

  finish(): readonly Hint[] {
    const all = [...this.#sent.values()];
    // A node without steps may run in another process.
    const lost = all.filter(({ to, type }) => !this.#arrived.has(type) && this.#progress.has(to));
    for (const { channel, line, type } of lost.filter(isOverdue)) {
      const isChannelLost = all.every((one) => one.channel !== channel || !this.#arrived.has(one.type));
      const alike = lost.filter((one) => isChannelLost ? one.channel === channel : one.type === type);
      const count = alike.reduce((sum, one) => sum + one.count, 0);
      if (!isChannelLost && count < MIN_LOSSES_OF_TYPE) continue;

      const messages = many(count, isChannelLost ? "message" : `${type} message`);
      const others = this.#arrived.size > 0 ? ", although other messages do" : "";
      const message = `the nodes put ${messages} for their peers into ${channel}, and none arrives${others}`;
      const diagnosis = diagnose([
        possible(channel === "Send" ? "sendEffect" : "waitingMessages"),
        { id: "lossy-network", when: () => "possible", text: "The network loses all of them." },
      ], null);
      return [
        hintWith("never-delivered", message, diagnosis, [[line, "the outbox of this line has the first of them"]]),
      ];
    }
    return [];
  }
}

function isOverdue({ before, sender }: Sent): boolean {
  return sender.time > 0 ? sender.time - before.time >= 1 : sender.proposals - before.proposals >= MIN_PROPOSALS;
}
