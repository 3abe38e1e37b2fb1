// The ability `managed` of a machine (`abilities.ts`). raftfold's own adapters have it, because they run a user's rules on a state that
// raftfold manages. It lets a node hash that state, and switch the rules to another version.
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../core/entry.ts";
import type { Hashable, MarkKind } from "../../core/marks/mark.ts";
import type { Switch } from "../../core/releases/rollout.ts";
import type { TimeSlice } from "../base/clock/clock.ts";
import type { Codec } from "./codec.ts";
import type { SystemRecord } from "./system_record.ts";

/**
 * A node calls `adopt` first, then `whyUnusable`, `begin`, and `attach` before it applies any entry.
 *
 * @internal
 */
export interface ManagedMachine {
  /**
   * Adapts to the object that the node has got. The manual lets a program spread a machine into it, and add or replace
   * methods, so only a comparison of the two shows what the machine may still rely on.
   */
  adopt(wrapper: object): void;
  /** Why no node can start with this machine, or null. */
  whyUnusable(): string | null;
  /** The most commands that the next batch may have. */
  readonly maxBatchCommands: number;
  /**
   * Says where the log stands: at a start, before a snapshot is restored, and at the entry that founds a cluster. A machine
   * in memory drops its state. Throws if the program lacks the version.
   */
  begin(origin: Origin): void;
  attach(node: ManagingNode): void;
  /** Call at each tick of `ms`. */
  tick(ms: number): void;
  /** Releases the machine's files, once its node has stopped or has failed to start. Never rejects. */
  close?(): Promise<void>;
  /** Copies a command or a reply, so that its holders cannot change it for each other. */
  copy<A>(value: A): A;
  /** Present if a majority must confirm each result. The replies of such a machine are not compared. */
  readonly rows?: HashedRows;
  /** The index of the command that has hung or crashed the earlier processes of this node, or 0. */
  readonly stuckAt?: number;
  /** Whether a snapshot has replaced a stored state since the last call. */
  wasReplaced?(): boolean;
  /** Whether another program has written to the state since the last call. */
  wasEdited?(): boolean;
  /**
   * A cheaper `snapshot` for a reader that takes every chunk promptly, because the state cannot reuse space meanwhile. A
   * chunk is transient: it is valid only until the next is requested. Returns null if the program has replaced `snapshot`.
   */
  promptSnapshot?(): AsyncIterable<Bytes> | null;
  /** Whether `restore` accepts transient chunks. A new buffer for each costs more than writing it to a file. */
  restoresTransientChunks?(): boolean;
  /**
   * A cheaper `digest` with the same result, for a comparison outside the schedule. It leaves the search for some damage to
   * the regular one. Returns null if the program has replaced `digest`.
   */
  quickDigest?(): Promise<string> | null;
  /** Present if the state is a database, which can keep traces of deleted data. */
  readonly scrubber?: Scrubber;
  /** Null if the state has no marks, except for those of a `digest`. */
  readonly marking: Marking | null;
  /** Null for a machine without a version. */
  readonly versions: MachineVersions | null;
}

/**
 * What the cluster record says about the machine.
 *
 * @internal
 */
export interface Origin {
  /** The version in force, or 0 if the log has named none. */
  readonly machineVersion?: number;
  /** Whether the cluster has begun with an exact copy of `initial`. */
  readonly hasExactInitial?: boolean;
}

/**
 * The rows that a machine's commands change (docs/maintainers/confirmation.md).
 *
 * @internal
 */
export interface HashedRows {
  /** Call once after each batch, with the indexes of its commands. Returns a safe integer for the changes of each. */
  takeHashes(indexes: readonly number[]): readonly number[];
  /** Keeps the uncommitted commands from being stored. The machine then throws `error` until a snapshot is restored. */
  abandon(error: Error): void;
}

/**
 * Why the rows of a report must not leave the node.
 *
 * @internal
 */
export interface UnconfirmedRead {
  readonly type: string;
}

/** @internal */
export interface Scrubber {
  /** The last argument of `scrub`, or 0. It is stored in the database, so a copy in a snapshot has it too. */
  scrubbed(): number;
  /** Replaces the database by an equal one without any trace of deleted data. Call it between batches, which then wait. */
  scrub(erasure: number): Promise<void>;
  /** The paths of the databases that were set aside for the operator. */
  keptFiles(): readonly string[];
}

