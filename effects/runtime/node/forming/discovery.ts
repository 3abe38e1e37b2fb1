// The shell of forming (`core/forming`) until a process has its place in a cluster. It reports what the storage and the
// probes show and carries out actions, and decides nothing. `node_forming.ts` does the same in the running node.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { waitsOf } from "../../../../core/blocking.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Action, Wait } from "../../../../core/forming/action.ts";
import { isStatic } from "../../../../core/forming/addresses.ts";
import { knownPeer } from "../../../../core/forming/handshake.ts";
import type { Observation } from "../../../../core/forming/observation.ts";
import type { Probe, ProbeResult } from "../../../../core/forming/probe.ts";
import { type Config, type Forming, idle } from "../../../../core/forming/state.ts";
import { listedFounders } from "../../../../core/forming/search.ts";
import { stepForming } from "../../../../core/forming/step.ts";
import { type Clock, dateOf, systemClock, wait } from "../../../base/clock/clock.ts";
import { defaultLogger } from "../../../base/logging/writers.ts";
import { type Logger, silentLogger } from "../../../base/logging/logger.ts";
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
import { type Random, randomName, systemRandom } from "../../../base/random/random.ts";
import type { Address, Identity, OpenStorage, Storage } from "../../storage/storage.ts";
import { DISCOVERING } from "../../transport/refusal.ts";
import { UNASSIGNED_ID } from "../../transport/tcp/handshake.ts";
import type { OpenTransport, Transport, TransportHandler } from "../../transport/transport.ts";
import { decodeNodeOptions, STORAGE, TRANSPORT } from "../contract/option_table.ts";
import { MIN_PEER_VERSION, SUPPORTED_VERSION } from "../state/cluster_record.ts";
import { answerProbe, Prober } from "./discovery_probe.ts";
import { StartFailure } from "../contract/failures.ts";
import { clusterOf, loadMetadata, type NodeMetadata, saveMetadata, withStored } from "../state/metadata.ts";
import { LONG_WAIT_MS } from "./node_forming.ts";
import { placeOf, raiseTerm } from "./start_over.ts";
import { describeWait, explainWait, startFailure } from "./wording.ts";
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

interface PlaceOptions extends Omit<DiscoveryOptions, "peers" | "expect" | "onWait"> {
  readonly onWait?: (reason: string, state: string, met: Wait["met"], why: Wait["reason"]) => void;
}

