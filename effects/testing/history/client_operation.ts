// The requests and responses of simulated clients.
import type { Bytes, NodeId } from "../../../core/entry.ts";
import type { QueriedAt } from "../../machine/state_machine.ts";

/** How a client deduplicates retries: not at all (it never retries), with an idempotency key, or with a session. */
export type WriteMode = "plain" | "keyed" | "session";

/** Fields common to all operations. Timestamps are unique, in simulated nanoseconds. */
export interface OperationInfo {
  /** The operation's sequence number within the run, starting at 1. */
  readonly number: number;
  /** The client's ID. */
  readonly client: number;
  /** The invocation time. */
  readonly call: number;
  /** The completion time, or null while the outcome is unknown. */
  readonly return: number | null;
  /** True if the operation was executed, false if it certainly had no effect, null if unknown. */
  readonly ok: boolean | null;
}

/** A client's write operation. */
export interface Write<Command, Reply> extends OperationInfo {
  /** The kind of operation. */
  readonly type: "Write";
  /** How retries of this write are deduplicated. */
  readonly manner: WriteMode;
  /** The session and the write's position in it, starting at 1. Null outside a session. */
  readonly session: { readonly name: string; readonly sequence: number } | null;
  /** The command. */
  readonly command: Command;
  /** All replies received, including replies to retries. */
  readonly replies: readonly ReceivedReply<Reply>[];
}

/** A reply that a client received. */
export interface ReceivedReply<Reply> {
  /** The node that replied. */
  readonly node: NodeId;
  /** The decoded reply. */
  readonly reply: Reply;
  /** The encoded reply. */
  readonly bytes: Bytes;
}

/** A client's read operation. */
export interface Read<Query, Answer> extends OperationInfo {
  /** The kind of operation. */
  readonly type: "Read";
  /** The node that received the read. */
  readonly node: NodeId;
  /** The query. */
  readonly query: Query;
  /** The state machine's answer, or null if the read failed. */
  readonly seen: ObservedAnswer<Answer> | null;
}

/** A query's answer and the number of commands applied when it was computed. */
export interface ObservedAnswer<Answer> {
  /** The query's result. */
  readonly answer: Answer;
  /** The number of commands fully applied when the query started. */
  readonly from: number;
  /** The number of commands started when the query finished. Exceeds `from` only if it overlapped an `apply`. */
  readonly to: number;
  /** The log time passed to the query. */
  readonly at?: QueriedAt;
}

/** A write or a read. */
export type ClientOperation<Command, Reply, Query, Answer> = Write<Command, Reply> | Read<Query, Answer>;
