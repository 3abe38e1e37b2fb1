// Fetches the state that an operator has chosen from its member, the *donor*. Meanwhile the node takes part in Raft, but
// passes no entry to its machine.
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import { KEEP_STATE } from "../../../machine/marks/keep_state.ts";
import type { Replica } from "../../../machine/replica.ts";
import type { Network } from "../network.ts";
import type { Warn } from "../settings.ts";
import type { StateResponse } from "../shell_messages.ts";

/** Each request costs the donor a snapshot, so the pause between requests doubles, up to this many election timeouts. */
const MAX_PAUSE = 8;
const TIMEOUTS_BEFORE_WARNING = 10;

export class StateCopy {
  readonly donor: NodeId;
  readonly #network: Network;
  readonly #warn: Warn;
  #response: StateResponse | null = null;
  #ticks = 0;
  #askAt = 0;
  #pause = 1;

  constructor(donor: NodeId, network: Network, warn: Warn) {
    this.donor = donor;
    this.#network = network;
    this.#warn = warn;
  }

  tick({ id, options: { electionTick }, term }: Node): void {
    if (++this.#ticks === TIMEOUTS_BEFORE_WARNING * electionTick) {
      this.#warn(
        `refuses requests until it has the state of node ${this.donor}, which ${KEEP_STATE} has chosen. ` +
          "Check that this node can reach that one, and that it runs.",
      );
    }
    if (this.#response !== null || this.#ticks < this.#askAt) return;
    this.#askAt = this.#ticks + this.#pause * electionTick;
    this.#pause = Math.min(2 * this.#pause, MAX_PAUSE);
    this.#network.send({ type: "StateRequest", from: id, to: this.donor, term });
  }

  receive(response: StateResponse): void {
    if (response.from === this.donor) this.#response ??= response;
  }

  /** Brings the replica to the entry `applied`, if the donor's state has arrived and is not ahead. Returns whether it has. */
  finish(replica: Replica, { log }: Node, applied: number): boolean {
    const response = this.#response;
    if (response === null || response.index > applied) return false;
    this.#response = null;
    // The entries after an older state are gone, so the next request must get a newer one.
    if (response.index < log.snapshot.index) return false;
    replica.restore(response.data);
    for (const entry of log.slice(response.index + 1, applied)) {
      if (entry.type === "normal" && entry.data.length > 0) replica.apply(entry);
    }
    return true;
  }
}