type StartNode = Extract<Action, { type: "StartNode" }>;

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
    return stepForming(idle(config), { type: "Started", place, isRepeated })[1].find((one) => one.type === "StartNode");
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
  const unused = [open];
  return {
    ...storage,
    open(repair) {
      const first = unused.pop();
      return first === undefined ? storage.open(repair) : Promise.resolve(E.right(first));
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

/** Carries out the action `Search`, and those that follow it until the node may start. */
class Search {
  readonly #storage: OpenStorage;
  readonly #options: PlaceOptions;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #beganAt: number;
  readonly #prober: Prober;
  #state: Forming;
  #metadata: NodeMetadata;
  #transport: OpenTransport | undefined;
  /** The results of the last round, for the log. */
  #results: readonly ProbeResult[] = [];
  #reported: { readonly reason: string; readonly at: number };

  constructor(storage: OpenStorage, options: PlaceOptions, config: Config) {
    this.#storage = storage;
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#logger = options.logger ?? defaultLogger;
    this.#beganAt = this.#clock.now();
    this.#prober = new Prober(this.#clock);
    this.#state = idle(config);
    this.#metadata = loadMetadata(storage.found);
    this.#reported = { reason: "", at: this.#beganAt };
  }

  async run(): Promise<StartNode> {
    try {
      for (let actions: readonly Action[] = [{ type: "Search" }];;) {
        const [action, ...rest] = actions;
        if (action.type === "StartNode") return action;
        const observation = await this.#run(action);
        actions = observation ? [...rest, ...this.#observe(observation)] : rest;
      }
    } finally {
      await this.#transport?.close();
    }
  }

  #observe(observation: Observation): readonly Action[] {
    const [state, actions] = stepForming(this.#state, observation);
    this.#state = state;
    return actions;
  }

  async #run(action: Action): Promise<Observation | void> {
    const { signal } = this.#options;
    switch (action.type) {
      case "Search":
        return await this.#open();
      case "Store":
        this.#metadata = withStored(this.#metadata, action.stored);
        saveMetadata(this.#storage, this.#metadata);
        return await this.#storage.sync();
      case "Ask":
      case "Probe": {
        signal?.throwIfAborted();
        const round = action.type === "Ask" ? this.#ask(action.probes, action.ms) : this.#probe(action.probes);
        this.#results = await untilAborted(round, signal);
        return { type: "Round", results: this.#results, waitedMs: this.#clock.now() - this.#beganAt };
      }
      case "Wait":
        this.#reportWait(action);
        return await wait(action.ms, this.#clock, signal);
      case "RaiseTerm":
        raiseTerm(this.#storage, this.#clock, action.minTerm);
        return await this.#storage.sync();
      case "Identify":
        return await this.#identify(action);
      case "Fail":
        throw startFailure(action.reason, this.#results);
    }
  }

  async #open(): Promise<Observation> {
    const { random = systemRandom, transport } = this.#options;
    const { contacts, sawCluster, unconfirmed } = this.#metadata;
    // Peers reserve an id for the incarnation that they have seen, so it must survive a restart.
    const incarnation = this.#metadata.incarnation ?? randomName(random);
    await this.#run({ type: "Store", stored: { incarnation } });
    const opened = await transport.open({
      id: UNASSIGNED_ID,
      incarnation,
      address: O.none,
      clock: this.#clock,
      random,
      logger: silentLogger,
      cluster: clusterOf(listedFounders(this.#state.config)),
      probed: (payload) => answerProbe(payload, (contact) => this.#observe(contact)),
      met: (_, address) => void this.#observe({ type: "Dialed", address }),
    }, REFUSE_ALL);
    if (E.isLeft(opened)) return { type: "CannotSearch", sawCluster, message: opened.left.message };
    this.#transport = opened.right;
    const { address: boundAddress, probe, resolve } = this.#transport;
    const { expect, seeds } = this.#state.config;
    const canResolve = resolve !== undefined;
    if (probe !== undefined && (canResolve || (O.toUndefined(expect) ?? 0) <= seeds.length)) {
      return {
        type: "SearchBegan",
        stored: { contacts, incarnation, sawCluster, unconfirmed },
        boundAddress,
        canResolve,
      };
    }
    const message = `Cannot start discovery: the transport has no \`${probe ? "resolve" : "probe"}\` method.`;
    return { type: "CannotSearch", sawCluster, message };
  }

  async #probe(probes: readonly Probe[]): Promise<readonly ProbeResult[]> {
    return (await Promise.all(probes.map((probe) => this.#prober.probeAll(this.#transport ?? {}, probe)))).flat();
  }

  async #ask(probes: readonly Probe[], ms: number): Promise<readonly ProbeResult[]> {
    const results: ProbeResult[] = probes.map(({ name }) => ({ name, address: name }));
    const done = new AbortController();
    void Promise.all(probes.map(async (probe) => results.push(...await this.#probe([probe])))).then(() => done.abort());
    await wait(ms, this.#clock, done.signal);
    return [...results];
  }

  #reportWait({ met, reason: why, state }: Wait): void {
    const reason = describeWait(why);
    const explanation = explainWait(why, this.#results);
    this.#options.onWait?.(explanation, state, met, why);
    const isOverdue = this.#clock.now() - this.#reported.at >= LONG_WAIT_MS;
    if (reason === this.#reported.reason && !isOverdue) return;
    this.#reported = { reason, at: this.#clock.now() };
    const errors = this.#results.flatMap(({ address, error }) => error === undefined ? [] : `${address}: ${error}`);
    this.#logger.log(isOverdue ? "error" : "info", `Waiting for discovery: ${explanation}.`, {
      state,
      errors: errors.join("; "),
    });
  }

  async #identify(
    { declarations, incarnation, incarnations, place }: Extract<Action, { type: "Identify" }>,
  ): Promise<void> {
    const { founders: members, id } = place;
    const peers = new Map(
      [...incarnations].map(([id, one]) => {
        const declared = declarations.find(({ incarnation }) => incarnation === one);
        const { appVersion = 0, ephemeralExpect, version = MIN_PEER_VERSION } = declared ?? {};
        return [id, { ...knownPeer(one, 0), appVersion, ephemeralExpect, version }];
      }),
    );
    const foundedAt = dateOf(this.#clock);
    saveMetadata(this.#storage, { ...this.#metadata, foundedAt, sawCluster: !members.has(id), peers });
    await this.#storage.identify({ cluster: clusterOf(members), id, incarnation, members });
    this.#logger.log("info", members.has(id) ? "Bootstrapping a new cluster." : "Joining an existing cluster.", {
      id,
      founders: [...members].map(([id, address]) => `${id}=${address}`).join(","),
      answers: describeResults(this.#results),
    });
  }
}

/** A slow lookup must not delay a shutdown. */
function untilAborted<A>(work: Promise<A>, signal?: AbortSignal): Promise<A> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal?.reason);
    signal?.addEventListener("abort", abort);
    work.then(resolve, reject).finally(() => signal?.removeEventListener("abort", abort));
  });
}

function describeResults(results: readonly ProbeResult[]): string {
  return results.flatMap(({ address, answer }) =>
    answer === undefined ? [] : `${address}: ${answer.hasId ? "member" : "empty"} ${answer.incarnation}`
  ).join("; ");
}

const REFUSE_ALL: TransportHandler = {
  admit: () => E.left(DISCOVERING),
  offerSnapshot: () => E.left(DISCOVERING),
  request: () => Promise.reject(new Error(DISCOVERING)),
  receive: () => {},
  snapshotReceived: () => {},
  unreachable: () => {},
};
