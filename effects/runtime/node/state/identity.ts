// Creates a node's identity, or checks its settings against the stored one.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { createHash } from "node:crypto";
import type { NodeId } from "../../../../core/entry.ts";
import { type Random, randomName } from "../../../base/random/random.ts";
import type { Address, Found, Identity } from "../../storage/storage.ts";
import { loadMetadata } from "./metadata.ts";

/** The identity that a node's settings claim. */
export interface Claim {
  readonly id: NodeId;
  /** The initial members of the cluster. */
  readonly members: ReadonlyMap<NodeId, Address>;
  /** Whether the node joins later instead of being an initial member. */
  readonly join: boolean;
}

/** The cluster name: a hash of the initial members, as 16 hex digits. The unique id is in the cluster record. */
export function clusterOf(members: ReadonlyMap<NodeId, Address>): string {
  const list = [...members].sort(([a], [b]) => a - b).map(([id, address]) => `${id}=${address}`).join(",");
  return createHash("sha256").update(`raftfold cluster ${list}`).digest("hex").slice(0, 16);
}

/** Returns the stored identity, a new one for an empty data directory, or an error message on the left. */
export function identify(claim: Claim, found: Found, random: Random): Either<string, Identity> {
  const { id, join, members } = claim;
  if (members.size === 0) return E.left("Cannot start: `cluster` must list at least one initial member.");
  if (O.isSome(found.identity)) return checkStored(claim, found.identity.value);
  if (join && members.has(id)) {
    return E.left(`Cannot join as node ${id}: it is an initial member. Start it without join.`);
  }
  if (!join && !members.has(id)) {
    return E.left(
      `Cannot start node ${id}: it is not an initial member. Start it with join, and add it to the cluster.`,
    );
  }
  // Peers that have seen this directory ask for its id must recognize it as a member.
  const incarnation = loadMetadata(found).incarnation ?? randomName(random);
  return E.right({ cluster: clusterOf(members), id, incarnation, members });
}

/** After the first start, the settings must match the stored identity. */
function checkStored({ id, members }: Claim, stored: Identity): Either<string, Identity> {
  if (stored.id !== id) return E.left(`Cannot start node ${id}: the data directory belongs to node ${stored.id}.`);
  if (stored.cluster === clusterOf(members)) return E.right(stored);
  const list = [...stored.members].map(([id, address]) => `${id}=${address}`).join(",");
  return E.left(
    `Cannot start node ${id}: the data directory belongs to the cluster that began with ${list}. ` +
      "Pass these initial members as the cluster. Later membership and address changes are stored in the log. " +
      "To start a new cluster without this data, as in development, use another data directory or delete this one.",
  );
}
