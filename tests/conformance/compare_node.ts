// Compares a node with the recorded state, by converting it to the recorded form. Fields that the node's role lacks are
// skipped, because a role change resets them.
//
// The states were equal before the step, so a large field is also skipped if it is the same object as before and the
// recorded delta does not mention it.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { isLearner } from "../../core/configuration.ts";
import { proposal } from "../../core/entry.ts";
import { listInflights } from "../../core/inflights.ts";
import {
  type Entry,
  type Leader,
  Log,
  type Node,
  type Outbox,
  type Progress,
  type ReadRequest,
  type Snapshot,
  start,
} from "../../core/mod.ts";
import { toBase64 } from "../../effects/base/bytes.ts";
import { compareMessages, type MessageFields, toMessageFields } from "./compare_outbox.ts";
import type { Differences } from "./difference.ts";
import {
  describeEntry,
  type RunCache,
  toRecordedConfig,
  toRecordedId,
  toRecordedSnapshot,
  toSnapshot,
} from "./entries.ts";
import type { ExpectedLog, ExpectedState } from "./expected.ts";
import type { RecordedInit } from "./recorded.ts";
import type { RecordedMessage, RecordedSnapshot } from "./recorded_message.ts";
import type { RecordedDelta, RecordedProgress } from "./recorded_state.ts";
import { progressMismatch, toOptions } from "./to_node.ts";

/** A node after a step, and the recorded state to compare it with. */
export interface ComparedStep {
  /** The node before the step, which matches the previous recorded state. Absent if there was no step. */
  readonly before?: Node;
  readonly after: Node;
  readonly set: RecordedDelta;
  /** The recorded state after the step. */
  readonly expected: ExpectedState;
  /** The randomized election timeouts that etcd chose in this step, if any. */
  readonly drew: readonly number[];
  readonly cache: RunCache;
}

/** Adds each difference between the node and the recorded state to `found`. */
export function compareNode(step: ComparedStep, found: Differences): void {
  const { after, before, cache, expected, set } = step;
  const { configuration } = after;
  for (const field of ["id", "term", "role", "commit", "applied", "electionElapsed"] as const) {
    found.same(field, expected[field], after[field]);
  }
  found.same("vote", expected.vote, toRecordedId(after.vote));
  found.same("lead", expected.lead, toRecordedId(after.lead));
  if (after.options !== before?.options || set.options !== undefined) {
    for (const [name, value] of Object.entries(toOptions(expected.options))) {
      found.same(`options.${name}`, value, Reflect.get(after.options, name));
    }
  }
  compareSnapshot("snapshot", expected.snapshot, after.snapshot, found);
  compareTimeout(step, found);
  compareLog(after, expected.log, found);
  if (configuration !== before?.configuration || set.config !== undefined) {
    found.same("config", expected.config, toRecordedConfig(configuration));
  }
  found.same("isLearner", expected.isLearner, isLearner(configuration, after.id));
  const mismatch = progressMismatch(expected.progress, configuration);
  if (mismatch !== undefined) found.add("progress", `the recording has ${mismatch}`, configuration.members);
  if (after.heldReads !== before?.heldReads || set.pendingReadIndex !== undefined) {
    compareRequests("pendingReadIndex", expected.pendingReadIndex, after.heldReads, cache, found);
  }
  if (after.role !== expected.role || after.role === "follower") return;
  if (after.role === "leader") compareLeader(after, step, found);
  else found.sameByNode("votes", expected.votes, after.own.map(({ from, granted }) => [from, granted]));
}

/** etcd picks a timeout at the reset, and the reducer at the next tick. Otherwise the timeouts must be equal. */
function compareTimeout({ after, expected, drew }: ComparedStep, found: Differences): void {
  const { timeout } = after;
  if (drew.length === 0) {
    const got = O.isSome(timeout) ? timeout.value : "none: not chosen yet";
    if (got !== expected.timeout) found.add("timeout", expected.timeout, got);
    return;
  }
  if (O.isSome(timeout)) found.add("drew", drew, `nothing: the timeout is still ${timeout.value}`);
  if (drew[drew.length - 1] !== expected.timeout) {
    found.add("timeout", expected.timeout, `${drew[drew.length - 1]}, the most recently chosen timeout`);
  }
  const { electionTick } = expected.options;
  for (let i = 0; i < drew.length; i++) {
    if (drew[i] < electionTick || drew[i] >= 2 * electionTick) {
      found.add("drew", drew, `numbers from ${electionTick} to ${2 * electionTick - 1}`);
    }
  }
}

function compareSnapshot(
  field: string,
  expected: RecordedSnapshot | null,
  snapshot: Option<Snapshot>,
  found: Differences,
): void {
  found.same(field, expected, O.isSome(snapshot) ? toRecordedSnapshot(snapshot.value) : null);
}

