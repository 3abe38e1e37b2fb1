// The protocol behind the option `forward` of `startHost`. Raft's reducer takes no part in it. Its two sides are reducers
// too, in sender.ts and leader.ts, and tests/host/forwarding_model checks them exhaustively.
//
// A leader with the option *offers* forwarding, by adding `forward: true` to its ordinary messages. A follower, the
// *sender*, then sends it numbered *batches* of commands, and repeats each until it is answered. The answer is the index
// of the batch's first entry, and the sender takes the replies from its own machine when it applies those entries. For a
// read, the sender asks for a read index, and waits until it has applied that index.
//
// Code and tests cite these rules by their names.
//
// FWD-1. A sender has one unanswered batch. The others wait unsent, and after a change of term until every earlier batch is
//        settled. So the commands that succeed keep their order.
// FWD-2. A batch names one term, and only that term's leader appends it. A leader that restarts has forgotten its answers,
//        but it never leads that term again.
// FWD-3. For each start of a member, the leader remembers the highest number and its answer, also a refusal, throughout the
//        term. It repeats that answer, drops lower numbers, and ignores nodes that are not members.
// FWD-4. A sender's id is unique across restarts, also with a seeded `random`. An answer counts only for that id and number.
// FWD-5. Entries may be applied before their answer arrives.
// FWD-6. Once an entry of a later term is applied, no more entries of a batch's term can commit. The commands that have not
//        appeared then go to the next leader, unless a snapshot has intervened. The rest are `Unknown`.
// FWD-7. A read index is confirmed after its request has arrived, and after an entry of the leader's term is applied. A read
//        is never relayed. It has no effect, so its sender repeats it at the next leader.
// FWD-8. Nothing is forwarded to a leader that has not offered it in that term.
import type { Bytes } from "../../entry.ts";
import type { Header } from "../../message.ts";

/** The limits on the requests that wait at one host, and on the uncommitted entries to which followers may add. */
export const MAX_WAITING: { readonly count: number; readonly bytes: number } = { count: 100_000, bytes: 64 * 2 ** 20 };

export interface BatchHeader extends Header {
  /** Identifies one start of the sending node. */
  readonly sender: string;
  /** Rises with each batch of that start. */
  readonly number: number;
}

/** The index of a batch's first entry, or why none of its commands was or will be appended. */
export type Answer = number | "NotLeader" | "Overloaded";

export type ProposeBatch = BatchHeader & { readonly type: "ProposeBatch"; readonly commands: readonly Bytes[] };
export type ProposeBatchResponse = BatchHeader & { readonly type: "ProposeBatchResponse"; readonly answer: Answer };
export type ReadBatch = BatchHeader & { readonly type: "ReadBatch" };
export type ReadBatchResponse = BatchHeader & { readonly type: "ReadBatchResponse"; readonly index: number };
export type BatchRequest = ProposeBatch | ReadBatch;
export type BatchResponse = ProposeBatchResponse | ReadBatchResponse;
export type BatchMessage = BatchRequest | BatchResponse;

/** Whether two messages are copies of one batch, or a batch and its answer (FWD-4). */
export function isSameBatch(a: BatchHeader, b: BatchHeader): boolean {
  return a.sender === b.sender && a.number === b.number;
}

export function bytesOf(commands: readonly Bytes[]): number {
  return commands.reduce((sum, { length }) => sum + length, 0);
}
