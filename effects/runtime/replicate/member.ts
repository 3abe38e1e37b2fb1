// A process's membership, for `runOnLeader` and `replicate`: starts a node with durable defaults, reports outages, and
// shuts it down.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { isLongTimeout } from "../../../core/blocking.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Exclusion } from "../../../core/forming/action.ts";
import { LOST_MAJORITY } from "../findings/lost_majority.ts";
import type { Config } from "../../../core/forming/state.ts";
import { logDirectory } from "../backup/restored_directory.ts";
import { type Clock, systemClock, wait } from "../clock/clock.ts";
import { adaptStorage } from "../node/contract/later_members.ts";
import { errorLogger } from "../logging/writers.ts";
import type { Logger } from "../logging/logger.ts";
import { limitRepeats } from "../logging/repeats.ts";
import type { Monitor } from "../monitor/monitor.ts";
import type { NodeHandle } from "../node/api.ts";
import type { PendingWork } from "../node/graceful_close.ts";
import { discover, type DiscoveredSettings, type DiscoveryOptions, findPlace } from "../node/forming/discovery.ts";
import { FEATURE_VERSIONS, supports } from "../node/state/cluster_record.ts";
import { describeStop, StartFailure } from "../node/contract/failures.ts";
import type { RaftNode, Status } from "../node/contract/raft_node.ts";
import { moveAside, startUntilPlaced } from "../node/forming/start_over.ts";
import type { NodeSettings } from "../node/contract/settings.ts";
import type { StateReader } from "../node/peers/record_updates.ts";
import { isInstance } from "../realm.ts";
import { loadMonitor, mayWait, startDecodedNode } from "../start_node.ts";
import type { StateMachine } from "../node/contract/state_machine.ts";
import { Problem } from "../problem.ts";
import { fileStorage } from "../storage/file_storage.ts";
import { isResettable } from "../storage/set_aside.ts";
import type { Address, Storage } from "../storage/storage.ts";
import { decodeRefusal } from "../transport/refusal.ts";
import { tcpTransport, type TcpTransportOptions } from "../transport/tcp/tcp_transport.ts";
import type { Transport } from "../transport/transport.ts";
import { PROGRAM_COMMANDS } from "./own_commands.ts";

/**
 * Options of `runOnLeader` and `replicate`. The other settings of `startNode`, `tls` and `insecure` are passed on.
 *
 * @category Start here
 */
export interface MemberOptions
  extends
    Partial<Omit<NodeSettings<never, never, never, never>, "id" | "cluster" | "stateMachine">>,
    Pick<TcpTransportOptions, "tls" | "insecure"> {
  /**
   * This process's node id. If `cluster` is an array, its position there, starting at 1. A process that has lost its data
   * directory rejoins with a new `node.id`.
   */
  readonly id: NodeId;
  /**
   * The `host:port` of every initial member, as an array or by id. It must be the same in every process. Processes that
   * are appended later join the running cluster.
   */
  readonly cluster: readonly Address[] | Readonly<Record<NodeId, Address>> | ReadonlyMap<NodeId, Address>;
  /** The directory for this node's data. Default: `job-ID-PORT` or `store-ID-PORT` in `raftfold-data`. */
  readonly dataDir?: string;
  /** The `host:port` to bind. Default: this node's address. */
  readonly listen?: Address;
  /**
   * Whether SIGINT and SIGTERM call `close` instead of ending the process. Close your servers when `stopped` settles. A
   * second signal ends the process at once, unless it repeats the first within half a second. A signal during the start
   * cancels it: the process ends, or the call rejects if the program listens for that signal itself. Default: false.
   */
  readonly closeOnSignal?: boolean;
}

/**
 * Options for a process that gets its id from discovery. It needs `address` or `listen`.
 *
 * @category Start here
 */