function compareLog({ log, pendingSnapshot, stable }: Node, expected: ExpectedLog, found: Differences): void {
  const { entries, snapshot } = expected;
  found.same("log.stable", expected.stable, stable);
  compareSnapshot("log.pendingSnapshot", expected.pendingSnapshot, pendingSnapshot, found);
  if (!found.same("log.snapshot", snapshot, { index: log.snapshot.index, term: log.snapshot.term })) return;
  if (!found.same("log: last index", snapshot.index + entries.length, log.last.index)) return;
  found.same("log: last term", (entries.at(-1) ?? snapshot).term, log.last.term);
  for (let i = 0; i < entries.length; i++) {
    const ours = log.at(log.first + i);
    if (ours === entries[i]) continue;
    if (!found.same(`log.entries: index ${log.first + i}`, describeEntry(entries[i]), ours && describeEntry(ours))) {
      return;
    }
    entries[i] = ours; // so that the next comparison sees the same object
  }
}

function compareLeader({ configuration, own }: Leader, step: ComparedStep, found: Differences): void {
  const { before, cache, expected, set } = step;
  const { progress, reads, transfer } = own;
  for (const field of ["heartbeatElapsed", "pendingConfIndex", "uncommittedSize"] as const) {
    found.same(field, expected[field], own[field]);
  }
  found.same("leadTransferee", expected.leadTransferee, O.isSome(transfer) ? transfer.value.transferee : 0);
  const led = before?.role === "leader" ? before : undefined;
  if (reads !== led?.own.reads || set.readOnly !== undefined) {
    const { acks, confirmed, pending } = expected.readOnly;
    found.same("readOnly.confirmed", confirmed, reads.confirmed);
    pending.forEach(({ index }, i) => found.same(`readOnly.pending[${i}].index`, index, reads.pending[i]?.index));
    const requests = reads.pending.map(({ request }) => request);
    compareRequests("readOnly.pending", pending.map(({ request }) => request), requests, cache, found);
    found.sameByNode("readOnly.acks", acks, reads.acks.map(({ from, position }) => [from, position]));
  }
  found.same("progress: length", configuration.members.length, progress.length);
  for (const [i, peer] of progress.entries()) {
    const id = configuration.members[i];
    const isUnchanged = configuration === led?.configuration && peer === led.own.progress[i];
    if (isUnchanged && set.progress?.[id] === undefined) continue;
    const ours = toRecordedProgress(peer, configuration.learners.includes(id));
    found.same(`progress.${id}`, expected.progress[id], ours);
    if (peer.state !== "replicate") continue;
    // The reducer keeps these totals, and etcd's list has none.
    const totals = [ours.inflights.length, ours.inflights.reduce((sum, [, bytes]) => sum + bytes, 0)];
    found.same(`progress.${id}`, totals, [peer.inflights.count, peer.inflights.bytes]);
  }
}

function compareRequests(
  field: string,
  expected: readonly RecordedMessage[],
  requests: readonly ReadRequest[],
  cache: RunCache,
  found: Differences,
): void {
  const ours = requests.map((request): MessageFields => {
    if (request.type === "ForwardedReadIndex") return toMessageFields(request);
    // A local read must also have the ticket that was issued for its context.
    const isOwn = cache.contextOf(request.ticket) === toBase64(request.context);
    return { type: "MsgReadIndex", entries: isOwn ? [proposal(request.context)] : [] };
  });
  compareMessages(field, expected, ours, cache, found);
}

function toRecordedProgress(progress: Progress, isLearner: boolean): RecordedProgress {
  const { state, match, next, sentCommit, recentActive } = progress;
  return {
    match,
    next,
    state,
    sentCommit,
    pendingSnapshot: progress.state === "snapshot" ? progress.pendingSnapshot : 0,
    recentActive,
    msgAppFlowPaused: progress.state === "snapshot" ? false : progress.paused,
    isLearner,
    inflights: progress.state === "replicate" ? listInflights(progress.inflights) : [],
  };
}

/** Starts a node from its recorded storage, adds any differences to `found` and returns the outbox. */
export function compareInit(init: RecordedInit, expected: ExpectedState, cache: RunCache, found: Differences): Outbox {
  const { id, options, log, snapshot, timeout } = expected;
  const { hardState, applied, confState } = init;
  const started = start({ id, options: toOptions(options) }, {
    hardState: hardState === null ? O.none : O.some({
      term: hardState.term,
      vote: hardState.vote === 0 ? O.none : O.some(hardState.vote),
      commit: hardState.commit,
    }),
    log: Log.of(log.snapshot, log.entries),
    snapshot: snapshot === null ? O.none : O.some(toSnapshot(snapshot, cache)),
    applied,
    configuration: confState,
  });
  if (E.isLeft(started)) {
    found.add("init", "a node", started.left);
    return [];
  }
  const [after, outbox] = started.right;
  compareNode({ after, expected, set: {}, drew: [timeout], cache }, found);
  const applies: readonly Entry[] = outbox.flatMap((effect) => effect.type === "Apply" ? [...effect.entries] : []);
  const due = after.log.slice(after.applied + 1, after.commit);
  if (applies.length !== due.length || applies.some((one, i) => one !== due[i])) {
    found.add("init: Apply", due.map(describeEntry), outbox.map(({ type }) => type));
  }
  return outbox;
}
