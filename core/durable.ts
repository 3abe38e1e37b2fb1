// Handles the host's reports that writes are durable and that entries are applied.
import { campaignEarly } from "./campaign.ts";
import { type Draft, draft, draftLeader } from "./draft.ts";
import { isWhole } from "./entry.ts";
import { forgetRecovered } from "./facts.ts";
import { O } from "./fp_ts.ts";
import { fault, type Handled, noEffects, refuse } from "./handled.ts";
import type { Log } from "./log.ts";
import type { Applied, Persisted } from "./message.ts";
import type { Node } from "./node.ts";
import { proposeAutoLeave } from "./propose.ts";
import { retryTimeoutNow } from "./transfer.ts";

/** Advances `stable` after a write and all earlier writes have become durable. */
export function stepPersisted(node: Node, message: Persisted): Handled {
  const { term, last, snapshot } = message;
  if (!isWhole(last.index)) return refuse(node, { type: "NotAWholeNumber" });
  if (term > node.term) return fault(node, { type: "PersistedFromTheFuture", term });
  // Ignore entries reported for an older term: they may have been overwritten since, even by entries with the same
  // index and term (the ABA problem). A snapshot report is valid in any term.
  const stored = term === node.term && last.index > node.stable && node.log.matches(last.index, last.term);
  if (!stored && O.isNone(snapshot)) return noEffects(node);
  const after = draft(node);
  if (stored) after.stable = last.index;
  if (O.isNone(snapshot)) return noEffects(forgetRecovered(after));
  if (!isWhole(snapshot.value)) return refuse(node, { type: "NotAWholeNumber" });
  if (snapshot.value > node.commit) return outOfRange(node, snapshot.value);
  if (O.isSome(node.pendingSnapshot) && node.pendingSnapshot.value.index === snapshot.value) {
    after.pendingSnapshot = O.none;
  }
  return applyTo(draft(forgetRecovered(after)), snapshot.value);
}

/** Advances the applied index. */
export function stepApplied(node: Node, message: Applied): Handled {
  const { index } = message;
  if (!isWhole(index)) return refuse(node, { type: "NotAWholeNumber" });
  if (index > node.commit) return outOfRange(node, index);
  if (node.role !== "leader") return applyTo(draft(node), index);
  const after = draftLeader(node);
  // An estimate: this also subtracts entries from earlier leaders, which were never added.
  const uncommitted = node.own.uncommittedSize - payloadBetween(node.log, node.applied, index);
  after.own.uncommittedSize = Math.max(uncommitted, 0);
  return applyTo(after, index);
}

function applyTo(after: Draft<Node>, index: number): Handled {
  after.applied = Math.max(after.applied, index);
  if (after.role === "leader") return proposeAutoLeave(after);
  // Either kind of campaign may have waited for a configuration change to be applied.
  return O.isSome(after.election.timeoutNow) ? retryTimeoutNow(after) : campaignEarly(after);
}

function payloadBetween(log: Log, from: number, to: number): number {
  let bytes = 0;
  for (let index = Math.max(from, log.snapshot.index) + 1; index <= to; index++) bytes += log.at(index).data.length;
  return bytes;
}

function outOfRange(node: Node, index: number): Handled {
  return fault(node, { type: "AppliedOutOfRange", index, applied: node.applied, commit: node.commit });
}
