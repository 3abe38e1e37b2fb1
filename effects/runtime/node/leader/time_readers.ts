/**
 * Decides when a leader may start writing timestamps, which the oldest release cannot decode.
 *
 * @module
 */
import { isConfChange } from "../../../../core/entry.ts";
import type { Leader } from "../../../../core/node.ts";
import type { Engine } from "../engine.ts";
import type { PeerAdmission } from "../peer_admission.ts";
import type { PeerNetwork } from "../peer_network.ts";

/**
 * Whether every member, and every connected node that may become one, can decode timestamps. A member that never
 * connected is ignored, so that a new cluster has log time from its first command.
 */
export function everybodyReadsTime({ node }: Engine, { transport }: PeerNetwork, admission: PeerAdmission): boolean {
  if (node.role !== "leader" || mayChangeMembers(node)) return false;
  const connected = [...transport?.counters() ?? []].filter(([, peer]) => peer.connected).map(([id]) => id);
  return [...node.configuration.members, ...connected].every((id) =>
    id === node.id || admission.readsTime(id) || !admission.hasMet(id)
  );
}

/** Whether the log contains an unapplied membership change. */
function mayChangeMembers({ applied, log, own: { pendingConfIndex } }: Leader): boolean {
  for (let index = applied + 1; index <= pendingConfIndex; index++) if (isConfChange(log.at(index))) return true;
  return false;
}
