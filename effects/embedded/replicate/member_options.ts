// The options of a member: checks them, and derives its addresses, its data directory and how it enters a cluster.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Config } from "../../../core/forming/state.ts";
import type { OptionTable } from "../../base/options/decode.ts";
import { BOOLEAN, NON_NEGATIVE, PATH, POSITIVE_INTEGER, required, STRING } from "../../base/options/types.ts";
import { logDirectory } from "../../runtime/backup/restored_directory.ts";
import { StartFailure } from "../../runtime/node/contract/failures.ts";
import { COMMON_OPTIONS, decodeNodeOptions } from "../../runtime/node/contract/option_table.ts";
import type { NodeSettings } from "../../runtime/node/contract/settings.ts";
import { isInstance } from "../../base/realm.ts";
import { mayWait } from "../../runtime/start_node.ts";
import { directoryAbilities } from "../../runtime/storage/abilities.ts";
import { fileStorage } from "../../runtime/storage/file_storage.ts";
import type { Address, Storage } from "../../runtime/storage/storage.ts";
import type { TcpTransportOptions } from "../../runtime/transport/tcp/tcp_transport.ts";
import { TLS_FILES } from "../../runtime/transport/tls/credentials.ts";

/**
 * Options of `runOnLeader` and `replicate`. The other settings of `startNode`, `tls` and `insecure` are passed on.
 *
 * @category Start here
 */
export interface MemberOptions extends
  Partial<
    Omit<
      NodeSettings<never, never, never, never>,
      "id" | "cluster" | "stateMachine" | "strictReplay" | "release" | "archive"
    >
  >,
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
  /**
   * How long `close` waits for an aborted run of the job to return, in milliseconds. Meanwhile this process keeps the job,
   * and the run can save its progress. Your process manager must wait longer before it kills the process. Default: 5,000.
   */
  readonly jobGraceMs?: number;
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

export const MEMBER_OPTIONS: OptionTable<DiscoveringMemberOptions> = {
  ...COMMON_OPTIONS,
  cluster: required({
    name: 'a list of "host:port" addresses',
    is: (value) => typeof value === "object" && value !== null,
  }),
  closeOnSignal: BOOLEAN,
  dataDir: PATH,
  ephemeralMember: BOOLEAN,
  expect: POSITIVE_INTEGER,
  insecure: BOOLEAN,
  jobGraceMs: NON_NEGATIVE,
  listen: STRING,
  tls: TLS_FILES,
};

/** Returns the options as a plain object, without defaults. Throws a `StartFailure` if one is invalid. */
export function decodeMemberOptions<Options extends MemberOptions | DiscoveringMemberOptions>(
  given: Options,
  table: OptionTable = MEMBER_OPTIONS,
): Options {
  const options = decodeNodeOptions(given, table);
  // Some releases ignored these, so a node that obeyed them could start in an empty directory, beside its data.
  const inherited = ["id", "dataDir", "storage"].find((name) => name in options && !Object.hasOwn(given, name));
  if (inherited === undefined || !Object.hasOwn(given, "cluster")) return options;
  throw invalidSetting(
    `Cannot start: \`${inherited}\` must be an own field, as \`cluster\` is, got an inherited one. ` +
      "Pass a plain object, and check that it names the directory that has your data.",
  );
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
  const { id, listen } = options;
  refuseSecrets(options);
  const cluster = membersById(options.cluster);
  if (options.transport === undefined) checkAddresses([...cluster.values()]);
  const address = options.address ?? (id === undefined ? undefined : cluster.get(id));
  const bound = listen ?? address;
  const needsAddress = !(options.storage && options.transport);
  const hasAddress = typeof (id === undefined ? bound : address) === "string";
  if (needsAddress && !hasAddress) {
    throw invalidSetting(describeMissingAddress(options, cluster));
  }
  return { address, bound, cluster };
}

/** Error messages quote the options, so a secret in the wrong option must be refused first. */
function refuseSecrets(options: MemberOptions | DiscoveringMemberOptions): void {
  for (const [name, value] of Object.entries(options)) {
    const hasPrivateKey = [value].flat().some((item) => typeof item === "string" && item.includes("PRIVATE KEY"));
    if (hasPrivateKey) {
      throw invalidSetting(`${name} must not be a private key. Pass the key as tls: { ca, cert, key }.`);
    }
  }
  if (options.transport !== undefined) return;
  for (const name of ["cluster", "address", "listen"] as const) {
    if (URL_WITH_CREDENTIALS.test(JSON.stringify(options[name]) ?? "")) {
      throw invalidSetting(`${name} must use the form host:port, got a URL with credentials.`);
    }
  }
}

function describeMissingAddress(
  options: MemberOptions | DiscoveringMemberOptions,
  cluster: ReadonlyMap<NodeId, Address>,
): string {
  const { id } = options;
  if (options.join) return "A joining node must set address to its own host:port.";
  const ids = `one of ${[...cluster.keys()].join(", ")} (this process's entry in cluster)`;
  if (id === undefined) return `Either address must be this process's host:port, or id must be ${ids}.`;
  return `id must be ${ids}, got ${id}.`;
}

export function invalidSetting(message: string): StartFailure {
  return new StartFailure({ type: "Settings", message });
}

export function membersById(cluster: MemberOptions["cluster"]): ReadonlyMap<NodeId, Address> {
  const offset = Array.isArray(cluster) ? 1 : 0;
  const members: ReadonlyMap<NodeId, Address> = isInstance(cluster, Map) ? cluster : new Map(
    Object.entries(cluster).map(([key, at]) => [Number(key) + offset, at]),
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

/** The rules by which a program's process enters a cluster, where they differ from those of a plain node. */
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
  const canStartOver = directoryAbilities(storage).setAside !== null;
  if (isEphemeral && !canStartOver) {
    throw invalidSetting(
      "ephemeralMember must be able to move its data aside. Use dataDir, fileStorage or memoryStorage.",
    );
  }
  const identity = options.id === undefined
    ? { expect: O.fromNullable(options.expect) }
    : { claim: O.some({ id: options.id, founders }) };
  return {
    ...identity,
    isAddedByOperator: join,
    isEphemeral,
    isProgram: true,
    mayWait: mayWait(options),
    startsOver: canStartOver ? "Always" : "Never",
  };
}

/**
 * Returns `PARENT/KIND-ID-PORT`. The port separates clusters that share a working directory. It is taken from
 * `cluster`, so the name stays the same if the node later moves to another address.
 */
export function defaultDirectory(
  kind: string,
  id: NodeId | undefined,
  cluster: ReadonlyMap<NodeId, Address>,
  address: Address | undefined,
  parent = "raftfold-data",
): string {
  const listedId = id ?? [...cluster].find(([, member]) => member === address)?.[0];
  const ownAddress = cluster.get(listedId ?? 0) ?? address;
  const port = ownAddress?.split(":").at(-1);
  if (listedId === undefined) return `${parent}/${kind}-${port}`;
  // After `cluster` was reordered, the data is under another id. Missing it would start a second, empty cluster.
  const paths = [listedId, ...cluster.keys()].map((id) => `${parent}/${kind}-${id}-${port}`);
  const isOwn = (path: string, i: number): boolean => {
    const stored = O.toNullable(fileStorage(logDirectory(path)).peekIdentity?.() ?? O.none);
    return stored !== null && (i === 0 || stored.members.get(stored.id) === ownAddress);
  };
  return paths.find(isOwn) ?? paths[0];
}
