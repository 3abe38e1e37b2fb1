// The settings of a RaftKV node.
import type { NodeId } from "../../../core/entry.ts";
import type { Address } from "../../runtime/storage/storage.ts";

/** The available key-value stores. */
export const STORES = ["sqlite", "memory"] as const;

/** The name of a key-value store. */
export type StoreKind = typeof STORES[number];

/** A node's id and the initial members of its cluster. */
export interface FixedPlacement {
  readonly id: NodeId;
  readonly cluster: ReadonlyMap<NodeId, Address>;
}

/** Validated `serve` options. See docs/reference/serve-options.md. */
export interface RaftKvSettings {
  /** The node's id and cluster, or the peers from which to discover them. */
  readonly placement: FixedPlacement | {
    readonly peers: readonly Address[];
    readonly expect?: number;
    readonly ephemeralMember?: boolean;
  };
  readonly data: string;
  /** The listen address for peers. */
  readonly listen: Address;
  /** The address that peers dial, if it differs from `listen`. */
  readonly advertise: Address | undefined;
  /** The other members' current addresses, for when all of them have moved. */
  readonly peers: ReadonlyMap<NodeId, Address> | undefined;
  /** The listen address for Redis clients. */
  readonly resp: Address | undefined;
  /** The listen address for HTTP clients. */
  readonly http: Address | undefined;
  readonly advertiseResp?: Address;
  readonly advertiseHttp?: Address;
  /** Whether the node waits to be added instead of being an initial member. */
  readonly join: boolean;
  /** Certificate file paths for mutual TLS between peers. */
  readonly tls: { readonly ca: string; readonly cert: string; readonly key: string } | undefined;
  /** The path of the file that holds the client token. */
  readonly tokenFile: string | undefined;
  /** The client token, used if there is no token file. */
  readonly token?: string;
  /** The paths of the files that hold the read-only token and the admin token. */
  readonly readTokenFile?: string;
  readonly adminTokenFile?: string;
  /** Certificate file paths for TLS on the client ports. `ca` verifies the other members' HTTP ports. */
  readonly clientTls?: { readonly ca: string; readonly cert: string; readonly key: string };
  /** Further Host names that the HTTP server accepts. */
  readonly allowHost?: readonly string[];
  /** The origins allowed by CORS. */
  readonly cors?: readonly string[];
  /** Whether other machines may connect without TLS or a token. */
  readonly insecure: boolean;
  readonly electionMs: number;
  readonly heartbeatMs: number;
  readonly leaderPriority?: number;
  readonly timeoutMs: number;
  readonly maxWaiting?: number;
  readonly leaseReads: boolean;
  readonly fastFailover?: boolean;
  readonly store: StoreKind;
  /** The number of applied entries that triggers log compaction. */
  readonly compactEntries: number | undefined;
  /** The size of applied entries that triggers log compaction. */
  readonly compactBytes: number | undefined;
  /** The memory budget, or `Infinity`. */
  readonly memoryBytes: number;
  /** The number of entries retained after compaction. */
  readonly keepEntries: number | undefined;
}
