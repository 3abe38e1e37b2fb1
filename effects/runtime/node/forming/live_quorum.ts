// Whether the voters after a membership change would have a quorum that is alive. Without one, the change would stop the cluster.
//
// A voter is *stranded* if it must load a snapshot for which it may have no room. It does not count until it has loaded it.
import type { NodeId } from "../../../../core/entry.ts";
import { keepsLiveQuorum } from "../../../../core/forming/voters.ts";
import { PROBE_INTERVAL_MS } from "../../../../core/leadership/links.ts";
import type { MemberChanges } from "../contract/raft_node.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { SnapshotOffers } from "../replica/snapshot_offers.ts";
import type { NodeContext } from "../state/engine.ts";
import { configurationAfter } from "./member_changes.ts";

export interface LiveQuorumParts extends NodeContext {
  readonly cluster: PeerAdmission;
  readonly offers: Pick<SnapshotOffers, "isStranded">;
  readonly probes: PeerProbes;
}

/** A member that was silent for longer is not running. Followers hear each other only through their probes. */
const MAX_SILENCE_MS = 3 * PROBE_INTERVAL_MS;

/** The check for one attempt at a change. Only messages after its creation count, because a member may just have failed. */
export class LiveQuorum {
  /** Whether `poll` has found that stranded voters keep the quorum from existing, and has found no quorum since. */
  awaitsSnapshots = false;
  readonly #parts: LiveQuorumParts;
  readonly #changes: MemberChanges;
  readonly #since: number;

  constructor(parts: LiveQuorumParts, changes: MemberChanges) {
    this.#parts = parts;
    this.#changes = changes;
    this.#since = parts.clock.now();
  }

  exists(): boolean {
    const { cluster, engine: { node: { configuration, id: self } }, offers } = this.#parts;
    const changes = this.#changes;
    const isLive = (id: NodeId): boolean =>
      id === self || (cluster.heardAt(id) > this.#since && !offers.isStranded(id));
    return changes.force === true ||
      keepsLiveQuorum(configuration.voters, configurationAfter(configuration, changes).voters, isLive);
  }

  /** Like `exists`, but also asks the stranded voters that are needed whether they have loaded their snapshot. */
  poll(): boolean {
    if (this.exists()) {
      this.awaitsSnapshots = false;
      return true;
    }
    for (const id of awaitedVoters(this.#parts, this.#changes)) {
      this.#parts.probes.refresh(id);
      this.awaitsSnapshots = true;
    }
    return false;
  }
}

/** The stranded voters without which the change has no quorum. None if waiting for them cannot help. */
export function awaitedVoters(parts: LiveQuorumParts, changes: MemberChanges): readonly NodeId[] {
  const { clock, cluster, engine: { node: { configuration, id: self } }, offers } = parts;
  if (changes.force === true) return [];
  const { voters } = configurationAfter(configuration, changes);
  const running = voters.filter((id) => id === self || clock.now() - cluster.heardAt(id) < MAX_SILENCE_MS);
  const stranded = running.filter((id) => offers.isStranded(id));
  const hasQuorumWithout = (absent: readonly NodeId[]): boolean =>
    keepsLiveQuorum(configuration.voters, voters, (id) => running.includes(id) && !absent.includes(id));
  return hasQuorumWithout([]) && !hasQuorumWithout(stranded) ? stranded : [];
}
