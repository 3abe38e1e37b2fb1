/**
 * Chooses the followers to contact first in a read round (thesis §6.4). A round needs only a majority, and waking the
 * other followers is its largest cost.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Heartbeat, HeartbeatResponse } from "../../../../core/message.ts";

/** Remembers which followers completed the previous read quorum. */
export class RoundPeers {
  /** The read position that identifies the current round. */
  #round = 0;
  #answered: NodeId[] = [];
  /** The followers in the previous quorum. Empty before the first round completes. */
  #lastQuorum: readonly NodeId[] = [];

  /** Records an outgoing heartbeat and returns whether it is urgent. */
  isUrgent({ read, to }: Heartbeat): boolean {
    if (O.isNone(read)) return true;
    if (read.value !== this.#round) {
      this.#round = read.value;
      this.#answered = [];
    }
    return this.#lastQuorum.length === 0 || this.#lastQuorum.includes(to);
  }

  answered({ from, read }: HeartbeatResponse): void {
    if (O.isSome(read) && read.value === this.#round) this.#answered.push(from);
  }

  /** Call when the current round has reached a quorum. */
  confirmed(): void {
    this.#lastQuorum = this.#answered;
    this.#answered = [];
  }
}
