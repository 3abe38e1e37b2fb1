// The probes of discovery, and what an answer proves.
//
// DNS proves nothing: an answer may be late or stale, and its IP address may have passed to another node or cluster.
// Nodes are therefore recognized by their incarnation, and clusters by the addresses that they themselves claim.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Address, Incarnation } from "../../storage/storage.ts";
import { isHostName } from "../../transport/address.ts";
import type { OpenTransport } from "../../transport/transport.ts";
import { byNode, NATURAL, parseJson } from "../state/cluster_record.ts";

/** A probe from a node without an id. If it has an address, it is also a request to join. */
export interface ProbeRequest {
  readonly incarnation: Incarnation;
  readonly address: Address | null;
  /** Whether `address` comes from the node's own configuration, and not merely from a lookup. */
  readonly isConfigured?: boolean;
  /** The name of the cluster to join, in case the probed address has come to lead elsewhere. */
  readonly cluster?: string;
  /** The id that the node is configured with, to ask whether it may still use it. */
  readonly claimedId?: NodeId;
  /** The `appVersion` that the node will start with, in a request to join. */
  readonly appVersion?: number;
  /** The highest cluster version that the node supports, in a request to join. Releases up to 0.4.0 omit it. */
  readonly version?: number;
}

/** The answer to a probe. Older releases omit the optional fields. */
export interface ProbeAnswer {
  /** The incarnation of the answering node. A node recognizes its own address by it. */
  readonly incarnation: Incarnation;
  /** The initial members of the cluster that the answering node belongs to or proposes to bootstrap. */
  readonly founders: ReadonlyMap<NodeId, Address>;
  /** The founders' incarnations. A founder inherits them with its id, so that any founder can assign the other ids. */
  readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
  /** Whether the answering node already has an id. */
  readonly hasId: boolean;
  /** Whether the answering node has ever met its cluster. If so, it never takes part in a bootstrap. */
  readonly sawCluster: boolean;
  /** The id under which the answering node knows the prober's incarnation. */
  readonly assignedId: NodeId | null;
  /** The leader's address, which need not be listed. */
  readonly leader: Address | null;
  /** The address that the answering node goes by, if it knows it. */
  readonly address?: Address | null;
  /** The node's discovery list, and its members' addresses. */
  readonly names?: readonly Address[];
  /** Whether the answering node has found the prober through its own discovery list. */
  readonly hasFoundProber?: boolean;
  /** Whether another data directory has used the prober's `claimedId`. */
  readonly isIdTaken?: boolean;
  /** The lowest `appVersion` that the cluster admits. */
  readonly minAppVersion?: number;
  /** Why the leader does not add the prober. */
  readonly objection?: string;
  /** Present once the node knows its cluster's id. */
  readonly standing?: Standing;
}

/** What decides between two clusters that have met. */
export interface Standing {
  readonly clusterId: string;
  readonly foundedAt: number;
  /** When the cluster was last restored or recovered, or 0. Older releases do not send it. */
  readonly restoredAt?: number;
  /** Whether a program may have changed the cluster's state. Absent while the node is too far behind to know. */
  readonly hasCommands?: boolean;
  /** The ids of the clusters that the node has recently reached at its own addresses, and that must give way to it. */
  readonly met: readonly string[];
}

const NULLABLE_STRING = t.union([t.string, t.null]);
const STRINGS = t.readonlyArray(t.string);
const INCARNATION = t.refinement(t.string, (value) => /^[0-9a-f]{16}$/.test(value));

/** The JSON form of a probe. */
export const PROBE_REQUEST: t.Type<ProbeRequest, unknown> = t.intersection([
  t.type({ incarnation: INCARNATION, address: NULLABLE_STRING }),
  t.partial({ isConfigured: t.boolean, cluster: t.string, claimedId: NATURAL, appVersion: NATURAL, version: NATURAL }),
]);

