// The public types of `startHost`.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Options } from "../../../core/options.ts";
import type { Step } from "../../../core/step.ts";
import type { Clock } from "../../base/clock/clock.ts";
import type { HostMachine } from "../../machine/machine_types.ts";
import type { Random } from "../../base/random/random.ts";
import type { HostStorage } from "../storage/storage.ts";

/** The options of `startHost`. An unknown option is refused. */
export interface StartHostOptions<State = undefined, Command = never, Reply = never> {
  /** The node's id, a positive integer. A node that has lost its storage needs a new one. */
  readonly id: NodeId;
  /** The cluster's first voters. Pass the same ids at every start, also to a node that joins later. */
  readonly voters: readonly NodeId[];
  /** The node's own storage. The host closes it. */
  readonly storage: HostStorage;
  /** Sends plain JSON to the `receive` of node `to`. If it throws or rejects, the message is lost, which is safe. */
  readonly send: (to: NodeId, message: unknown) => unknown;
  /** The state machine, which must be the same on all nodes. Default: none, so the host only elects a leader. */
  readonly machine?: HostMachine<State, Command, Reply>;
  /**
   * Whether the host stops if its state differs from what it had before a restart, or from what the other members have. With
   * false, it deletes the hashes of its state, and takes none. Default: true.
   */
  readonly strictReplay?: boolean;
  /** Called whenever the host's `leader` changes, also when the host stops. If it throws, the host stops. */
  readonly onLeaderChange?: (leader: Option<HostLeader>) => unknown;
  /**
   * Called with the machine's state after commands or a snapshot have been applied. Commands that are applied together cause
   * one call. It gets the live state, so do not modify or keep it. If it throws or rejects, the host stops.
   */
  onStateChange?(state: State): unknown;
  /**
   * The size of the largest message that `send` may get, in UTF-8 bytes of its JSON, and at least 1,024. Larger messages travel
   * in parts. Default: `Infinity`.
   */
  readonly maxMessageBytes?: number;
  /** Called with each warning. If it throws or rejects, the host stops. Default: `console.warn`. */
  readonly onWarning?: (message: string) => unknown;
  /**
   * Whether `propose` and `read` work at every member. They then wait for a leader, which needs this option too, and
   * survive its replacement wherever that is safe. Default: false, so they fail with `NotLeader` on other nodes.
   */
  readonly forward?: boolean;
  /** The milliseconds between ticks. Without a leader, an election starts after 10 to 20 ticks. Default: 100. */
  readonly tickMs?: number;
  /**
   * The number of entries between snapshots, or `Infinity`. By default, a snapshot is taken after 10,000 entries or 32 MiB,
   * but only once the new entries are as large as the last snapshot.
   */
  readonly snapshotEvery?: number;
  /**
   * The reducer's options. Those that need leases, reports of health or the reducer's own forwarding are refused. By default, `preVote`,
   * `checkQuorum` and `exchangeCommit` are on, and `maxSizePerMsg` is 100,000.
   */
  readonly raft?: Partial<Options>;
  /** The timers. Tests pass a `SimulatedClock`. Default: those of the runtime. */
  readonly clock?: Pick<Clock, "after">;
  /** The randomness of election timeouts. Tests pass `seededRandom(seed)`. Default: `Math.random`. */
  readonly random?: Pick<Random, "next">;
  /** The reducer. To record a message log, pass the `step` of `recordLog`. */
  readonly step?: (node: Node, message: Message) => Step;
}

/** The leader as one node sees it. It may already have been replaced. */
export interface HostLeader {
  /** The leader's id. */
  readonly id: NodeId;
  /** Each leader has a higher term than all earlier ones, so a resource can use the term as a fence. */
  readonly term: number;
}

/** The options of one request. */
export interface HostRequestOptions {
  /** The milliseconds to wait, or `Infinity`. Default: five election timeouts, and at least 5,000. */
  readonly timeoutMs?: number;
  /** Ends the wait. It cannot withdraw an entry that is already in the log. */
  readonly signal?: AbortSignal;
}

/** Why a request has no result. */
export interface HostFailure {
  /** The kind of failure. `docs/reference/start-host.md` explains each. */
  readonly type:
    | "NotLeader"
    | "InvalidRequest"
    | "Overloaded"
    | "ChangeInProgress"
    | "TransferInProgress"
    | "TransferFailed"
    | "Replaced"
    | "Unknown"
    | "Unconfirmed"
    | "Suspended"
    | "Timeout"
    | "Aborted"
    | "Stopped";
  /** False if the request has had no effect and never will. If true, a retry may apply a command twice. */
  readonly mayTakeEffect: boolean;
  /** The leader, if this node knows one. */
  readonly leader: Option<HostLeader>;
  /** What happened, and what to do. */
  readonly message: string;
  /** For a `Timeout`, the last error of `send` while the request waited, if there was one. */
  readonly cause?: unknown;
}

