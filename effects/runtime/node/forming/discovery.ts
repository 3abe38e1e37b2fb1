// Finds a process its place in a cluster before its node starts: its id, and the cluster's founders. The decisions are
// made by the state machine in `core/forming`. This file tells it what the storage and the probes show, and carries out
// its actions (`search.ts`). `node_forming.ts` does the same in the running node.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { waitsOf } from "../../../../core/blocking.ts";
import type { NodeId } from "../../../../core/entry.ts";
import { isStatic } from "../../../../core/forming/addresses.ts";
import { type Config, idle } from "../../../../core/forming/state.ts";
import { stepForming } from "../../../../core/forming/step.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import {
  CLOCK,
  FUNCTION,
  LOGGER,
  NON_NEGATIVE_INTEGER,
  POSITIVE_INTEGER,
  RANDOM,
  required,
  SIGNAL,
  STRING,
  STRINGS,
} from "../../../base/options/types.ts";
import type { Random } from "../../../base/random/random.ts";
import type { Address, Identity, OpenStorage, Storage } from "../../storage/storage.ts";
import type { Transport } from "../../transport/transport.ts";
import { decodeNodeOptions, STORAGE, TRANSPORT } from "../contract/option_table.ts";
import { SUPPORTED_VERSION } from "../state/cluster_versions.ts";
import { StartFailure } from "../contract/failures.ts";
import { Search, type SearchOptions, type StartNode } from "./search.ts";
import { placeOf } from "./start_over.ts";
import type { OptionTable } from "../../../base/options/decode.ts";

/** Options for {@linkcode discoverCluster}. */
export interface DiscoveryOptions {
  /**
   * Peer addresses (`host:port`), the same on every node: one per node, or a single DNS name that resolves to all of
   * them. Names need not resolve yet.
   */
  readonly peers: readonly Address[];
  /**
   * The initial cluster size. Of a list, the first `expect` peers bootstrap the cluster; the default is all. A single
   * DNS name must resolve to at least `expect` nodes, which should be most of those that start together; the default
   * is 3.
   */
  readonly expect?: number;
  /**
   * The address at which peers reach this node. Required if `peers` does not lead to the node, and for replacing a
   * member that has a DNS name without the operator's help.
   */
  readonly address?: Address;
  /** The `appVersion` that the node will start with. If the cluster requires a higher one, the node does not join. */
  readonly appVersion?: number;
  /** This node's storage. The assigned id is written to it. */
  readonly storage: Storage;
  /** This node's transport. With TLS, every node needs the shared peer certificate. */
  readonly transport: Transport;
  /** Stops waiting. The promise then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Receives progress reports. By default, only a wait of more than 30 seconds is reported, on stderr. */
  readonly logger?: Logger;
  /** Called with the reason for waiting after each round of probes, about four times a second. */
  readonly onWait?: (reason: string) => void;
  /** The source of time. Defaults to the system clock. */
  readonly clock?: Clock;
  /** The source of randomness. Defaults to the system's. */
  readonly random?: Random;
}

/** The settings that {@linkcode discoverCluster} provides for `startNode`. */
export interface DiscoveredSettings {
  /** This node's id. */
  readonly id: NodeId;
  /** The initial members of the cluster. */
  readonly cluster: ReadonlyMap<NodeId, Address>;
  /** The address at which peers reach this node, if known. */
  readonly address?: Address;
  /** Makes this node add discovered nodes while it leads. */
  readonly acceptJoins: true;
  /** The `peers` that were passed in, which the running node keeps watching. */
  readonly seeds?: readonly Address[];
  /** The storage that was passed in. */
  readonly storage: Storage;
  /** The transport that was passed in. */
  readonly transport: Transport;
}

/**
 * Waits until this node has an id in the cluster formed by `peers`. The first nodes bootstrap the cluster exactly once,
 * later ones join as learners and are promoted, and a node with an empty data directory replaces the member that had
 * its `address`. A node that already has an id returns immediately. Rejects with a `StartFailure` on invalid options
 * or an outdated `appVersion`.
 *
 * @example The same code on every node
 * ```ts ignore
 * import { discoverCluster, fileStorage, startNode, tcpTransport } from "@raftfold/raftfold";
 * import { kvStateMachine, memoryStore } from "@raftfold/raftfold/kv";
 *
 * const stateMachine = kvStateMachine(memoryStore()); // or your own
 * const tls = { ca: "ca.pem", cert: "node.pem", key: "node.key" };
 * const discovered = await discoverCluster({
 *   peers: ["app:7001"], // a headless Service
 *   address: `${Deno.hostname()}.app:7001`,
 *   storage: fileStorage("data"),
 *   transport: tcpTransport({ listen: "0.0.0.0:7001", tls }),
 * });
 * const node = await startNode({ ...discovered, stateMachine });
 * ```
 *
 * @category Running a node
 */
