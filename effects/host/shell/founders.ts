// Carries out the rule of core/host/founding.ts, and warns if a new cluster waits for a founder.
import { admit, type Founding, isFounding, missingFounders, NO_FOUNDING } from "../../../core/host/founding.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Warn } from "./settings.ts";

/** Hosts that start one after the other need no warning. */
const TIMEOUTS_BEFORE_WARNING = 5;

export class Founders {
  readonly #warn: Warn;
  #founding: Founding = NO_FOUNDING;
  /** The ticks for which the node has had votes, but not those of all founders. */
  #waitingTicks = 0;

  constructor(warn: Warn) {
    this.#warn = warn;
  }

  /** Returns the messages that the reducer gets in place of `message`. */
  admit(node: Node, message: PeerMessage): readonly PeerMessage[] {
    const [founding, messages] = admit(this.#founding, node, message);
    this.#founding = founding;
    return messages;
  }

  tick(node: Node): void {
    if (!isFounding(node) || this.#founding.held.length === 0) return;
    if (++this.#waitingTicks !== TIMEOUTS_BEFORE_WARNING * node.options.electionTick) return;
    const missing = missingFounders(this.#founding, node);
    this.#warn(
      `waits for node${missing.length === 1 ? "" : "s"} ${missing.join(", ")}, because a new cluster needs all its ` +
        "first voters. Start them. If the cluster is not new, start this node on its own storage.",
    );
  }
}
