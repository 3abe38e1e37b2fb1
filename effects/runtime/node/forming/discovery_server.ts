// The side of discovery in a running node. It answers probes, adds and replaces nodes while it leads, and keeps probing
// the discovery list for members that have moved and for a second cluster.
//
// Two of its actions cannot be undone, so each needs evidence that a name server cannot fake:
//
// - A member is removed only if an empty node is configured with that member's address (`planJoin`).
// - A node of a premature cluster (`isPremature`) stops only if each cluster reaches the other at its own addresses, or
//   if its list merely extends the other's, in which case it would have joined at its start. A node with a change in
//   its log never stops, so the majority that holds a committed change keeps running.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, isConfChange, type NodeId } from "../../../../core/entry.ts";
import type { Address, Incarnation } from "../../storage/storage.ts";
import type { ClusterGuard } from "../peers/admission.ts";
import { commandIn } from "../requests/change_history.ts";
import { type ClusterRecord, parseJson, supports } from "../state/cluster_record.ts";
import {
  encodeAnswer,
  isListedCluster,
  isStatic,
  PROBE_REQUEST,
  probeAll,
  type ProbeAnswer,
  type ProbeRequest,
  sharedNameOf,
  type Sighting,
  type Standing,
} from "./discovery_probe.ts";
import { leaderOf, type NodeContext } from "../state/engine.ts";
import type { Membership } from "./membership.ts";
import { clusterOf, type GaveWay, gaveWayIn } from "../state/metadata.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import { hasGrown } from "./rejoin.ts";

interface DiscoveryServerParts extends NodeContext {
  readonly cluster: ClusterGuard;
  readonly membership: Pick<Membership<unknown>, "addDiscovered" | "change">;
  readonly network: PeerNetwork;
}

/** Whether a command in the log changes the program's state. Undefined if that cannot be known yet. */
export type IsChange = (command: Bytes, isApplied: boolean) => boolean | undefined;

/** How often the addresses are probed while all is well, and otherwise. */
const CALM_INTERVAL_MS = 10_000;
const URGENT_INTERVAL_MS = 1_000;

/** How long another cluster is remembered after a probe, and after a refused handshake, which is retried less often. */
const PROBED_MS = 10_000;
const REFUSED_MS = 45_000;

/** Longer than the usual DNS caches keep a stale answer. */
const DNS_CACHE_MS = 60_000;

/** Another cluster that answers at this node's addresses. */
interface Rival {
  readonly address: Address;
  readonly since: number;
  until: number;
  /** Absent if it cannot be probed, as with one certificate per node. */
  standing?: Standing;
}

export class DiscoveryServer {
  isChange: IsChange = () => true;
  /** No applied entry up to this index is a change. */
  #unchangedUpTo = 0;
  /** The address at which this node found itself under a shared name, if the recorded one is outdated. */
  #foundAddress: Address | undefined;
  readonly #parts: DiscoveryServerParts;
  /** Joining nodes keep probing, so one step at a time suffices and a failed one needs no retry. */
  #isJoining = false;
  /** Why this leader has not added each waiting node. */
  readonly #objections = new Map<Incarnation, string>();
  /** Before the cluster record exists, removed ids are not replicated. */
  #highestId = 0;
  /** The empty nodes that each name led to when it was last probed. */
  readonly #emptyNodes = new Map<Address, readonly Incarnation[]>();
  /** By cluster id. */
  readonly #rivals = new Map<string, Rival>();
  readonly #probing = new Set<Address>();
  #surveyedAt = -Infinity;
  #isUrgent = false;
  /** Whether every listed node has been a member. Until then, an absent one may turn out to hold the original data. */
  #isComplete = false;

  constructor(parts: DiscoveryServerParts) {
    this.#parts = parts;
  }

  // ---- Answering ----