/** @internal */
export interface Marking {
  /** How the version in force stores its state. */
  readonly state: Hashable["state"];
  /** Captures the state before it returns, and resolves with null if it cannot hash it. */
  hash(kind: MarkKind, index: number): Promise<string | null>;
  /** Returns another machine with the same rules and no state yet, for a second replay of the log. */
  twin(): object;
}

/**
 * The versions of a machine. A method throws if it needs a version that the program lacks.
 *
 * @internal
 */
export interface MachineVersions {
  /** In ascending order. */
  readonly all: readonly number[];
  /** The version that applies the next command. It is 0 until the log has named one. */
  readonly inForce: number;
  /**
   * Migrates the state. No query or command may overlap with this. A machine with `durability` stores `entry` in the same
   * transaction.
   */
  switchTo(change: Switch & SqlSwitch & { readonly time: number }, entry?: SwitchEntry): Promise<void>;
  /**
   * Rejects with a sentence if the migration of the present state fails, or is not deterministic. The state stays unchanged.
   * The node calls it between batches, and continues to apply them unless the machine holds them back.
   */
  rehearse(to: number, time: number): Promise<void>;
  /** The final trial, on the very state that all nodes will migrate. It is called like `rehearse`. */
  trySwitch(to: number, time: number): Promise<void>;
  /** The time of the last final trial, until the state changes. `trySwitch` does not repeat its work for that time. */
  readonly triedTime?: number;
  /** What the entry of the switch records about the last final trial that has passed. */
  readonly triedSql?: SqlSwitch;
  /**
   * A hash that is the same on all nodes that migrate to the same state, or null if there is none. Call it after `trySwitch`,
   * unless the machine has `durability`.
   */
  hashMigration(to: number): Promise<string | null>;
  /** The source of the migrations to the newest version, by which a node recognizes one that has crashed its process. */
  readonly migrationSource?: string;
  /** Present if a query may need a migrated copy of the state. */
  readonly view?: MigratedView;
  /** The codec with which the version in force decodes commands. */
  codec(): Codec<unknown>;
  /** Whether only the newest version knows this command. */
  isTooNew(command: unknown): boolean;
}

/**
 * What the switch of a machine in SQLite records from cluster version 11.
 *
 * @internal
 */
export interface SqlSwitch {
  /** The edition of the rules for SQL (`sqlite/sql/edition.ts`). */
  readonly edition?: number;
  /** A hash of the scripts that the switch runs. */
  readonly scriptsHash?: string;
}

/**
 * The log entry of a switch.
 *
 * @internal
 */
export interface SwitchEntry {
  readonly index: number;
  /** The system records that it changes. */
  readonly records: readonly SystemRecord[];
}

/**
 * The state as the newest version would have it, for the queries of a program whose version in force has no `query`.
 *
 * @internal
 */
export interface MigratedView {
  /** Whether a query at this log time would have to migrate the state first, which blocks the node. */
  isStale(time: number): boolean;
  /** Does that work in slices. No command may overlap with it. */
  refresh(time: number): Promise<void>;
}

/**
 * What a running node offers its machine.
 *
 * @internal
 */
export interface ManagingNode {
  /** Whether every member hashes only the stored values of a SQLite database, as of the applied index. */
  hashesStoredValues(): boolean;
  /** Whether every member knows the editions of the rules for SQL, as of the applied index. */
  hasSqlEditions(): boolean;
  /** Whether the cluster confirms results, as of the applied index. */
  hashesRows(): boolean;
  /** Whether the command at this index of the running batch must fail without being run. */
  isAbandoned(index: number): boolean;
  /** Whether the replay after a start has yet to reproduce what the node had computed before. */
  isCheckingReplay(): boolean;
  /** Call before a long read. Call the result after it, to wait until a majority has confirmed what was read. */
  followState(): (options: { readonly signal?: AbortSignal }) => Promise<Either<UnconfirmedRead, void>>;
  /** The log time that an entry would get now. It needs no message, and no write. */
  presentTime(): number;
  /** Keeps the state as it is until the returned function is called. Heartbeats, writes to the log and queries continue. */
  holdBatches(): () => void;
  newSlice(): Pick<TimeSlice, "isOver" | "pause">;
  /** Logs a sentence about a mistake in the program, as an error. */
  report(problem: string): void;
  warn(message: string): void;
}

/** Only a version of the machine that is not in force has the query, so its caller may retry after the rollout. */
export class QueryNotReleased extends Error {}