export interface DiscoveringMemberOptions extends Omit<MemberOptions, "id" | "cluster"> {
  /** Leave it out. */
  readonly id?: undefined;
  /**
   * The `host:port` of every initial member, or one DNS name that resolves to all of them. A process with another
   * `address` joins them.
   */
  readonly cluster: readonly Address[];
  /** The initial cluster size. Default: the length of `cluster`, or 3 for one DNS name. */
  readonly expect?: number;
  /**
   * Declares that this process may never return with its data, as in a rolling deploy without volumes. It leaves the
   * cluster when it closes, which takes up to 15 seconds after its job has ended, or longer if a long `electionMs` lets
   * a voter be silent. It is removed after ten silent seconds if a new process replaces it, or there are more than
   * `expect` voters. The state survives only while a majority of the current voters keeps its data, so one or two
   * voters tolerate no crash. Default: false.
   */
  readonly ephemeralMember?: boolean;
}

/**
 * This process's membership in a cluster. Declare it with `await using`, or call `close`.
 *
 * @category Start here
 */
export interface ClusterMember {
  /** The underlying node, for status, membership changes and backups. */
  readonly node: Omit<RaftNode<never, unknown, never, unknown>, "propose" | "read" | "openSession" | "watch" | "close">;
  /** Whether this process leads now. It can change at any moment, so use `runOnLeader` for exclusive work. */
  readonly isLeader: boolean;
  /** Resolves after `close`. Rejects if the process can never serve again, for example after a disk failure. */
  readonly stopped: Promise<void>;
  /** Shuts down gracefully. A leader transfers leadership first. */
  close(): Promise<void>;
  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** One of the successive starts of a process. */
export interface Start {
  /** Ends the wait for a cluster or a predecessor. */
  readonly signal?: AbortSignal;
  /** The node that this start replaces. Its monitor is still open. */
  readonly previous?: ClusterMember["node"];
  /** Creates the transport, unless the options have one. */
  readonly tcp?: typeof tcpTransport;
}

/** The monitor that each member's node has. */
export const MONITORS: WeakMap<ClusterMember["node"], Monitor> = new WeakMap();

/** `options` must be decoded. */
export async function startMember<Command, Reply, Query, Answer>(
  kind: "job" | "store" | "tie-breaker",
  options: MemberOptions | DiscoveringMemberOptions,
  stateMachine: StateMachine<Command, Reply, Query, Answer>,
  { canReadState, previous, signal, tcp = tcpTransport }: Start & StateReader = {},
): Promise<NodeHandle<Command, Reply, Query, Answer>> {
  const { closeOnSignal: _, dataDir, insecure, listen: _listen, tls, ...settings } = options;
  const { id } = options;
  const { address, bound, cluster } = checkPlacement(options);
  const directory = dataDir ?? (options.storage ? "" : defaultDirectory(kind, id, cluster, address ?? bound));
  // Without buffering, a killed process finds the commit index of every state that it has shown.
  const ownStorage = options.storage ?? fileStorage(logDirectory(directory), { recordBytes: 0 });
  const { storage, transport } = waitingForPredecessor(
    ownStorage,
    options.transport ?? tcp({ listen: bound ?? "", advertise: address, tls, insecure, signal }),
    options,
    signal,
  );
  const { acceptJoins = true, appVersion = 0, clock = systemClock, logger = errorLogger } = options;
  // A recording covers one cluster, and the previous member has closed it.
  const recorder = previous === undefined ? options.recorder : undefined;
  const entry = entryOf(options, cluster, ownStorage);
  // Over the default transport, earlier members dial in real time, which a program's own clock does not measure.
  const mayListen = id === undefined || clock === systemClock || (entry.mayWait && options.transport !== undefined);
  const monitor = options.monitor === undefined
    ? undefined
    : (previous && MONITORS.get(previous)) ?? await loadMonitor(options);
  const start = async (isRepeated: boolean): Promise<NodeHandle<Command, Reply, Query, Answer>> => {
    const place = (onWait?: (reason: string) => void): ReturnType<typeof placeMember> =>
      placeMember({ ...settings, appVersion, onWait, signal, storage, transport }, entry, isRepeated);
    const placed = await (monitor === undefined ? place() : monitor.port.whileWaiting(place));
    return await startDecodedNode({ ...settings, ...placed, acceptJoins, recorder, stateMachine }, {
      commands: { ...PROGRAM_COMMANDS, canReadState },
      entry: { ...entry, mayWait: mayListen },
      monitor,
    });
  };
  try {
    const node = await startUntilPlaced(start, (move) => moveAside(ownStorage, move, { clock, logger }));
    if (monitor !== undefined) MONITORS.set(node, monitor);
    return node;
  } catch (error) {
    await monitor?.port.close();
    throw error;
  }
}

interface Placement {
  readonly cluster: ReadonlyMap<NodeId, Address>;
  /** The address to advertise. */
  readonly address: Address | undefined;
  /** The address to bind. */
  readonly bound: Address | undefined;
}

/** Returns a member's addresses. Throws a `StartFailure` if they or `dataDir` are invalid. */
export function checkPlacement(options: MemberOptions | DiscoveringMemberOptions): Placement {
  const { dataDir, id, listen } = options;
  // Errors quote these options.
  for (const [name, value] of Object.entries(options)) {
    if (![value].flat().some((item) => typeof item === "string" && item.includes("PRIVATE KEY"))) continue;
    throw invalidSetting(`${name} must not be a private key. Pass the key as tls: { ca, cert, key }.`);
  }
  for (const name of options.transport === undefined ? ["cluster", "address", "listen"] as const : []) {
    if (!URL_WITH_CREDENTIALS.test(JSON.stringify(options[name]) ?? "")) continue;
    throw invalidSetting(`${name} must use the form host:port, got a URL with credentials.`);
  }
  const cluster = membersById(options.cluster);
  if (options.transport === undefined) checkAddresses([...cluster.values()]);
  const address = options.address ?? (id === undefined ? undefined : cluster.get(id));
  const bound = listen ?? address;
  if (!(options.storage && options.transport) && typeof (id === undefined ? bound : address) !== "string") {
    throw invalidSetting(describeMissingAddress(options, cluster));
  }
  if (dataDir === "") throw invalidSetting("dataDir must be a directory path, got an empty string.");
  return { address, bound, cluster };
}

/** How a program's process differs from a plain node while a cluster forms. */
export function entryOf(
  options: MemberOptions | DiscoveringMemberOptions,
  founders: ReadonlyMap<NodeId, Address>,
  storage: Storage,
): Partial<Config> {
  const { acceptJoins = true, id, join = false } = options;
  const isEphemeral = "ephemeralMember" in options && options.ephemeralMember === true;
  if (isEphemeral && (id !== undefined || join || !acceptJoins)) {
    throw invalidSetting("ephemeralMember needs a cluster that assigns the ids. Leave out id, join and acceptJoins.");
  }
  if (isEphemeral && !isResettable(storage)) {
    throw invalidSetting(
      "ephemeralMember must be able to move its data aside. Use dataDir, fileStorage or memoryStorage.",
    );
  }
  return {
    ...options.id === undefined
      ? { expect: O.fromNullable(options.expect) }
      : { claim: O.some({ id: options.id, founders }) },
    isAddedByOperator: join,
    isEphemeral,
    isProgram: true,
    mayWait: mayWait(options),
    startsOver: isResettable(storage) ? "Always" : "Never",
  };
}

const URL_WITH_CREDENTIALS = /:\/\/[^"]*@/;

/** The port separates clusters that share a working directory. It comes from `cluster`, so it survives a move. */
export function defaultDirectory(
  kind: string,
  id: NodeId | undefined,
  cluster: ReadonlyMap<NodeId, Address>,
  address: Address | undefined,
  parent = "raftfold-data",
): string {
  const listed = id ?? [...cluster].find(([, member]) => member === address)?.[0];
  const own = cluster.get(listed ?? 0) ?? address;
  const port = own?.split(":").at(-1);
  if (listed === undefined) return `${parent}/${kind}-${port}`;
  // After `cluster` was reordered, the data is under another id. Missing it would start a second, empty cluster.
  const paths = [listed, ...cluster.keys()].map((id) => `${parent}/${kind}-${id}-${port}`);
  const isOwn = (path: string, i: number): boolean => {
    const stored = O.toNullable(fileStorage(logDirectory(path)).peekIdentity?.() ?? O.none);
    return stored !== null && (i === 0 || stored.members.get(stored.id) === own);
  };
  return paths.find(isOwn) ?? paths[0];
}

const MAX_PREDECESSOR_MS = 30_000;
const PREDECESSOR_POLL_MS = 100;

/** How Deno, Node and Bun report a port that is taken. */
const PORT_IN_USE = /in use|EADDRINUSE|os error 10048/i;

/**
 * Process managers and hot reloads start a process while its predecessor still holds the directory and the port. A node
 * releases its directory last, so if that was free, a busy port belongs to another program and the start fails at once.
 */
function waitingForPredecessor(
  storage: Storage,
  transport: Transport,
  options: Omit<MemberOptions, "id">,
  signal: AbortSignal | undefined,
): { readonly storage: Storage; readonly transport: Transport } {
  const { clock = systemClock, logger = errorLogger } = options;
  let deadline: number | undefined;
  async function whenFree<Failure extends { readonly message: string }, A>(
    open: () => Promise<Either<Failure, A>>,
    whatIsBusy: (failure: Failure) => string | null,
  ): Promise<Either<Failure, A>> {
    for (;; await wait(PREDECESSOR_POLL_MS, clock, signal)) {
      const opened = await open();
      const busy = E.isLeft(opened) ? whatIsBusy(opened.left) : null;
      if (E.isRight(opened) || busy === null || !mayWait(options) || signal?.aborted) return opened;
      if (deadline === undefined) logger.log("error", "Waiting up to 30 seconds for a predecessor to stop.", { busy });
      if (clock.now() >= (deadline ??= clock.now() + MAX_PREDECESSOR_MS)) {
        return E.left({ ...opened.left, message: `${busy} ${PREDECESSOR_REMEDY}` });
      }
    }
  }
  return {
    storage: {
      peekIdentity: adaptStorage(storage).peekIdentity?.bind(storage),
      open: (repair) =>
        whenFree(
          () => storage.open(repair),
          (error) =>
            error.type === "Locked" ? `Cannot open ${error.path}: it is locked, by this process or another.` : null,
        ),
    },
    transport: {
      open: (local, handler) =>
        whenFree(
          () => transport.open(local, handler),
          ({ message }) => deadline !== undefined && PORT_IN_USE.test(message) ? message : null,
        ),
    },
  };
}

const PREDECESSOR_REMEDY = "It was not released within 30 seconds. Stop the previous process, or call `close` on the " +
  "previous handle before a hot reload. Processes that run side by side each need their own id, address and dataDir.";

async function placeMember(
  options:
    & (MemberOptions | DiscoveringMemberOptions)
    & Pick<DiscoveryOptions, "onWait" | "signal" | "storage" | "transport">,
  entry: Partial<Config>,
  isRepeated: boolean,
): Promise<Omit<DiscoveredSettings, "acceptJoins">> {
  const { address, clock = systemClock, id, logger = errorLogger, transport } = options;
  const cluster = membersById(options.cluster);
  if (id === undefined) {
    const once = limitRepeats(logger, { clock, everyMs: Infinity });
    return await discover({ ...options, peers: [...cluster.values()], logger: once }, entry);
  }
  const placed = await findPlace({ ...options, address: address ?? cluster.get(id) }, entry, isRepeated);
  return { ...placed, address, transport };
}

function describeMissingAddress(
  options: MemberOptions | DiscoveringMemberOptions,
  cluster: ReadonlyMap<NodeId, Address>,
): string {
  const { id } = options;
  if (options.join) return "A joining node must set address to its own host:port.";
  const ids = `one of ${[...cluster.keys()].join(", ")} (this process's entry in cluster)`;
  if (id === undefined) return `Either address must be this process's host:port, or id must be ${ids}.`;
  return `id must be ${ids}, got ${typeof id === "string" ? `the string "${id}"` : id}.`;
}

export function invalidSetting(message: string): StartFailure {
  return new StartFailure({ type: "Settings", message });
}

export function membersById(cluster: MemberOptions["cluster"]): ReadonlyMap<NodeId, Address> {
  const offset = Array.isArray(cluster) ? 1 : 0;
  const members: ReadonlyMap<NodeId, Address> = isInstance(cluster, Map) ? cluster : new Map(
    Object.entries(typeof cluster === "object" ? cluster ?? {} : {}).map(([key, at]) => [Number(key) + offset, at]),
  );
  const addresses = [...members.values()];
  if (addresses.length === 0 || addresses.some((address) => typeof address !== "string")) {
    throw invalidSetting(`cluster must be a list of "host:port" addresses, got ${JSON.stringify(cluster)}.`);
  }
  return members;
}

/** Catches typos in TCP addresses. Another transport may give its addresses any form. */
function checkAddresses(addresses: readonly Address[]): void {
  const padded = addresses.find((address) => /\s/.test(address));
  if (padded !== undefined) {
    throw invalidSetting(`An address in cluster must not contain whitespace, got ${JSON.stringify(padded)}.`);
  }
  const duplicate = addresses.find((address, i) => addresses.indexOf(address) < i);
  if (duplicate !== undefined) throw invalidSetting(`cluster must list each address once, got ${duplicate} twice.`);
}

/**
 * Which commands may be proposed. It is `legacy` while a member may run a release without cluster version 4, and
 * `pending` while the leader is about to raise the version.
 */
export function formatOf({ clusterVersion = 0, members }: Status): "current" | "legacy" | "pending" {
  if (supports(clusterVersion, "storeChanges")) return "current";
  // A new cluster does not wait for the members that have never connected.
  const assumed = supports(clusterVersion, "record") ? 0 : FEATURE_VERSIONS.storeChanges;
  return members.some(({ version = assumed }) => !supports(version, "storeChanges")) ? "legacy" : "pending";
}

const CHECK_INTERVAL_MS = 1_000;

/** A process reports an outage after this many election timeouts without a leader, and at least ten seconds. */
const OUTAGE_TIMEOUTS = 10;

/** With a long timeout, this many suffice, because an election starts within two. */
const LONG_OUTAGE_TIMEOUTS = 3;

type MemberNode =
  & ClusterMember["node"]
  & Pick<NodeHandle<never, unknown, never, unknown>, "closeAfter" | "forming" | "hasLeader" | "notifyLeadership">;

/** Watches over a running node. */
export class Member {
  readonly #node: MemberNode;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #isEphemeral: boolean;
  /** Without one, every founder has answered before the cluster was created. */
  readonly #hasOwnId: boolean;
  /** Whether the options are those of a single process, whatever members its data has. */
  readonly #isListedAlone: boolean;
  readonly #work: PendingWork;
  readonly #stopped: Promise<void>;
  #closing: Promise<void> | undefined;
  #failure: string | undefined;

  constructor(node: MemberNode, options: Omit<MemberOptions, "id">, work: PendingWork) {
    const { clock = systemClock, electionMs = 1_000, logger = errorLogger } = options;
    this.#node = node;
    this.#clock = clock;
    this.#logger = logger;
    this.#isEphemeral = "ephemeralMember" in options && options.ephemeralMember === true;
    this.#hasOwnId = "id" in options && options.id !== undefined;
    const listed = [...membersById(options.cluster).values()];
    this.#isListedAlone = listed.length === 1 && ((this.#hasOwnId && !options.join) || listed[0] === options.address);
    this.#work = work;
    const stopping = new AbortController();
    this.#stopped = node.stopped.then((reason) => {
      stopping.abort();
      const failure = this.#failure ?? (reason.type === "Closed" ? undefined : describeStop(reason));
      if (failure !== undefined) throw new Problem(`Node ${node.id} stopped: ${failure}`);
    });
    this.#stopped.catch(() => {}); // awaiting it is optional, and the failure is logged
    const timeouts = isLongTimeout(electionMs) ? LONG_OUTAGE_TIMEOUTS : OUTAGE_TIMEOUTS;
    void this.#watchForOutages(timeouts * Math.max(1_000, electionMs), stopping.signal);
  }