export async function discoverCluster(given: DiscoveryOptions): Promise<DiscoveredSettings> {
  const options = decodeNodeOptions(given, DISCOVERY_OPTIONS);
  // A program's `onWait` may be variadic, as `console.log` is, so it gets only the reason.
  return await discover({ ...options, onWait: (reason) => options.onWait?.(reason) }, {});
}

const DISCOVERY_OPTIONS: OptionTable<DiscoveryOptions> = {
  peers: required(STRINGS),
  expect: POSITIVE_INTEGER,
  address: STRING,
  appVersion: NON_NEGATIVE_INTEGER,
  storage: required(STORAGE),
  transport: required(TRANSPORT),
  signal: SIGNAL,
  logger: LOGGER,
  onWait: FUNCTION,
  clock: CLOCK,
  random: RANDOM,
};

/** `discoverCluster` for an entry point of this package. */
export async function discover(options: DiscoveryOptions, entry: Partial<Config>): Promise<DiscoveredSettings> {
  const invalid = invalidOption(options);
  if (invalid !== null) throw new StartFailure({ type: "Settings", message: `Cannot start discovery: ${invalid}` });
  const { expect, peers: seeds, transport } = options;
  const placed = await findPlace(options, { ...entry, seeds, expect: O.fromNullable(expect) }, false);
  return { ...placed, acceptJoins: true, seeds, transport };
}

/** The configuration of a plain `startNode`, with the fields in which an entry point differs from it. */
export function formingConfig(
  entry: Partial<Config>,
  { address, appVersion }: Pick<PlaceOptions, "address" | "appVersion">,
): Config {
  return {
    claim: O.none,
    seeds: [],
    expect: O.none,
    startsOver: "Never",
    mayWait: true,
    electionMs: 0,
    waits: waitsOf(0),
    isAddedByOperator: false,
    isProgram: false,
    isEphemeral: false,
    acceptsJoins: false,
    address: O.fromNullable(address),
    versions: { appVersion, version: SUPPORTED_VERSION },
    ...entry,
  };
}

interface PlaceOptions extends SearchOptions, Pick<DiscoveryOptions, "address" | "appVersion" | "storage"> {}

/** Resolves with the place at which the node must start. `isRepeated` is set after a `StartOver`. */
export async function findPlace(
  options: PlaceOptions,
  entry: Partial<Config>,
  isRepeated: boolean,
): Promise<Pick<DiscoveredSettings, "address" | "cluster" | "id" | "storage">> {
  const { storage } = options;
  const config = formingConfig(entry, options);
  const startWith = (identity: O.Option<Identity>): StartNode | undefined => {
    const place = O.map(placeOf)(identity);
    const [, actions] = stepForming(idle(config), { type: "Started", place, isRepeated });
    return actions.find((action) => action.type === "StartNode");
  };
  const settingsOf = ({ address, place }: StartNode, storage: Storage) => ({
    id: place.id,
    cluster: place.founders,
    address: O.toUndefined(address),
    storage,
  });

  // Leave opening to `startNode` if possible, because only it can repair a corrupt log.
  const known = startWith(storage.peekIdentity?.() ?? O.none);
  if (known !== undefined) return settingsOf(known, storage);

  const opened = await storage.open();
  if (E.isLeft(opened)) throw new StartFailure({ type: "Storage", error: opened.left, message: opened.left.message });
  const open = opened.right;
  try {
    const stored = startWith(open.found.identity);
    if (stored !== undefined) return settingsOf(stored, reusing(open, storage));
    const found = await new Search(open, options, config).run();
    await open.close();
    return settingsOf(found, storage);
  } catch (error) {
    await open.close().catch(() => {});
    throw error;
  }
}

/** Hands `open` to the first caller. Reopening would read the log twice and hide a crash or repair from the node. */
function reusing(open: OpenStorage, storage: Storage): Storage {
  let isUsed = false;
  return {
    ...storage,
    open(repair) {
      if (isUsed) return storage.open(repair);
      isUsed = true;
      return Promise.resolve(E.right(open));
    },
  };
}

export function invalidOption({ expect, peers }: Pick<DiscoveryOptions, "expect" | "peers">): string | null {
  if (peers.length === 0 || peers.includes("")) {
    return `\`peers\` must be a non-empty array of addresses, got ${JSON.stringify(peers)}.`;
  }
  const duplicate = peers.find((peer, i) => peers.indexOf(peer) < i);
  if (duplicate !== undefined) return `the peer ${duplicate} is listed twice.`;
  if (expect !== undefined && expect > peers.length && (peers.length > 1 || isStatic(peers[0]))) {
    return `the expected size must be at most the number of listed peers (${peers.length}), got ${expect}.`;
  }
  return null;
}
