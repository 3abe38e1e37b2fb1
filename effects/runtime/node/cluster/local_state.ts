/**
 * Holds a running node's metadata, keeps it durable, and derives the node's profile from it.
 *
 * @module
 */
import type { NodeId } from "../../../../core/entry.ts";
import type { Logger } from "../../logging/logger.ts";
import type { Identity, OpenStorage } from "../../storage/storage.ts";
import type { Engine } from "../engine.ts";
import type { SystemState } from "../machine/system_state.ts";
import type { Status } from "../raft_node.ts";
import { stopReason } from "../stop_reason.ts";
import { type LocalView, rollbackMessage } from "./admission.ts";
import { isRelatedName } from "./legacy.ts";
import { encodeMetadata, type NodeMetadata, saveMetadata, withPeer, withRecord } from "./metadata.ts";
import type { Profile } from "./profile.ts";
import { LOG_TIME_VERSION, SUPPORTED_VERSION } from "./version.ts";

/** The state of the data directory when the node started. */
export interface Start {
  readonly metadata: NodeMetadata;
  /** The index of the last log entry. */
  readonly last: number;
}

/** Dependencies of {@linkcode LocalState}. */
export interface LocalStateParts {
  readonly engine: Engine;
  readonly identity: Identity;
  readonly start: Start;
  readonly storage: OpenStorage;
  readonly system: SystemState;
  readonly settings: { readonly appVersion: number; readonly logger: Logger };
  /** The index of the last applied entry. */
  readonly applied: () => number;
  /** Requests a sync, and calls `durable` when it has finished. */
  readonly wantSync: (durable: () => void) => void;
}

/** This node's side of every admission decision. */
export class LocalState {
  readonly #parts: LocalStateParts;
  #metadata: NodeMetadata;
  /** Versions that this node has used as leader, in entries that may not be applied yet. */
  #proposed = { version: 0, appVersion: 0 };

  constructor(parts: LocalStateParts) {
    this.#parts = parts;
    this.#metadata = parts.start.metadata;
  }

  get metadata(): NodeMetadata {
    return this.#metadata;
  }

  /** The cluster name used in handshakes. */
  get name(): string {
    return this.#metadata.name ?? this.#parts.identity.cluster;
  }

  /** The cluster version. A log that predates the record shows its version only by having timestamps. */
  get version(): number {
    return Math.max(this.#metadata.version, this.#parts.system.time.now > 0 ? LOG_TIME_VERSION : 0);
  }

  get view(): LocalView {
    const { applied, engine: { node }, start } = this.#parts;
    return {
      id: node.id,
      metadata: this.#metadata,
      members: node.configuration.members,
      applied: applied(),
      isEmpty: start.last === 0 && node.log.last.index === 0,
      minVersion: Math.max(this.version, this.#proposed.version),
      minAppVersion: Math.max(this.#metadata.appVersion, this.#proposed.appVersion),
    };
  }

  /** The cluster's part of the node status. */
  status(): Pick<Status, "cluster" | "clusterId" | "clusterVersion" | "appVersion" | "epoch" | "removed"> {
    const { appVersion, lineage: { epoch, id, origin } } = this.#metadata;
    const removed = [...this.#parts.system.cluster.removed];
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
    const { identity, settings: { appVersion }, system: { cluster } } = this.#parts;
    const { applied, isEmpty, metadata: { identifiedAt, lineage, rolledBack, starts, startTokens } } = this.view;
    return {
      ...{ appVersion, applied, identifiedAt, isEmpty, lineage, refusedToken, rolledBack, starts, startTokens },
      version: SUPPORTED_VERSION,
      isRecorded: cluster.incarnations.get(identity.id) === identity.incarnation,
      recipientRemoved: cluster.removed.has(to),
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
    this.save(withRecord(this.#metadata, this.#parts.system.cluster, this.#parts.applied()));
  }

  /** Lets an empty node join a cluster that an older version renamed during a recovery. */
  adoptName(name: string): void {
    if (name !== this.name && isRelatedName(name, this.name) && this.view.isEmpty) {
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
    const { engine, identity, settings: { logger }, storage, wantSync } = this.#parts;
    const before = this.#metadata;
    if (encodeMetadata(metadata) === encodeMetadata(before)) return;
    this.#metadata = metadata;
    if (metadata.rolledBack && !before.rolledBack) logger.log("error", rollbackMessage(identity.id));
    if (metadata.sawCluster && !before.sawCluster) {
      logger.log("info", "Found an existing cluster. This empty node waits to join it and will not bootstrap another.");
    }
    try {
      saveMetadata(storage, metadata);
      wantSync(durable);
    } catch (error) {
      engine.stop(stopReason(error, "Failed"));
    }
  }
}
