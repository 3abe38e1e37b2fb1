// Holds a running node's metadata, keeps it durable, and derives the node's profile from it.
import type { NodeId } from "../../../../core/entry.ts";
import { type LocalView, rolledBack } from "../../../../core/forming/admission.ts";
import type { Profile } from "../../../../core/forming/handshake.ts";
import { isFormerMember } from "../state/cluster_record.ts";
import { isRelatedName } from "../state/legacy_records.ts";
import { MIN_PEER_VERSION, SUPPORTED_VERSION } from "../state/cluster_versions.ts";
import type { NodeContext } from "../state/engine.ts";
import { stopReason } from "../contract/failures.ts";
import { encodeMetadata, type NodeMetadata, saveMetadata, withPeer, withRecord } from "../state/metadata.ts";
import { describeRefusal } from "./refusals.ts";
import type { Persistence } from "../state/persistence.ts";
import type { Status } from "../contract/raft_node.ts";

/** The state of the data directory when the node started. */
export interface Start {
  readonly metadata: NodeMetadata;
  /** The index of the last log entry. */
  readonly last: number;
}

export interface LocalStateParts extends NodeContext {
  readonly start: Start;
  readonly applier: { readonly index: number };
  readonly persistence: Persistence;
}

/** This node's side of every admission decision. */
export class LocalState {
  /** The applied index of the peer that reported this node's removal, or 0. A removed node receives no more entries. */
  removedAt = 0;
  /** The peers that have reported this node's removal. They may have been removed with it. */
  readonly removalReporters = new Set<NodeId>();
  readonly #parts: LocalStateParts;
  #metadata: NodeMetadata;
  /** Versions that this node has used as leader, in entries that may not be applied yet. */
  #proposed = { version: 0, appVersion: 0 };

  constructor(parts: LocalStateParts) {
    this.#parts = parts;
    this.#metadata = { ...parts.start.metadata, stoppedAt: null };
  }

  get metadata(): NodeMetadata {
    return this.#metadata;
  }

  get isRemoved(): boolean {
    const { applier, identity, system } = this.#parts;
    return isFormerMember(system.cluster, identity.id) || applier.index < this.removedAt;
  }

  /** The cluster name used in handshakes. */
  get name(): string {
    return this.#metadata.name ?? this.#parts.identity.cluster;
  }

  /** The highest cluster version that this node has applied. */
  get version(): number {
    return this.#metadata.version;
  }

  /** The cluster version that this node has applied, or has proposed as leader. Its later entries may rely on it. */
  get loggedVersion(): number {
    return Math.max(this.version, this.#proposed.version);
  }

  /** Whether this node has never had a log entry or a snapshot. */
  get isEmpty(): boolean {
    const { engine, start } = this.#parts;
    return start.last === 0 && engine.node.log.lastIndex === 0;
  }

  /** Whether the cluster record lists this node's data directory. */
  get isRecorded(): boolean {
    const { identity, system } = this.#parts;
    return system.cluster.incarnations.get(identity.id) === identity.incarnation;
  }

  get view(): LocalView {
    const { applier, engine: { node } } = this.#parts;
    return {
      id: node.id,
      name: this.name,
      metadata: this.#metadata,
      members: node.configuration.members,
      applied: applier.index,
      isEmpty: this.isEmpty,
      minVersion: Math.max(this.loggedVersion, MIN_PEER_VERSION),
      minAppVersion: Math.max(this.#metadata.appVersion, this.#proposed.appVersion),
    };
  }

  /** The cluster's part of the node status. */
  status(): Pick<Status, "cluster" | "clusterId" | "clusterVersion" | "appVersion" | "epoch" | "removed"> {
    const { appVersion, lineage: { epoch, id, origin } } = this.#metadata;
    const { identity, system } = this.#parts;
    const removed = [...new Set([...system.cluster.removed, ...this.isRemoved ? [identity.id] : []])];
    return {
      cluster: origin === "" ? this.name : `${this.name.slice(0, 8)}${origin.slice(0, 8)}`,
      ...id === null ? {} : { clusterId: id },
      clusterVersion: this.version,
      appVersion,
      epoch,
      removed,
    };
  }

  /** The profile to send to node `to`. */
  profile(to: NodeId, refusedToken: string | null = null): Profile {
    const { settings: { appVersion }, system: { cluster } } = this.#parts;
    const { applied, isEmpty } = this.view;
    const { identifiedAt, lineage, rolledBack, starts, startTokens } = this.#metadata;
    return {
      appVersion,
      applied,
      identifiedAt,
      isEmpty,
      lineage,
      refusedToken,
      rolledBack,
      starts,
      startTokens,
      version: SUPPORTED_VERSION,
      foundedAt: this.#metadata.foundedAt ?? 0,
      term: this.#parts.engine.node.term,
      cluster: this.name,
      isRecorded: this.isRecorded,
      recipientRemoved: isFormerMember(cluster, to),
    };
  }

  /** Raises the versions required of peers. Call before appending an entry that depends on them. */
  require(version: number, appVersion = 0): void {
    const before = this.#proposed;
    this.#proposed = {
      version: Math.max(before.version, version),
      appVersion: Math.max(before.appVersion, appVersion),
    };
  }

  /** Merges the applied cluster record into the metadata. */
  applyRecord(): void {
    this.save(withRecord(this.#metadata, this.#parts.system.cluster, this.#parts.applier.index));
  }

  /** Lets an empty node join a cluster that an older version renamed during a recovery. */
  adoptName(name: string): void {
    if (name !== this.name && isRelatedName(name, this.name) && this.isEmpty) {
      this.save({ ...this.#metadata, name });
    }
  }

  /** Notes how much of the log a member holds durably. This changes constantly, so it is written with the next save. */
  noteDurable(id: NodeId, index: number): void {
    const known = this.#metadata.peers.get(id);
    if (known === undefined || index <= known.durableIndex) return;
    this.#metadata = withPeer(this.#metadata, id, { ...known, durableIndex: index });
  }

  /**
   * Writes and syncs `metadata` if it has changed. A storage failure stops the node instead of throwing, because the
   * transport calls this too, even while a failed node is shutting down.
   */
  save(metadata: NodeMetadata, durable: () => void = () => {}): void {
    const { engine, identity, logger, persistence, storage } = this.#parts;
    const before = this.#metadata;
    if (encodeMetadata(metadata) === encodeMetadata(before)) return;
    this.#metadata = metadata;
    if (metadata.rolledBack && !before.rolledBack) {
      logger.log("error", describeRefusal(rolledBack(identity.id), identity.id));
    }
    if (metadata.sawCluster && !before.sawCluster) {
      logger.log("info", "Found an existing cluster. This empty node waits to join it and will not bootstrap another.");
    }
    try {
      saveMetadata(storage, metadata);
      persistence.wantSync(durable);
    } catch (error) {
      engine.stop(stopReason(error, "Failed"));
    }
  }
}
