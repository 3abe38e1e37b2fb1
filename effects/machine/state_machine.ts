// The interface of a replicated state machine (§2). Every node applies the same commands in the same order.
import type { Bytes } from "../../core/entry.ts";
import type { ABILITIES } from "../base/abilities.ts";
import { Problem, recognizeAcrossCopies } from "../base/problem.ts";
import type { MachineAbilities } from "./abilities.ts";
import type { Codec } from "./codec.ts";
import type { SystemRecord } from "./system_record.ts";

export type { Codec, SystemRecord };

/**
 * Committed commands, in order.
 *
 * @category State machines
 */
export interface Batch<Command, Reply> {
  /** The commands to apply. Empty if only the index, the time or system records have changed. */
  readonly commands: readonly Command[];
  /** The log index of each command. A node always sets it; tests may omit it. */
  readonly indexes?: readonly number[];
  /** The index of the last log entry that the batch covers. */
  readonly index: number;
  /**
   * The log time of these commands in Unix milliseconds, the same on every node. It follows a majority of the voters'
   * clocks and decreases only on `RaftNode.resetTime`. It is 0 while a member runs a release without log time. A node
   * always sets it; tests may omit it.
   */
  readonly time?: number;
  /**
   * Whether the batch's first entry carries a timestamp. Such an entry starts a batch on every node, whereas other batch
   * boundaries vary, so cleanup that runs at the start of stamped batches keeps replicas identical.
   */
  readonly stamped?: boolean;
  /**
   * Returns the system records that this batch changes, given its replies. Call it at most once. A durable state
   * machine must store the records and `index` in the same transaction as the commands' effects.
   */
  records(replies: readonly Reply[]): readonly SystemRecord[];
}

/**
 * A replicated state machine. Commands change it and queries read it. `apply` must be deterministic: use `batch.time`
 * instead of a clock, and no randomness. If `apply` or `restore` throws, the node stops because its state is unknown.
 *
 * @example A counter
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as t from "io-ts";
 * import { jsonCodec, type StateMachine } from "@raftfold/raftfold";
 *
 * function counter(): StateMachine<number, number, null, number> {
 *   let sum = 0;
 *   return {
 *     codec: { command: jsonCodec(t.number), reply: jsonCodec(t.number) },
 *     apply: ({ commands }) => commands.map((by) => sum += by),
 *     query: () => sum,
 *     async *snapshot() {
 *       yield new TextEncoder().encode(`${sum}`);
 *     },
 *     async restore(chunks) {
 *       for await (const chunk of chunks) sum = Number(new TextDecoder().decode(chunk));
 *     },
 *   };
 * }
 *
 * assertEquals(counter().apply({ commands: [2, 3], index: 1, records: () => [] }), [2, 5]);
 * ```
 *
 * @category State machines
 */
export interface StateMachine<Command, Reply, Query = unknown, Answer = unknown> extends WatchHooks<Reply> {
  /** Encodes commands for the log, and replies for the session cache and for clients. */
  readonly codec: { readonly command: Codec<Command>; readonly reply: Codec<Reply> };
  /** Applies commands and returns a reply for each. */
  apply(batch: Batch<Command, Reply>): readonly Reply[] | Promise<readonly Reply[]>;
  /**
   * Reads the state once it is recent enough for the requested consistency. A query never overlaps `apply` or
   * `restore`, even if either is asynchronous, so a slow query delays writes. If it throws, the read is rejected.
   */
  query(query: Query, at?: QueriedAt): Answer | Promise<Answer>;
  /**
   * Returns the log time of the state machine's next deadline, such as an expiry, or null. If there are no writes by
   * then, the leader advances log time, and `apply` is called with a possibly empty batch. Returning too early a time
   * is harmless.
   */
  due?(): number | null;
  /**
   * Selects the reply that `RaftNode.watch` delivers with a command. Return undefined (the default) to deliver only the
   * command, or null to suppress the event. It must be deterministic, and the result should be small because it is kept
   * in memory.
   */
  toWatchers?(command: Command, reply: Reply): Reply | null | undefined;
  /**
   * Streams a consistent copy of the current state. `apply` continues meanwhile and must not affect the stream. The
   * first chunk is requested immediately, so a generator that starts by copying its state is safe. The node exhausts
   * the iterator or calls `return`.
   */
  snapshot(): AsyncIterable<Bytes>;
  /**
   * Replaces the whole state with a snapshot from any node. A durable state machine must also store `at`. Chunks larger
   * than 1 MiB arrive split into 1 MiB pieces.
   */
  restore(chunks: AsyncIterable<Bytes>, at: Restored): Promise<void>;
  /**
   * Present if the state machine persists its own state. Otherwise it is rebuilt from a snapshot and the log at
   * startup.
   */
  readonly durability?: Durability;
  /**
   * Whether `command` can make the state larger. While a voter's disk is nearly full, such commands are rejected as
   * `DiskFull`, and the others can free space. Default: every command can.
   */
  mayGrow?(command: Command): boolean;
  /**
   * Whether a batch must end with this command. Batches are limited by the size of their commands, so return true for
   * one whose writes or reply can be much larger. Default: false.
   */
  endsBatch?(command: Command): boolean;
  /** Merges commands that are proposed together into one log entry. Default: one entry per command. */
  readonly merging?: CommandMerging<Command, Reply>;
  /**
   * Returns a short hash of the state, which replicas compare at the same log index. A replica that differs from a
   * majority is rebuilt from a peer. Equal states must have equal digests. Like `snapshot`, it must capture the state
   * before its first `await`. Default: replies are compared, and a difference is only reported.
   */
  digest?(): string | Promise<string>;
  /**
   * Only the machines that raftfold creates have this part. A wrapper must pass it on, as a spread does.
   *
   * @internal
   */
  readonly [ABILITIES]?: MachineAbilities;
}

