// Writes the new addresses of moved members to the cluster record. `peer_network.ts` notices a move, and already dials
// the new address. Replicating it lets members that start later find the moved one too.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Address } from "../../storage/storage.ts";
import type { NodeContext } from "../state/engine.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";

interface AddressChangesParts extends NodeContext {
  readonly membership: { move(id: NodeId, address: Address): Promise<unknown> };
  readonly network: PeerNetwork;
  readonly rpc: PeerClient;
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
    const { clock, engine: { node }, membership, network, rpc, settings } = this.#parts;
    network.retry();
    if (this.#isReplicating) return;
    const [moved] = network.moved();
    if (moved === undefined || O.isNone(node.lead)) {
      this.#since = null;
      return;
    }
    this.#since ??= clock.now();
    // A follower waits before it reports a move, since the leader has probably seen it too.
    if (node.role !== "leader" && clock.now() - this.#since < 2 * settings.electionMs) return;
    this.#isReplicating = true;
    this.#since = null;
    const [id, address] = moved;
    const leader = node.lead.value;
    await (leader === node.id ? membership.move(id, address) : rpc.ask(leader, { type: "Moved", id, address }));
    this.#isReplicating = false;
  }
}
