// What each kind of request does. `yield` waits in a queue of requests.ts, for a later turn. Unlike `await`, it lets no
// message pass between a check of the node and the step that relies on it.
import { isVoter } from "../../../core/configuration.ts";
import { type EntryId, NO_BYTES, type NodeId, type Proposal, proposal } from "../../../core/entry.ts";
import { E, O } from "../../../core/fp_ts.ts";
import { isPending, replyTo } from "../../../core/host/outcome.ts";
import type { Ticket } from "../../../core/message.ts";
import type { RejectReason } from "../../../core/outbox.ts";
import { formatValue } from "../../../core/arguments/format_value.ts";
import { reasonOf } from "../../base/reason.ts";
import type { HostFailure, HostLeader } from "./api.ts";
import type { Driver } from "./driver.ts";
import { failure, FAILURES, invalid, type Outcome } from "./failures.ts";
import type { Batch, Procedure } from "./batch.ts";

/** The reasons for which a leader rejects a proposal, and that need no message of their own. */
const REJECTIONS: Partial<Record<RejectReason, HostFailure["type"]>> = {
  TransferInProgress: "TransferInProgress",
  ConfChangePending: "ChangeInProgress",
  ConfChangeWhileJoint: "ChangeInProgress",
};

export function* waitForLeader(driver: Driver): Procedure<HostLeader> {
  while (O.isNone(driver.leader)) yield "leader";
  return E.right(driver.leader.value);
}

export function* propose(driver: Driver, batch: Batch): Procedure<void> {
  // The entries could not be stored any earlier, and meanwhile the batch grows.
  while (isLeader(driver) && driver.writes.isWriting) yield "write finished";
  if (batch.requests.size === 0) return E.right(undefined);
  const requests = [...batch.requests];
  batch.phase = "submitted";
  const appended = append(driver, batch.ticket, requests.map(({ data }) => proposal(data)));
  if (E.isLeft(appended)) return appended;
  const { index, term } = appended.right;
  // A later leader may keep only some of the entries.
  for (const [i, request] of requests.entries()) {
    const entry = { index: index + i, term };
    while (isPending(driver.applied, entry)) yield "entry applied";
    request.finish(outcomeOf(driver, entry));
  }
  return E.right(undefined);
}

export function* read(driver: Driver, batch: Batch): Procedure<unknown> {
  const index = yield* confirmRead(driver, batch);
  if (E.isLeft(index)) return index;
  while (driver.applied.index < index.right) yield "read applied";
  return yield* answerReads(driver, batch);
}

/** Gives each caller its own copy. Commands may be applied between the copies, which only makes the later ones newer. */
export function* answerReads({ copies }: Driver, batch: Batch): Procedure<unknown> {
  for (const request of batch.requests) {
    while (copies.pauseIfDue()) yield "copy allowed";
    if (!batch.requests.has(request)) continue;
    try {
      request.finish(E.right(copies.copyRead(request.select)));
    } catch (error) {
      request.finish(invalid(`The read has thrown: ${reasonOf(error)}`));
    }
  }
  return E.right(undefined);
}

/** Returns an index that includes every command that was acknowledged before the batch closed. */
export function* confirmRead(driver: Driver, batch: Batch): Procedure<number> {
  if (!isLeader(driver)) return failure("NotLeader");
  batch.phase = "closed"; // a later read may follow a write that this index does not include
  driver.give({ type: "ReadIndex", ticket: batch.ticket, context: NO_BYTES });
  while (!driver.answers.has(batch.ticket)) yield "read confirmed";
  const answer = driver.answers.get(batch.ticket);
  return answer?.type === "ReadReady" ? E.right(answer.index) : failure("NotLeader");
}

export function* transferLeadership(driver: Driver, batch: Batch, to: NodeId): Procedure<HostLeader> {
  const { node } = driver;
  if (node.role !== "leader") return failure("NotLeader");
  if (!isVoter(node.configuration, to)) return invalid(`The target must be a voter, got ${formatValue(to)}.`);
  if (O.isSome(node.own.transfer)) return failure("TransferInProgress");
  if (to === node.id) return yield* waitForLeader(driver);
  batch.phase = "submitted";
  driver.give({ type: "TransferLeader", ticket: batch.ticket, transferee: to });
  // The reducer answers only if the transfer fails.
  while (isLeader(driver) && !driver.answers.has(batch.ticket)) yield "next turn";
  const leader = yield* waitForLeader(driver);
  return E.isRight(leader) && leader.right.id === to ? leader : failure("TransferFailed");
}

export function* takeSnapshot(driver: Driver, batch: Batch): Procedure<number> {
  const { index } = driver.applied;
  batch.phase = "submitted";
  driver.snapshots.request();
  while (driver.writes.storedSnapshot < index) {
    yield "snapshot stored";
    const message = driver.snapshots.refusal;
    if (message !== null) return E.left({ type: "InvalidRequest", message, mayTakeEffect: false });
  }
  return E.right(driver.writes.storedSnapshot);
}

export function* commit(driver: Driver, batch: Batch, entry: Proposal): Procedure<unknown> {
  const appended = append(driver, batch.ticket, [entry]);
  if (E.isLeft(appended)) return appended;
  while (isPending(driver.applied, appended.right)) yield "entry applied";
  return outcomeOf(driver, appended.right);
}

/** Returns the position of the first entry. */
export function append(driver: Driver, ticket: Ticket, entries: readonly Proposal[]): Outcome<EntryId> {
  if (isLeader(driver)) driver.give({ type: "Propose", ticket, entries });
  const answer = driver.answers.get(ticket);
  if (answer?.type === "Appended") return E.right({ index: answer.first, term: driver.node.term });
  if (answer?.type === "Rejected" && answer.reason === "UncommittedSizeExceeded") return FAILURES.TooMuchUncommitted;
  const type = answer?.type === "Rejected" ? REJECTIONS[answer.reason] : undefined;
  return E.left({ type: type ?? "NotLeader", mayTakeEffect: false });
}

function outcomeOf({ applied, results }: Driver, entry: EntryId): Outcome<unknown> {
  const reply = replyTo(entry, applied, results);
  return E.isRight(reply) ? reply : FAILURES[reply.left];
}

export function isLeader({ node }: Driver): boolean {
  return node.role === "leader";
}