  /** Adds the fields of a `ClusterMember` to `fields`. */
  handle<Fields extends object>(fields: Fields): Fields & ClusterMember {
    const node = this.#node;
    const close = (): Promise<void> => this.#close();
    const member: ClusterMember = {
      node,
      get isLeader() {
        return node.status().role === "leader";
      },
      stopped: this.#stopped,
      close,
      [Symbol.asyncDispose]: close,
    };
    return Object.defineProperties(fields, Object.getOwnPropertyDescriptors(member)) as Fields & ClusterMember;
  }

  /** Stops a process that can never serve again, and rejects `stopped`. */
  fail(reason: string): void {
    if (this.#closing !== undefined) return;
    this.#failure = reason;
    this.#logger.log("error", "This process can no longer serve, and stops.", { id: this.#node.id, reason });
    void this.#close();
  }

  #close(): Promise<void> {
    void this.#node.notifyLeadership({ type: "Closing" });
    return this.#closing ??= this.#node.closeAfter(this.#work);
  }

  /** Logs each outage once, with its cause, and then its end. Stops a process that its cluster has excluded. */
  async #watchForOutages(limitMs: number, stopping: AbortSignal): Promise<void> {
    // Checks are counted, so that a process that was paused does not mistake the pause for an outage.
    let leaderlessMs = 0;
    let reportedRemedy: string | null = null;
    let changedMs = 0;
    const { configuration, id, last } = this.#node.status();
    let founderCheckMs = last === 0 && configuration.voters.includes(id) && this.#hasOwnId ? limitMs : Infinity;
    for (;;) {
      await wait(CHECK_INTERVAL_MS, this.#clock, stopping);
      if (stopping.aborted) return;
      leaderlessMs = this.#node.hasLeader ? 0 : leaderlessMs + CHECK_INTERVAL_MS;
      if (leaderlessMs === 0 && reportedRemedy !== null) {
        this.#logger.log("info", "The cluster has a leader again.", { id });
        reportedRemedy = null;
      }
      if (leaderlessMs === 0 && (founderCheckMs -= CHECK_INTERVAL_MS) <= 0) {
        founderCheckMs = this.#reportAbsentFounders(this.#node.status()) ? Infinity : limitMs;
      }
      if (leaderlessMs < limitMs) continue;
      const refusals = this.#refusals();
      const own = refusals.map((one) => decodeRefusal(one)).find((one) =>
        one?.node === id && one.code !== "OtherHistory"
      );
      const exclusion = this.#node.forming.outage(
        O.fromNullable(own && (own.code === "Outdated" ? own.code : "WrongData")),
      );
      if (exclusion !== undefined) {
        return this.fail(`${EXCLUSIONS[exclusion]} ${exclusion === "Outdated" ? own?.message : REJOIN_REMEDY}`);
      }
      const { cause, remedy } = OWN_OUTAGES[this.#node.forming.whyLeaderless] ??
        explainOutage(this.#node.status(), refusals, {
          isEphemeral: this.#isEphemeral,
          isListedAlone: this.#isListedAlone,
        });
      // The cause also changes while the cluster recovers, so a second one must last before it is reported.
      changedMs = remedy === reportedRemedy ? 0 : changedMs + CHECK_INTERVAL_MS;
      if (reportedRemedy !== null && changedMs < limitMs) continue;
      this.#logger.log("error", "This process has no leader and cannot serve.", { id, cause, remedy });
      reportedRemedy = remedy;
    }
  }

  /**
   * A majority cannot know whether an absent initial member holds the data of an earlier cluster. Returns false if the
   * check must be repeated.
   */
  #reportAbsentFounders({ id, members }: Status): boolean {
    const absent = members.filter(({ part, version }) => part === "voter" && version === undefined).map(({ id }) => id);
    if (absent.length === 0) return true;
    const fields = { id, absent: absent.join(","), remedy: ABSENT_FOUNDER_REMEDY };
    // A list grows at its end, so its first process would know of an earlier cluster. The others are usually just late,
    // and an unchanged cluster can still give way to them.
    const hasFirst = !absent.includes(Math.min(...members.map(({ id }) => id)));
    if (hasFirst && this.#node.forming.view.content === "Unchanged") return false;
    this.#logger.log("error", "A new cluster was created without some of the listed processes.", fields);
    return true;
  }

  /** Why handshakes with the members currently fail. */
  #refusals(): readonly string[] {
    return this.#node.journal.observations().flatMap((seen) =>
      seen.type === "Unreachable" && seen.to === null ? seen.refusal ?? [] : []
    );
  }
}

