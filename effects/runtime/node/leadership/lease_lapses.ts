// Finds out why the lease of `whileLeader` has *lapsed*, that is, run out while the node still leads, and logs the reason.
//
// Work may use only a share of a lease, so that it has ended before the whole lease does. That share ends early if the wall clock
// jumps or connections close. It ends on time if no quorum answers, or if this process is blocked.
import { asksForShortPromises } from "../../../../core/lease.ts";
import type { Leader } from "../../../../core/node.ts";
import { voteResult } from "../../../../core/quorum.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import type { NodeContext } from "../state/engine.ts";
import type { LeaseClock } from "../requests/lease.ts";

export interface LeaseLapsesParts extends NodeContext {
  readonly lease: LeaseClock;
  readonly network: Pick<PeerNetwork, "isConnected">;
}

/** A block of this many election timeouts takes a good part of a lease. */
const BLOCK_TIMEOUTS = 0.25;

const LEASE_LAPSED = "The leader's work was aborted because its lease lapsed: no quorum answered in time. " +
  "If this happens on a busy machine or a slow network, increase electionMs";

const PEERS_GONE = "The leader's work was aborted because it is not connected to a majority of the voters";

const NOT_RENEWED = "The leader's work was aborted because its lease lapsed while this process was blocked or paused";

const CLOCK_JUMPED = "The leader's work was aborted because the wall clock jumped ahead, as it does after a suspend";

const DISCONNECTED = "The leader's work was aborted because connections to other voters closed, " +
  "and leaseEndsOnDisconnect is set";

export class LeaseLapses {
  /** The monotonic time from which another node could be elected, as of the last `noteLease`. */
  leaseEndsAt = -Infinity;
  /** When the lease last lapsed. */
  lastAt = -Infinity;
  /** Whether the last lapse was due to closed connections. */
  wasDisconnected = false;
  /** Whether it was due to a blocked event loop or a pause. */
  wasBlocked = false;
  readonly #parts: LeaseLapsesParts;
  /** When time alone ends the work's share of the lease, as of the last `noteLease`. */
  #workEndsAt = -Infinity;
  /** The time of the last `noteUpdate`. The first call finds no gap. */
  #updatedAt = Infinity;
  /** Until when the latest block of this process explains a lapse. */
  #blamesBlockUntil = -Infinity;

  constructor(parts: LeaseLapsesParts) {
    this.#parts = parts;
  }

  /** Every tick ends with an update, so a long gap is a block. The lease may lapse just after it, during the renewal. */
  noteUpdate(): void {
    const { clock, settings: { electionMs, tickMs } } = this.#parts;
    const now = clock.now();
    if (now - this.#updatedAt > tickMs + BLOCK_TIMEOUTS * electionMs) this.#blamesBlockUntil = now + tickMs;
    this.#updatedAt = now;
  }

  /** Call when work starts. An earlier block cannot explain the lapse of its lease. */
  forgetBlock(): void {
    this.#blamesBlockUntil = -Infinity;
  }

  /** Call at the end of each update, with the rest of the work's share of the lease. */
  noteLease(remainingMs: number): void {
    const { clock, lease } = this.#parts;
    this.#workEndsAt = remainingMs > 0 ? clock.now() + remainingMs : -Infinity;
    this.leaseEndsAt = remainingMs > 0 ? clock.now() + lease.remainingMs(1) : -Infinity;
  }

  /** Call at a lapse. */
  explain(node: Leader): void {
    const { clock, lease, logger, network, settings: { tickMs } } = this.#parts;
    const now = clock.now();
    this.lastAt = now;
    // The margin covers the time between two readings of the clock.
    const isEarly = now < this.#workEndsAt - 1;
    const hasJumped = isEarly && now - lease.steppedAt <= tickMs;
    this.wasDisconnected = isEarly && !hasJumped && asksForShortPromises(node);
    // A process that runs notices the lapse well before the end of the whole lease.
    this.wasBlocked = !isEarly && (now > this.leaseEndsAt || now <= this.#blamesBlockUntil);

    const connected = node.configuration.members.map((id) => id === node.id || network.isConnected(id));
    // That is how a cluster shuts down. The transport warns if the peers stay away.
    if (!this.wasDisconnected && voteResult(node.configuration, connected) !== "won") {
      return logger.log("info", PEERS_GONE);
    }
    if (hasJumped) logger.log("warn", CLOCK_JUMPED);
    else if (this.wasDisconnected) logger.log("warn", DISCONNECTED);
    else logger.log("warn", this.wasBlocked ? NOT_RENEWED : LEASE_LAPSED);
  }
}