  /** Returns the encoded answer to a probe. */
  probed(payload: string): string {
    const { cluster, engine: { node }, identity, settings, system } = this.#parts;
    const { peers } = cluster.local.metadata;
    const request = parseJson(PROBE_REQUEST, payload);
    const known = [...peers].find(([, peer]) => peer.incarnation === request?.incarnation);
    if (request && !known) {
      this.#isUrgent = true;
      // An inquiry states no versions, and leads to no change of members.
      if (request.address !== null || request.appVersion !== undefined) cluster.noteJoiner(request);
      if (settings.acceptJoins && node.role === "leader" && !this.#isJoining) {
        this.#isJoining = true;
        void this.#join(request).finally(() => this.#isJoining = false);
      }
    }
    const founders = [...peers].filter(([id]) => identity.members.has(id));
    const leader = O.toUndefined(leaderOf(node));
    const claimedId = request?.claimedId;
    return encodeAnswer({
      ...{ incarnation: identity.incarnation, founders: identity.members, hasId: true, sawCluster: true },
      assignedId: known?.[0] ?? null,
      incarnations: new Map(founders.map(([id, { incarnation }]) => [id, incarnation])),
      leader: (leader === node.id ? this.address : system.addresses.get(leader ?? 0)) ?? null,
      address: this.address ?? null,
      names: [...settings.seeds, ...system.addresses.values()],
      hasFoundProber: this.#hasFound(request?.incarnation),
      isIdTaken: claimedId === undefined ? undefined : peers.has(claimedId) || system.cluster.removed.has(claimedId),
      minAppVersion: cluster.local.view.minAppVersion,
      objection: node.role === "leader" ? this.#objections.get(request?.incarnation ?? "") : undefined,
      standing: this.#standing(),
    });
  }

  get gaveWay(): GaveWay | undefined {
    return gaveWayIn(this.#parts.cluster.local.metadata);
  }

  /** This node's address. The recorded one can change while the log is replayed. */
  get address(): Address | undefined {
    const { identity, settings, system } = this.#parts;
    return this.#foundAddress ?? settings.address ?? system.addresses.get(identity.id);
  }

  get #sharedName(): Address | undefined {
    const { network, settings } = this.#parts;
    return sharedNameOf(settings.seeds, network.transport ?? {});
  }