const ABSENT_FOUNDER_REMEDY = "Start them before your program writes. If they have data from before `cluster` was " +
  "edited, this process then joins them. After a write, both clusters keep running.";

const ALONE_REMEDY =
  "A shorter `cluster` removes no member. To run alone in development, use another data directory. " +
  "To keep the data after the others are gone for good, run `raftfold recover`.";

const PER_NODE_REMEDY =
  "With per-node certificates, start it with an unused `id` and `join`, and call `node.changeMembers` in a member.";

const REJOIN_REMEDY =
  `To rejoin, delete this process's data directory and start it while a majority of the others runs. ${PER_NODE_REMEDY}`;

const EXCLUSIONS: Readonly<Record<Exclusion, string>> = {
  Removed: "It was removed from the cluster.",
  Outdated: "Its peers refuse its version.",
  WrongData: "Its peers refuse it: its data directory was lost or is an old copy, or another process has its id.",
};

interface Outage {
  readonly cause: string;
  readonly remedy: string;
}

const REACH_REMEDY = "Check that the members reach this process's address, and run `raftfold status` on one of them.";

/** These name no members, because the ones that the process knows may have left long ago. */
const OWN_OUTAGES: Readonly<Partial<Record<MemberNode["forming"]["whyLeaderless"], Outage>>> = {
  AwaitsLog: { cause: "Its cluster has admitted it, but it has not received the log yet.", remedy: REACH_REMEDY },
  LeaderElsewhere: { cause: "Its cluster has a leader, whose messages do not reach it.", remedy: REACH_REMEDY },
};

