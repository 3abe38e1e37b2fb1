// Holds each empty append for a few microtasks, in case another append replaces it (core/host/empty_appends.ts). No timer or
// I/O can run meanwhile, so on a real network it leaves as early as before.
//
// A test's network may deliver at once, and the test may rely on the followers' states as soon as `propose` resolves. So
// nothing is held until a heartbeat has shown that the responses take longer than the hold.
import type { NodeId } from "../../../core/entry.ts";
import { isEmptyAppend, replaces } from "../../../core/host/empty_appends.ts";
import type { Append, PeerMessage } from "../../../core/message.ts";
import type { Network } from "./network.ts";

/** Enough for a reply to pass through a few async functions of the caller, and for the next command's turn. */
const HOLD_MICROTASKS = 12;

export class CommitHold {
  readonly #network: Network;
  readonly #held = new Map<NodeId, Append>();
  #responses: "unknown" | "immediate" | "delayed" = "unknown";
  /** Whether the last entries came as a batch. The next ones then probably do too, and a hold would be in vain. */
  #isBatching = false;
  #tick: "none" | "running" | "over" = "none";

  constructor(network: Network) {
    this.#network = network;
  }

  /** Call before a leader's tick. */
  async tick(): Promise<void> {
    this.#tick = "running";
    await hold();
    this.#tick = "over";
  }

  received({ type }: PeerMessage): void {
    if (type !== "HeartbeatResponse" || this.#tick === "none" || this.#responses === "immediate") return;
    this.#responses = this.#tick === "running" ? "immediate" : "delayed";
  }

  /** The messages to one peer keep their order. */
  send(message: PeerMessage): void {
    const held = this.#held.get(message.to);
    if (held !== undefined) {
      this.#held.delete(message.to);
      if (!replaces(message, held) || this.#network.mayNeedParts(message)) this.#network.send(held);
    }
    if (message.type === "Append" && message.entries.length > 0) this.#isBatching = message.entries.length > 1;
    if (this.#responses !== "delayed" || this.#isBatching || !isEmptyAppend(message)) {
      return this.#network.send(message);
    }
    if (this.#held.size === 0) hold().then(() => this.release());
    this.#held.set(message.to, message);
  }

  release(): void {
    for (const [to, message] of this.#held) {
      this.#held.delete(to);
      this.#network.send(message);
    }
  }
}

async function hold(): Promise<void> {
  for (let i = 0; i < HOLD_MICROTASKS; i++) await null;
}
