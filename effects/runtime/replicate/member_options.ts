// The options of a member: checks them, and derives its addresses, its data directory and how it enters a cluster.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Config } from "../../../core/forming/state.ts";
import { logDirectory } from "../backup/restored_directory.ts";
import { StartFailure } from "../node/contract/failures.ts";
import { INVALID_STORAGE, type NodeSettings } from "../node/contract/settings.ts";
import { isInstance } from "../../base/realm.ts";
import { mayWait } from "../start_node.ts";
import { fileStorage } from "../storage/file_storage.ts";
import { isResettable } from "../storage/set_aside.ts";
import type { Address, Storage } from "../storage/storage.ts";
import type { TcpTransportOptions } from "../transport/tcp/tcp_transport.ts";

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

// A type of its own, because a new field would break values of the type `Required<MemberOptions>`.
// It joins each form of the options by intersection. A union with and without it could not be extended by an interface.
// It is not an interface, because the options of a local job would then not be assignable to a `Record`.
// A new option of a job needs only a field here and in `JobOptions`, and a row in `option_table.ts`.
/**
 * The options of the job in `startJob`, `runOnLeader` and `replicate`, as a program passes them.
 *
 * @internal
 */
export type GivenJobOptions = {
  /**
   * How long `close` waits for an aborted run to return, in milliseconds. Meanwhile this process keeps the job, and the
   * run can save its progress. Your process manager must wait longer before it kills the process. Default: 5,000.
   *
   * It must be a number. Any other value is taken for a program's own field of this name, and is logged and ignored.
   */
  // deno-lint-ignore no-explicit-any
  readonly jobGraceMs?: any;
};

/** The same options after decoding. */
export interface JobOptions {
  readonly jobGraceMs?: number;
}

const URL_WITH_CREDENTIALS = /:\/\/[^"]*@/;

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
  if (options.storage && typeof options.storage.open !== "function") throw invalidSetting(INVALID_STORAGE);
  if (dataDir === "") throw invalidSetting("dataDir must be a directory path, got an empty string.");
  return { address, bound, cluster };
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
