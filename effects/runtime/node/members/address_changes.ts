/**
 * Writes the new addresses of moved members to the cluster record.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../clock/clock.ts";
import type { Address } from "../../storage/storage.ts";
import type { Engine } from "../engine.ts";
import type { PeerNetwork } from "../peer_network.ts";

/** Dependencies of {@linkcode AddressChanges}. */
export interface AddressChangesParts {
  readonly engine: Engine;
  readonly clock: Clock;
  /** Knows which members have new addresses. */
  readonly network: PeerNetwork;
  /** Asks the leader, which may be this node, to replicate a member's address. */
  readonly report: (leader: NodeId, id: NodeId, address: Address) => Promise<unknown>;
  /** How long a follower waits before reporting a move, since the leader has probably seen it too. */
  readonly followerDelayMs: number;
}

/** Reports moved members to the leader, one at a time. */
export class AddressChanges {
  readonly #parts: AddressChangesParts;
  #isReplicating = false;
  /** When this node first saw an address that is not replicated yet. */
  #since: number | null = null;

  constructor(parts: AddressChangesParts) {
    this.#parts = parts;
  }

  /**
   * Call on every tick. Followers report moves too, because a moved member cannot reach a leader that has also moved.
   */
  async replicate(): Promise<void> {
    const { clock, engine: { node }, network, followerDelayMs, report } = this.#parts;
    network.retry();
    if (this.#isReplicating) return;
    const [moved] = network.moved();
    if (moved === undefined || O.isNone(node.lead)) {
      this.#since = null;
      return;
    }
    this.#since ??= clock.now();
    if (node.role !== "leader" && clock.now() - this.#since < followerDelayMs) return;
    this.#isReplicating = true;
    this.#since = null;
    await report(node.lead.value, ...moved);
    this.#isReplicating = false;
  }
}
