// Keeps a large message on a slow link from looking like silence.
//
// A connection delivers in order, so heartbeats and their responses wait behind a large command. The follower would
// start an election and the leader would miss its quorum, although bytes arrive all the time. While that happens, the
// receiver therefore delivers the sender's last heartbeat again. To Raft this is a duplicate, which is always safe, and
// it needs nothing from the sender.
import type { PeerMessage } from "../../../core/message.ts";
import type { Clock } from "../../base/clock/clock.ts";

/** The minimum time between a delivery and an echo. On a fast link, every message arrives sooner. */
const ECHO_MS = 50;

/** The echo of one connection. */
export class HeartbeatEcho {
  readonly #clock: Pick<Clock, "now">;
  #last: PeerMessage | null = null;
  /** Since when bytes have arrived without a delivery. */
  #since: number | null = null;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /** Call with every batch of messages that is delivered. */
  delivered(messages: readonly PeerMessage[]): void {
    this.#since = null;
    for (const message of messages) {
      const { term, type } = message;
      // A new leader may have to send a large entry before its first heartbeat.
      const isFirstOfTerm = (type === "Append" || type === "AppendResponse") && term > (this.#last?.term ?? 0);
      if (type === "Heartbeat" || type === "HeartbeatResponse" || isFirstOfTerm) this.#last = message;
    }
  }

  /** Call when bytes have arrived that complete no message. Returns the messages to deliver, if an echo is due. */
  progressed(): readonly PeerMessage[] {
    const now = this.#clock.now();
    this.#since ??= now;
    if (now - this.#since < ECHO_MS || this.#last === null) return [];
    this.#since = now;
    return [this.#last];
  }
}