  #hasFound(incarnation: Incarnation = ""): boolean {
    return this.#parts.settings.seeds.some((seed) => this.#emptyNodes.get(seed)?.includes(incarnation));
  }

  #standing(): Standing | undefined {
    const { cluster, engine: { node } } = this.#parts;
    const { foundedAt = 0, lineage: { epoch: restoredAt, id: clusterId } } = cluster.local.metadata;
    if (clusterId === null) return undefined;
    const hasCommands = this.#hasChanges();
    const isCurrent = O.isSome(leaderOf(node)) && node.applied > 0 && node.applied === node.log.last.index;
    const own = { clusterId, foundedAt, restoredAt, ...(hasCommands || isCurrent) && { hasCommands } };
    return { ...own, met: [...this.#rivals].flatMap(([id, { standing }]) => mayGiveWay(standing, own) ? id : []) };
  }

  /** Uncommitted commands count, and so does any snapshot, such as a restored backup. */
  #hasChanges(): boolean | undefined {
    const { applied, log } = this.#parts.engine.node;
    if (log.snapshot.index > 0) return true;
    for (let index = this.#unchangedUpTo + 1; index <= log.last.index; index++) {
      const entry = log.at(index);
      const command = isConfChange(entry) ? null : commandIn(entry.data);
      const isChange = command !== null && this.isChange(command, index <= applied);
      if (isChange !== false) return isChange;
      if (index <= applied) this.#unchangedUpTo = index;
    }
    return false;
  }

  /** The listed addresses that have never belonged to a member of this cluster. */
  #absentAddresses(): readonly Address[] {
    const { cluster, identity: { id, members }, settings: { seeds }, system } = this.#parts;
    const { peers } = cluster.local.metadata;
    const founders = [...members].filter(([one]) => one !== id && !peers.has(one) && !system.cluster.removed.has(one));
    const known = new Set([...members.values(), ...system.addresses.values()]);
    const others = this.#sharedName === undefined ? seeds.filter((seed) => !known.has(seed)) : [];
    return [...founders.map(([, address]) => address), ...others];
  }

  // ---- Adding and replacing ----

  async #join(request: ProbeRequest): Promise<void> {
    const { clock, cluster, engine, identity, logger, membership, network: { transport }, settings, system } =
      this.#parts;
    const { address, cluster: wanted = identity.cluster, incarnation } = request;
    if (address === null || transport === null || wanted !== identity.cluster) return;
    if (!supports(cluster.version, "logTime")) {
      return this.#object(
        request,
        "the cluster is being upgraded from its first release; remove the members that are down",
      );
    }
    // A stale answer can lead a node to the wrong cluster. It does not also lead that cluster back to the node.
    const shared = this.#sharedName;
    const isSeedMember = [...system.addresses.values()].includes(shared ?? "");
    if (shared !== undefined && !isSeedMember && isStatic(address) && !this.#hasFound(incarnation)) {
      return this.#object(request, `the leader does not find this node at ${shared} yet`);
    }
    const isLive = (id: NodeId): boolean =>
      id === identity.id || clock.now() - cluster.heardAt(id) < settings.electionMs;
    const silent = [...system.addresses].filter(([id]) => !isLive(id)).map(([, address]) => address);
    const sightings = await Promise.all([...new Set([address, ...silent])].map((name) => probeAll(transport, name)));
    const reachedAt = sightings.flat().filter(({ answer }) => answer?.incarnation === incarnation).map(({ name }) =>
      name
    );
    // An unapplied change may already have taken the next id.
    const { node } = engine;
    if (node.role !== "leader" || node.own.pendingConfIndex > node.applied) return;
    if ([...system.cluster.incarnations.values()].includes(incarnation)) return;
    const { addresses, incarnations, removed } = system.cluster;
    this.#highestId = Math.max(this.#highestId, ...identity.members.keys(), ...addresses.keys(), ...removed);

    const step = planJoin(system.cluster, { ...request, address, reachedAt }, settings.seeds, isLive);
    if (step.type === "Wait") return this.#object(request, step.reason);
    this.#objections.delete(incarnation);
    if (step.type === "Add") {
      const id = this.#highestId + 1;
      if (E.isLeft(await membership.addDiscovered(id, address, incarnation))) return;
      return logger.log("info", "Added a discovered node as a learner.", { id, address, incarnation });
    }
    const { id } = step;
    this.#parts.journal.recordOngoing({ type: "Empty", peer: id });
    if (E.isLeft(await membership.change({ remove: [id] }, {}))) return;
    logger.log("warn", "Removed a member that returned with an empty data directory.", {
      ...{ id, address, incarnation, formerIncarnation: incarnations.get(id) ?? null },
      evidence: "the member is silent, and an empty node that has its address answers there",
    });
  }

  #object({ address, incarnation }: ProbeRequest, reason: string): void {
    if (this.#objections.get(incarnation) === reason) return;
    if (this.#objections.size >= 100) this.#objections.clear();
    this.#objections.set(incarnation, reason);
    this.#parts.logger.log("warn", "An empty node cannot join yet.", { address, reason });
  }

  // ---- Watching the addresses ----

  /** Call on every tick. A healthy cluster with one IP address per node sends no probes. */
  tick(now: number): void {
    const { cluster: { strangers }, identity, journal, network, settings: { seeds }, system } = this.#parts;
    if (now - this.#surveyedAt < URGENT_INTERVAL_MS) return;
    this.#isComplete ||= this.#absentAddresses().length === 0;
    if (this.#isComplete && seeds.length + strangers.size + this.#rivals.size === 0) return;
    for (const [address, { at, clusterId }] of strangers) {
      if (now - at > REFUSED_MS) strangers.delete(address);
      else if (at >= this.#surveyedAt && clusterId !== null) this.#meet(clusterId, address, REFUSED_MS);
    }
    for (const [id, { address, until }] of this.#rivals) {
      const what = `a different cluster (${id}) answers at ${address}, and the two clusters share no writes`;
      if (now > until) this.#rivals.delete(id);
      else journal.raise({ type: "Alert", peer: identity.id, code: "OtherCluster", what });
    }
    const members = [...system.addresses];
    const missing = members.filter(([id]) => id !== identity.id && !network.isConnected(id)).map(([, at]) => at);
    const isUrgent = this.#isUrgent || missing.length + strangers.size + this.#rivals.size > 0;
    if (!isUrgent && now - this.#surveyedAt < CALM_INTERVAL_MS) return;
    [this.#surveyedAt, this.#isUrgent] = [now, false];
    // A node's own name is probed too: it may have taken the name from a stale answer, and founded a second cluster.
    const others = seeds.filter((seed) =>
      seed === this.#sharedName || !members.some(([id, at]) => at === seed && (id !== identity.id || isStatic(at)))
    );
    for (
      const name of new Set([...others, ...seeds.length > 0 || !this.#isComplete ? missing : [], ...strangers.keys()])
    ) {
      if (!this.#probing.has(name)) void this.#survey(name);
    }
  }

  async #survey(name: Address): Promise<void> {
    const { network: { transport }, settings, signal } = this.#parts;
    if (transport === null) return;
    this.#probing.add(name);
    const sightings = await probeAll(transport, name).catch(() => []);
    this.#probing.delete(name);
    if (signal.aborted) return;
    if (settings.seeds.includes(name)) {
      this.#emptyNodes.set(name, sightings.flatMap(({ answer }) => answer?.hasId === false ? answer.incarnation : []));
    }
    if (name === this.#sharedName) this.#findSelf(name, sightings);
    for (const sighting of sightings) if (sighting.answer !== undefined) this.#sighted(sighting, sighting.answer);
  }

  /** A member that goes by its IP address gets a new one when its container restarts. */
  #findSelf(shared: Address, sightings: readonly Sighting[]): void {
    const { identity: { id, incarnation }, network, settings } = this.#parts;
    const own = sightings.filter(({ answer }) => answer?.incarnation === incarnation).map(({ address }) => address);
    const current = this.address;
    const isOutdated = current === shared
      ? sightings.some(({ answer }) => answer !== undefined && answer.incarnation !== incarnation)
      : settings.address === undefined && (current === undefined || (isStatic(current) && !own.includes(current)));
    if (!isOutdated || own.length === 0) return;
    this.#foundAddress = own[0];
    network.announced(id, own[0]);
  }

  #sighted(sighting: Sighting, answer: ProbeAnswer): void {
    const { cluster, identity, journal, network, system } = this.#parts;
    const { peers } = cluster.local.metadata;
    const expected = [...system.addresses].find(([, address]) => address === sighting.name)?.[0];
    if (!answer.hasId) {
      // A node that has just been given its id is still empty too.
      const isOther = expected !== undefined && peers.get(expected)?.incarnation !== answer.incarnation;
      if (isOther && expected !== identity.id && !network.isConnected(expected)) {
        journal.recordOngoing({ type: "Empty", peer: expected });
      }
      return;
    }
    const isOriginal = hasGrown(answer.founders, identity.members) && !this.#isComplete;
    if (isOriginal && this.#hasChanges() === false) return this.#giveWay(sighting, true);
    const [own, theirs] = [this.#standing(), answer.standing];
    if (own && theirs && own.clusterId !== theirs.clusterId) return this.#sightedRival(sighting, answer, own, theirs);
    const member = [...peers].find(([, peer]) => peer.incarnation === answer.incarnation)?.[0];
    const isMoved = member !== undefined && member !== identity.id && !network.isConnected(member);
    if (isMoved && answer.address) network.announced(member, answer.address);
  }

  // ---- Two clusters ----

  #meet(clusterId: string, address: Address, forMs: number): Rival {
    const now = this.#parts.clock.now();
    const rival = this.#rivals.get(clusterId) ?? { address, since: now, until: now };
    rival.until = now + forMs;
    this.#rivals.set(clusterId, rival);
    return rival;
  }

  #sightedRival(sighting: Sighting, { founders }: ProbeAnswer, own: Standing, theirs: Standing): void {
    const { clock, identity, settings: { seeds }, system } = this.#parts;
    const listed = seeds.length > 0 ? seeds : [...identity.members.values()];
    if (clusterOf(founders) !== identity.cluster && !isListedCluster([sighting], listed)) return;
    const rival = this.#meet(theirs.clusterId, sighting.address, PROBED_MS);
    // One node with a write speaks for its cluster, and a node that does not know changes nothing.
    if (theirs.hasCommands !== undefined && !rival.standing?.hasCommands) rival.standing = theirs;
    if (!theirs.met.includes(own.clusterId) || rival.standing === undefined || this.#hasChanges() !== false) return;
    const isOpen = this.#sharedName !== undefined || system.addresses.size === 1;
    const members = !this.#isComplete ? "Incomplete" : isOpen ? "Unknown" : "Complete";
    if (!isPremature(own, members, rival.standing)) return;

    // Stale answers can cross two deployments, so names count only after the caches have expired. A sole founder does not
    // wait, because it has very likely started over, and its first write would make the split permanent.
    const isCertain = listed.every(isStatic) || identity.members.size === 1 ||
      (clock.now() - rival.since >= DNS_CACHE_MS && (this.#sharedName ?? sighting.name) === sighting.name);
    if (!isCertain) return;
    this.#giveWay(sighting, false);
  }

  #giveWay({ address }: Sighting, isGrowth: boolean): void {
    const { cluster: { local }, engine, identity } = this.#parts;
    const message = `Node ${identity.id} belongs to a second cluster, which holds no writes and gives way to the ` +
      `original cluster at ${address}. Unless the node now joins that cluster by itself, it can ` +
      "do so only with an empty data directory.";
    // The decision is durable, or a restarted node could accept a write before it meets the other cluster again.
    const gaveWay = { clusterId: local.metadata.lineage.id ?? "", message, isGrowth, hadTerms: engine.node.term > 0 };
    local.save({ ...local.metadata, gaveWay });
    engine.stop({ type: "Failed", message });
  }
}

// ---- Decisions ----

/** The leader's next step for a join request. */
type JoinStep =
  | { readonly type: "Add" }
  | { readonly type: "Remove"; readonly id: NodeId }
  | { readonly type: "Wait"; readonly reason: string };

/**
 * Plans the join of an empty node that the leader has reached at the addresses `reachedAt`. A member that has lost its
 * volume is removed first, because adding first would raise the quorum while that member cannot contribute to it.
 */
function planJoin(
  { addresses }: ClusterRecord,
  { address, isConfigured, reachedAt }: ProbeRequest & {
    readonly address: Address;
    readonly reachedAt: readonly Address[];
  },
  seeds: readonly Address[],
  isLive: (id: NodeId) => boolean,
): JoinStep {
  if (!reachedAt.includes(address)) {
    return { type: "Wait", reason: `the leader does not reach this node at ${address}` };
  }
  const members = [...addresses];
  const found = members.find(([, at]) => at === address) ??
    members.find(([id, at]) => reachedAt.includes(at) && !isLive(id));
  if (found === undefined) return { type: "Add" };
  const [id, recorded] = found;
  if (isLive(id)) return { type: "Wait", reason: `${address} is the address of node ${id}, which is running` };
  // A name can be stale. An IP address can be reused, unless the deployment is configured with fixed ones.
  const isProven = recorded === address &&
    (isStatic(address) ? seeds.includes(address) || seeds.every(isStatic) : isConfigured);
  return isProven ? { type: "Remove", id } : {
    type: "Wait",
    reason:
      `${recorded} is the address of node ${id} and now leads to this empty node, but node ${id} may have moved ` +
      `with its data. If its data is lost, run \`RAFT MEMBER REMOVE ${id}\`` +
      (isStatic(recorded) ? "" : `, or start this node with --advertise ${recorded}`),
  };
}

/** What the cluster `b` can see of whether `a` must give way to it. Older releases need no more than that. */
function mayGiveWay(a: Omit<Standing, "met"> | undefined, b: Omit<Standing, "met">): boolean {
  return a?.hasCommands === false && b.hasCommands !== undefined && (b.hasCommands || a.foundedAt > b.foundedAt);
}

/**
 * Whether a cluster without changes was founded although `other` existed. One that has run with all its listed members
 * is established. A shared name and a sole founder do not show who is listed, so there the dates alone decide, and a
 * copy that was made later, as in a restore drill, is not older.
 */
function isPremature(own: Standing, members: "Complete" | "Incomplete" | "Unknown", other: Standing): boolean {
  // A restored cluster has no founding date.
  const { foundedAt, restoredAt = foundedAt === 0 ? Infinity : 0 } = other;
  return members !== "Complete" && foundedAt < own.foundedAt &&
    (members === "Incomplete" || restoredAt < own.foundedAt);
}