const PROBE_ANSWER: t.Type<ProbeAnswer, unknown> = t.intersection([
  t.type({
    incarnation: INCARNATION,
    founders: byNode(t.string),
    incarnations: byNode(t.string),
    hasId: t.boolean,
    sawCluster: t.boolean,
    assignedId: t.union([NATURAL, t.null]),
    leader: NULLABLE_STRING,
  }),
  t.partial({
    address: NULLABLE_STRING,
    names: STRINGS,
    hasFoundProber: t.boolean,
    isIdTaken: t.boolean,
    minAppVersion: NATURAL,
    objection: t.string,
    standing: t.intersection([
      t.type({ clusterId: t.string, foundedAt: t.number, met: STRINGS }),
      t.partial({ hasCommands: t.boolean, restoredAt: t.number }),
    ]),
  }),
]);

/** An answer must fit into a handshake frame, which has 4,096 bytes by default. */
const MAX_ANSWER_LENGTH = 3_900;

/** Older releases reject a `standing` without these fields. */
const LEGACY_STANDING = { epoch: 0, hasLeader: true, displacedBy: [] };

/** Encodes an answer, without the last `names` if it would be too long. */
export function encodeAnswer(answer: ProbeAnswer): string {
  const founders = [...answer.founders.values()];
  const names = [...new Set(answer.names)].filter((name, i) => i === 0 || !founders.includes(name));
  const standing = answer.standing && { ...LEGACY_STANDING, ...answer.standing };
  for (;; names.pop()) {
    const json = JSON.stringify(PROBE_ANSWER.encode({ ...answer, names, standing }));
    if (json.length <= MAX_ANSWER_LENGTH || names.length === 0) return json;
  }
}

/** The result of probing one of the addresses that a name resolves to. */
export interface Sighting {
  /** The address as it was listed. */
  readonly name: Address;
  /** The address that was dialed. */
  readonly address: Address;
  readonly answer?: ProbeAnswer;
  /** Why there is no answer. */
  readonly error?: string;
}

/** Probes every address that `name` resolves to. */
export async function probeAll(
  transport: Pick<OpenTransport, "probe" | "resolve">,
  name: Address,
  request?: ProbeRequest,
): Promise<readonly Sighting[]> {
  const resolved = await transport.resolve?.(name) ?? E.right([name]);
  if (E.isLeft(resolved)) return [{ name, address: name, error: resolved.left }];
  return await Promise.all(
    resolved.right.toSorted().map(async (address): Promise<Sighting> => {
      const result = await transport.probe?.(address, request ? JSON.stringify(request) : "") ?? E.left("unsupported");
      const answer = E.isRight(result) ? parseJson(PROBE_ANSWER, result.right) : undefined;
      return answer
        ? { name, address, answer }
        : { name, address, error: E.isLeft(result) ? result.left : "malformed answer" };
    }),
  );
}

/** Whether an address means the same whatever the name servers say. */
export function isStatic(address: Address): boolean {
  return !isHostName(address) || address.startsWith("localhost:");
}

/** The one DNS name that `peers` consists of, if so. It may stand for any number of nodes. */
export function sharedNameOf(
  peers: readonly Address[],
  transport: Pick<OpenTransport, "resolve">,
): Address | undefined {
  return peers.length === 1 && !isStatic(peers[0]) && transport.resolve !== undefined ? peers[0] : undefined;
}

/**
 * Whether the cluster that answered in `sightings` is the one that `peers` means: it claims most of the listed
 * addresses or the configured address `own`, or all its founders are listed.
 */
export function isListedCluster(sightings: readonly Sighting[], peers: readonly Address[], own?: Address): boolean {
  const founders = sightings.flatMap(({ answer }) => [...answer?.founders.values() ?? []]);
  const claimed = new Set([
    ...founders,
    ...sightings.flatMap(({ answer, name }) => [...answer?.names ?? [], answer?.leader, isStatic(name) ? name : null]),
  ]);
  return 2 * peers.filter((peer) => claimed.has(peer)).length > peers.length ||
    founders.every((founder) => peers.includes(founder)) ||
    (own !== undefined && !isStatic(own) && claimed.has(own));
}