/** Why a process has no leader. */
function explainOutage(
  { forming, id, members, removed = [] }: Status,
  refusals: readonly string[],
  { isEphemeral, isListedAlone }: { readonly isEphemeral: boolean; readonly isListedAlone: boolean },
): Outage {
  // The addresses of ephemeral members pass to other processes, so refusals are normal among them.
  if (isEphemeral) {
    const silent = members.filter(({ connected }) => !connected).map(({ id }) => id).join(", ");
    const cause = forming?.state === "Rejoining" || removed.includes(id)
      ? "It has left or was removed, and waits for a leader to admit it again."
      : silent === ""
      ? "No leader has contacted it yet."
      : `Members that it cannot reach: ${silent}.`;
    return { cause, remedy: `${LOST_MAJORITY}.` };
  }
  if (refusals.length > 0) {
    return {
      cause: `A handshake was refused: ${[...new Set(refusals)].join(" ")}`,
      remedy: "Check that all processes have the same `cluster` and certificates. If this process was added to " +
        "`cluster`, delete its data directory and start it while the original processes run. " +
        `${PER_NODE_REMEDY} If most processes have lost their data, ` +
        "restore a backup, or stop all of them and delete their data directories to start afresh.",
    };
  }
  const absent = members.filter((member) => member.id !== id && !member.connected);
  if (absent.length > 0) {
    const names = absent.map(({ address, id }) => `node ${id} at ${O.toUndefined(address)}`);
    return {
      cause: `It cannot connect to ${names.join(" or ")}.`,
      remedy: "Start a majority of the processes, and check the addresses in `cluster` and the firewall." +
        (isListedAlone ? ` ${ALONE_REMEDY}` : ""),
    };
  }
  if (!members.some((member) => member.id === id)) {
    return { cause: "It is not a member yet.", remedy: "Call `node.changeMembers` in a member to add it." };
  }
  return {
    cause: "It is connected to every member, but no election succeeds.",
    remedy: "Check that the others can reach this process's address, and that their disks and event loops keep up.",
  };
}
