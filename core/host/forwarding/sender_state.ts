// The state, inputs and effects of the reducer that forwards a node's requests to the leader (`sender.ts`).
// `protocol.ts` has the rules, which are cited as FWD-n.
//
// Requests travel in *batches*. The *shell*, the code that runs the reducer, names each batch by a *ticket*, and
// tickets rise in the order of the calls. A command is *settled* once its caller can be told its outcome. A batch that
// has provably had no effect is *returned* to the shell, which submits it again.
import type { Bytes } from "../../entry.ts";
import type { E } from "../../fp_ts.ts";
import type { Ticket } from "../../message.ts";
import type { Results } from "../outcome.ts";
import type * as Q from "../queue.ts";
import type { BatchHeader, BatchRequest, BatchResponse, ProposeBatch, ReadBatch } from "./protocol.ts";
import type * as repeat from "./repeat.ts";
import { type LeaderMessage, type Learned, routeOf } from "./route.ts";
import type { View } from "./view.ts";
import type { Watch } from "./watch.ts";

/** A node's batches of commands are in this order: `appended`, `proposing`, `returned`, and then the new ones. */
export interface SenderState extends Learned {
  /** Unique across restarts (FWD-4). */
  readonly id: string;
  /** The number of the last message. Each new batch gets the next one. */
  readonly lastNumber: number;
  /** The batches whose place in a leader's log is known. They and `proposing` all have the same term. */
  readonly appended: Q.Queue<Appended>;
  /** The one batch that waits for the leader's answer. Its `watch` follows the log, in case that answer is lost. */
  readonly proposing: (Unanswered<ProposeBatch> & { readonly watch: Watch }) | null;
  /** The batches that have provably had no effect, and must be proposed again. */
  readonly returned: Q.Queue<Batch>;
  /** The one batch of reads that waits for its index. */
  readonly reading: Unanswered<ReadBatch> | null;
  /** The measured delay of the link to the leader, which decides when to repeat a message. */
  readonly link: repeat.Link;
}

export interface Batch {
  readonly ticket: Ticket;
}

export interface Appended extends Batch {
  readonly term: number;
  /** The index of the first command. */
  readonly first: number;
  readonly count: number;
  /** The number of commands that have their outcome. */
  readonly settled: number;
}

/** A message that is repeated until it is answered or abandoned. */
interface Unanswered<Message> extends Batch {
  readonly message: Message;
  readonly attempts: repeat.Attempts;
}

export type SenderInput =
  | { readonly type: "Propose"; readonly view: View; readonly ticket: Ticket; readonly commands: readonly Bytes[] }
  | { readonly type: "Read"; readonly view: View; readonly ticket: Ticket }
  /** This node, as the leader, has appended a batch. */
  | { readonly type: "Appended"; readonly batch: Omit<Appended, "settled"> }
  /**
   * No request of a batch waits any longer. Of `appended` and `returned`, only the oldest batch is removed, because a search for
   * each would take quadratic time. So give this input again when `oldestAppended` or `nextReturned` names such a batch.
   */
  | { readonly type: "Abandon"; readonly ticket: Ticket }
  /** Raft is about to handle a message of a leader. */
  | { readonly type: "Heard"; readonly view: View; readonly message: LeaderMessage }
  | { readonly type: "Response"; readonly view: View; readonly response: BatchResponse }
  /** The view may have changed. `results` has the entries that were applied since the last such input. */
  | { readonly type: "Advance"; readonly view: View; readonly results: Results }
  | { readonly type: "Tick"; readonly view: View };

/** Why a request has had no effect, and never will. */
export type Refusal = "Unsupported" | "Removed" | "Overloaded";

/** Why the outcome of a command is unknown. */
export type Doubt = "InSnapshot" | "AnswerLost" | "SentBeforeRemoval";

export type SenderEffect =
  | { readonly type: "Send"; readonly message: BatchRequest }
  /** Propose the commands to this node's Raft. Report `Appended` before any other input, or fail the batch. */
  | { readonly type: "Append"; readonly ticket: Ticket; readonly commands: readonly Bytes[] }
  /** End the command at this position of its `Propose`. */
  | {
    readonly type: "Settle";
    readonly ticket: Ticket;
    readonly position: number;
    readonly outcome: E.Either<Doubt, unknown>;
  }
  | { readonly type: "Refuse"; readonly ticket: Ticket; readonly why: Refusal }
  /** The remaining requests of the batch have had no effect so far. Submit them again when that is allowed. */
  | { readonly type: "Return"; readonly ticket: Ticket }
  /** Answer the reads once this index is applied. */
  | { readonly type: "ReadAt"; readonly ticket: Ticket; readonly index: number };

export type SenderStep = readonly [SenderState, readonly SenderEffect[]];

/** Whether a message went to the node's current leader, in the current term. */
export function isCurrent(state: SenderState, view: View, { term, to }: BatchHeader): boolean {
  return view.term === term && routeOf(view, state) === to;
}

/** Runs another step on the resulting state, and joins the effects of both. */
export function andThen([state, outbox]: SenderStep, next: (state: SenderState) => SenderStep): SenderStep {
  const [after, effects] = next(state);
  return [after, effects.length === 0 ? outbox : [...outbox, ...effects]];
}