/**
 * Thrown by a state machine that finds its stored state corrupt. The node stops serving that state, fetches a snapshot
 * from a peer and passes it to `restore`.
 *
 * @category State machines
 */
export class StateCorruption extends Problem {
  /** The name of the error. */
  override name = "StateCorruption";
}
recognizeAcrossCopies(StateCorruption, "StateCorruption");

/** The context of a query. */
export interface QueriedAt {
  /** The log time of the last applied entry, in Unix milliseconds. */
  readonly time: number;
}

/** The metadata of a snapshot that is being restored. */
export interface Restored {
  /** The index of the last entry that the snapshot includes. */
  readonly index: number;
  /** All system records at that index. */
  readonly records: readonly SystemRecord[];
  /**
   * True if the snapshot replaces corrupt or diverged state, which may include a half-applied batch. A durable state
   * machine should keep a copy of that state for the operator.
   */
  readonly isRepair?: boolean;
}

/** The additional interface of a state machine that persists its own state. */
export interface Durability {
  /** The applied index recovered when the state machine was opened, or 0 if it is new. */
  readonly index: number;
  /** The system records recovered with that state. */
  readonly records: readonly SystemRecord[];
  /** True if the state machine is empty because it found its files corrupt. The node then rebuilds it. */
  readonly wasCorrupt?: boolean;
  /** Describes the damage that the state machine found when it was opened. The node logs each as a warning. */
  readonly notices?: readonly string[];
  /** Returns the highest applied index that would survive a power failure. */
  durable(): number;
  /** Makes all applied batches durable without blocking the event loop, and resolves with the durable index. */
  sync(): Promise<number>;
  /** Returns the bytes that the state takes on disk, which size the node's disk reserve. Default: the last snapshot's. */
  size?(): number;
}

/**
 * Lets a node merge adjacent proposals into one log entry, which is cheaper to replicate and apply. Commands with an
 * idempotency key or a session are never merged. Watchers see the merged command.
 */
export interface CommandMerging<Command, Reply> {
  /**
   * The command's approximate size in bytes, or null if it must not be merged. A mergeable command is encoded when it is
   * submitted, so callers must not mutate it after `propose`.
   */
  sizeOf(command: Command): number | null;
  /** Returns one command with the same effect as applying two or more `commands` in order. */
  merge(commands: readonly Command[]): Command;
  /** Returns one reply for each of `commands`, given the reply to the merged command. */
  split(reply: Reply, commands: readonly Command[]): readonly Reply[];
}

/** Optional methods of a state machine that add to its watch events. */
export interface WatchHooks<Reply> {
  /**
   * Called after each batch that starts with a timestamp. Returns a deterministic description of what that timestamp
   * expired, which watchers receive as `expired`, or undefined if nothing expired.
   */
  expiredToWatchers?(): Reply | undefined;
  /** The approximate size in bytes of a value kept for watchers. The oldest are dropped beyond 32 MiB. Default: 0. */
  watchedBytes?(reply: Reply): number;
}
