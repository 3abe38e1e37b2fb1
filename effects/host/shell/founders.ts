// Carries out the rule of core/host/founding.ts, and warns if a new cluster waits for a founder.
import {
  admit,
  type Founding,
  isFounding,
  isRequestOf,
  missingFounders,
  NO_FOUNDING,
} from "../../../core/host/founding.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import type { Warn } from "./settings.ts";

/** Hosts that start one after the other need no warning. */
const TIMEOUTS_BEFORE_WARNING = 5;

export class Founders {
  readonly #warn: Warn;
  #founding: Founding = NO_FOUNDING;
  /** The ticks for which the node has had votes, but not those of all founders. */
  #waitingTicks = 0;
  /** The latest request for a vote that this node has sent to each founder. */
  readonly #requests = new Map<NodeId, PeerMessage>();

  constructor(warn: Warn) {
    this.#warn = warn;
  }

  /** Returns the messages that the reducer gets in place of `message`. */
  admit(node: Node, message: PeerMessage): readonly PeerMessage[] {
    const [founding, messages] = admit(this.#founding, node, message);
    this.#founding = founding;
    return messages;
  }

  sent(node: Node, message: PeerMessage): void {
    if (isFounding(node) && isRequestOf(node, message)) this.#requests.set(message.to, message);
  }

  /**
   * The requests to send again. One campaign needs the answers of all founders, which a lossy network hardly delivers
   * otherwise. They are repeated only once a founder has voted, so a lone host sends no more than any candidate.
   */
  unanswered(node: Node): readonly PeerMessage[] {
    if (!isFounding(node) || this.#founding.held.length === 0) return [];
    return missingFounders(this.#founding, node)
      .flatMap((id) => this.#requests.get(id) ?? [])
      .filter((request) => isRequestOf(node, request));
  }

  tick(node: Node): void {
    if (!isFounding(node) || this.#founding.held.length === 0) return;
    if (++this.#waitingTicks !== TIMEOUTS_BEFORE_WARNING * node.options.electionTick) return;
    const missing = missingFounders(this.#founding, node);
    this.#warn(
      `waits for node${missing.length === 1 ? "" : "s"} ${missing.join(", ")}, because a new cluster needs all its ` +
        "first voters. Start them, or check the network. If the cluster is not new, start this node on its own storage.",
    );
  }
}