/**
 * A running host. Its requests never reject. Only the leader changes members and transfers, and without the option
 * `forward` only the leader proposes and reads. `await using` calls `close`.
 *
 * ```ts
 * import { assert, assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { memoryHostStorage, type RunningHost, startHost } from "@raftfold/raftfold/host";
 *
 * const hosts: RunningHost<number, number, string>[] = [];
 * const send = (to: number, message: unknown) => hosts[to - 1]?.receive(message);
 * const machine = { initial: 0, apply: (total: number, add: number) => [total + add, "added"] as const };
 * for (const id of [1, 2]) hosts.push(await startHost({ id, voters: [1], storage: memoryHostStorage(), send, machine }));
 * const [host] = hosts;
 * assert(host && E.isRight(await host.waitForLeader({ timeoutMs: 30_000 })));
 *
 * assertEquals(await host.propose(5), E.right("added"));
 * assertEquals(await host.read(), E.right(5));
 * assert(E.isRight(await host.takeSnapshot()));
 *
 * assert(E.isRight(await host.changeMembers({ addLearners: [2] })));
 * assert(E.isRight(await host.changeMembers({ addVoters: [2] }))); // once node 2 has caught up
 * assert(E.isRight(await host.transferLeadership(2)));
 * const refused = await host.propose(1);
 * assert(E.isLeft(refused) && refused.left.type === "NotLeader" && !refused.left.mayTakeEffect);
 * for (const one of hosts) await one.close();
 * ```
 */
export interface RunningHost<State = undefined, Command = never, Reply = never> {
  /** The node's id. */
  readonly id: NodeId;
  /** The reducer's current, immutable state, with `role`, `term`, `applied` and `configuration`. */
  readonly node: Node;
  /** The machine's live state, which may lag behind the cluster. Do not modify it, and expect later commands to. */
  readonly state: State;
  /** The leader that this node knows. None once the host has stopped. */
  readonly leader: Option<HostLeader>;
  /**
   * Resolves after `close`, and rejects if an error has stopped the host. Unless you handle that rejection, the runtime
   * reports it as uncaught. In both cases, the storage has been closed.
   */
  readonly stopped: Promise<void>;
  /** Handles a peer's message, and never throws. Returns false if the message is invalid or for another node. */
  receive(message: unknown): boolean;
  /** Waits until this node knows a leader. */
  waitForLeader(options?: HostRequestOptions): Promise<Either<HostFailure, HostLeader>>;
  /** Replicates a command, and returns a copy of the machine's reply. */
  propose(command: Command, options?: HostRequestOptions): Promise<Either<HostFailure, Reply>>;
  /** Like `read()`, but copies only the result of `select`, which must not change the state. Use it if the state is large. */
  read<Part>(select: (state: State) => Part, options?: HostRequestOptions): Promise<Either<HostFailure, Part>>;
  // This overload is the last, because `ReturnType` and a function that takes `host.read` see only that one.
  /** Returns a copy of a state that includes every command that was acknowledged before the call. */
  read(options?: HostRequestOptions): Promise<Either<HostFailure, State>>;
  /**
   * Makes all changes atomically, and returns the new members once it is safe to stop the removed nodes. `addVoters`
   * also promotes learners, and `addLearners` also demotes voters. Repeating a change is harmless.
   */
  changeMembers(
    changes: {
      readonly addVoters?: readonly NodeId[];
      readonly addLearners?: readonly NodeId[];
      readonly remove?: readonly NodeId[];
    },
    options?: HostRequestOptions,
  ): Promise<Either<HostFailure, ConfigurationIds>>;
  /** Makes the voter `to` the leader. For at most one election timeout, proposals fail, or with `forward` wait. */
  transferLeadership(to: NodeId, options?: HostRequestOptions): Promise<Either<HostFailure, HostLeader>>;
  /** Replaces the applied entries in this node's storage by a snapshot, and returns its index. */
  takeSnapshot(options?: HostRequestOptions): Promise<Either<HostFailure, number>>;
  /** Ends all requests and timers, finishes the writes, and closes the storage. Errors are reported by `stopped`. */
  close(): Promise<void>;
  // Only a doc comment reaches the declarations of the npm package, so the directive is in one.
  /** Calls `close`.
   * @ts-ignore A project with the target ES2022 lacks this symbol. */
  [Symbol.asyncDispose](): Promise<void>;
}
