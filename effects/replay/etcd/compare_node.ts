// Compares a node with the recorded state, field by field. Fields that the node's role lacks are skipped, because a
// role change resets them.
//
// The states were equal before the step, so a field is also skipped if it is the same object as before and the recorded
// delta does not mention it.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import {
  type Entry,
  isLearner,
  type Leader,
  listInflights,
  Log,
  type Node,
  type Options,
  type Outbox,
  type PendingRead,
  type Progress,
  type ReadAck,
  type ReadRequest,
  type Snapshot,
  start,
  type Votes,
} from "../../../core/mod.ts";
import { equalBytes } from "../../runtime/bytes.ts";
import type { Differences } from "./difference.ts";
import {
  describeEntry,
  matchesSnapshot,
  sameConfiguration,
  sameEntry,
  toRecordedConfig,
  toRecordedId,
  toRecordedSnapshot,
  toSnapshot,
} from "./entries.ts";
import { type ExpectedState, lastIndex } from "./expected.ts";
import { withoutForeignFields } from "./foreign_fields.ts";
import type { RecordedInit } from "./recorded.ts";
import type { RecordedMessage, RecordedSnapshot } from "./recorded_message.ts";
import type { RecordedDelta, RecordedLogDelta, RecordedOptions, RecordedProgress } from "./recorded_state.ts";
import type { RunCache } from "./run_cache.ts";
import { progressMismatch, toOptions } from "./to_node.ts";

/** Adds each difference between the node and the recorded state to `found`. */
export function compareNode(outcome: ComparedStep, found: Differences): void {
  const { before, after, expected, set, cache } = outcome;
  if (after.id !== expected.id) found.add("id", expected.id, after.id);
  if (after.term !== expected.term) found.add("term", expected.term, after.term);
  if (after.role !== expected.role) found.add("role", expected.role, after.role);
  if (after.commit !== expected.commit) found.add("commit", expected.commit, after.commit);
  if (after.applied !== expected.applied) found.add("applied", expected.applied, after.applied);
  if (after.electionElapsed !== expected.electionElapsed) {
    found.add("electionElapsed", expected.electionElapsed, after.electionElapsed);
  }
  const { vote, lead } = after;
  if (toRecordedId(vote) !== expected.vote) found.add("vote", expected.vote, toRecordedId(vote));
  if (toRecordedId(lead) !== expected.lead) found.add("lead", expected.lead, toRecordedId(lead));
  if (before === undefined || after.options !== before.options || set.options !== undefined) {
    compareOptions(after.options, expected.options, found);
  }
  if (before === undefined || after.snapshot !== before.snapshot || set.snapshot !== undefined) {
    compareSnapshot("snapshot", after.snapshot, expected.snapshot, cache, found);
  }
  compareTimeout(outcome, found);
  compareLog(outcome, found);
  compareConfiguration(outcome, found);
  if (before === undefined || after.heldReads !== before.heldReads || set.pendingReadIndex !== undefined) {
    compareRequests("pendingReadIndex", after.heldReads, expected.pendingReadIndex, cache, found);
  }
  if (after.role !== expected.role) return;
  switch (after.role) {
    case "follower":
      return;
    case "preCandidate":
    case "candidate":
      return compareVotes(after.own, expected.votes, found);
    case "leader":
      return compareLeader(after, outcome, found);
  }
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

function compareOptions(options: Options, expected: RecordedOptions, found: Differences): void {
  const { maxSizePerMsg, maxInflightBytes, maxUncommittedSize } = expected;
  const wanted: Options = {
    ...expected,
    maxSizePerMsg: maxSizePerMsg ?? Infinity,
    maxInflightBytes: maxInflightBytes ?? Infinity,
    maxUncommittedSize: maxUncommittedSize ?? Infinity,
  };
  for (const [name, value] of Object.entries(wanted)) {
    found.same(`options.${name}`, value, new Map<string, unknown>(Object.entries(options)).get(name));
  }
}

function compareSnapshot(
  field: string,
  snapshot: Option<Snapshot>,
  expected: RecordedSnapshot | null,
  cache: RunCache,
  found: Differences,
): void {
  if (O.isNone(snapshot)) {
    if (expected !== null) found.add(field, expected, null);
  } else if (expected === null || !matchesSnapshot(snapshot.value, expected, cache)) {
    found.add(field, expected, toRecordedSnapshot(snapshot.value));
  }
}

function compareLog({ before, after, expected, set, cache }: ComparedStep, found: Differences): void {
  const { log, stable, pendingSnapshot } = after;
  if (stable !== expected.log.stable) found.add("log.stable", expected.log.stable, stable);
  const named = set.log ?? NO_LOG_CHANGE;
  if (before === undefined || pendingSnapshot !== before.pendingSnapshot || named.pendingSnapshot !== undefined) {
    compareSnapshot("log.pendingSnapshot", pendingSnapshot, expected.log.pendingSnapshot, cache, found);
  }
  if (before !== undefined && log === before.log && named.from === undefined && named.snapshot === undefined) return;
  const { snapshot, entries } = expected.log;
  if (log.snapshot.index !== snapshot.index || log.snapshot.term !== snapshot.term) {
    return found.add("log.snapshot", snapshot, log.snapshot);
  }
  const last = lastIndex(expected.log);
  if (log.last.index !== last) return found.add("log: last index", last, log.last.index);
  const lastTerm = entries.length === 0 ? snapshot.term : entries[entries.length - 1].term;
  if (log.last.term !== lastTerm) found.add("log: last term", lastTerm, log.last.term);
  for (let i = 0; i < entries.length; i++) {
    const ours = log.at(snapshot.index + 1 + i);
    if (ours === entries[i]) continue;
    if (ours === undefined || !sameEntry(ours, entries[i])) {
      found.add(
        `log.entries: index ${snapshot.index + 1 + i}`,
        describeEntry(entries[i]),
        ours === undefined ? "nothing" : describeEntry(ours),
      );
      return;
    }
    entries[i] = ours; // so that the next comparison sees the same object
  }
}

const NO_LOG_CHANGE: RecordedLogDelta = {};

function compareConfiguration({ before, after, expected, set }: ComparedStep, found: Differences): void {
  const { configuration, id } = after;
  const changed = before === undefined || configuration !== before.configuration || set.config !== undefined;
  if (changed && !sameConfiguration(configuration, expected.config)) {
    found.add("config", expected.config, toRecordedConfig(configuration));
  }
  if (changed || set.isLearner !== undefined) found.same("isLearner", expected.isLearner, isLearner(configuration, id));
  if (!changed && set.progress === undefined) return;
  const mismatch = progressMismatch(expected.progress, configuration);
  if (mismatch !== undefined) found.add("progress", `the recording has ${mismatch}`, configuration.members);
}

function compareVotes(votes: Votes, expected: ExpectedState["votes"], found: Differences): void {
  let count = 0;
  for (const id in expected) {
    count++;
    const from = Number(id);
    const vote = votes.find((one) => one.from === from);
    if (vote === undefined || vote.granted !== expected[id]) found.add(`votes.${id}`, expected[id], vote?.granted);
  }
  if (votes.length !== count) found.add("votes", expected, votes);
}

// ---- Compare init ----
// Checks that `start` produces the state in which etcd constructed a node.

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
  compareNode({ before: undefined, after, expected, set: {}, drew: [timeout], cache }, found);
  const applies: readonly Entry[] = outbox.flatMap((effect) => effect.type === "Apply" ? [...effect.entries] : []);
  const due = after.log.slice(after.applied + 1, after.commit);
  if (applies.length !== due.length || applies.some((one, i) => one !== due[i])) {
    found.add("init: Apply", due.map(describeEntry), outbox.map(({ type }) => type));
  }
  return outbox;
}

// ---- Compare leader ----
// Compares a leader's reads and peer progress with the recorded state.

function compareLeader(leader: Leader, outcome: ComparedStep, found: Differences): void {
  const { before, expected, set, cache } = outcome;
  const { heartbeatElapsed, transfer, pendingConfIndex, uncommittedSize, reads } = leader.own;
  if (heartbeatElapsed !== expected.heartbeatElapsed) {
    found.add("heartbeatElapsed", expected.heartbeatElapsed, heartbeatElapsed);
  }
  const transferee = O.isSome(transfer) ? transfer.value.transferee : 0;
  if (transferee !== expected.leadTransferee) found.add("leadTransferee", expected.leadTransferee, transferee);
  if (pendingConfIndex !== expected.pendingConfIndex) {
    found.add("pendingConfIndex", expected.pendingConfIndex, pendingConfIndex);
  }
  if (uncommittedSize !== expected.uncommittedSize) {
    found.add("uncommittedSize", expected.uncommittedSize, uncommittedSize);
  }
  const led = before !== undefined && before.role === "leader" ? before : undefined;
  if (led === undefined || reads !== led.own.reads || set.readOnly !== undefined) {
    found.same("readOnly.confirmed", expected.readOnly.confirmed, reads.confirmed);
    comparePending(reads.pending, expected.readOnly.pending, cache, found);
    compareAcks(reads.acks, expected.readOnly.acks, found);
  }
  compareProgress(leader, led, outcome, found);
}

function comparePending(
  pending: readonly PendingRead[],
  expected: ExpectedState["readOnly"]["pending"],
  cache: RunCache,
  found: Differences,
): void {
  for (let i = 0; i < pending.length && i < expected.length; i++) {
    found.same(`readOnly.pending[${i}].index`, expected[i].index, pending[i].index);
  }
  const requests = expected.map(({ request }) => request);
  compareRequests("readOnly.pending", pending.map(({ request }) => request), requests, cache, found);
}

function compareRequests(
  field: string,
  requests: readonly ReadRequest[],
  expected: readonly RecordedMessage[],
  cache: RunCache,
  found: Differences,
): void {
  if (requests.length !== expected.length) found.add(`${field}: length`, expected.length, requests.length);
  for (let i = 0; i < requests.length && i < expected.length; i++) {
    if (matchesRequest(requests[i], expected[i], cache)) continue;
    const echo = matchesRequest(requests[i], withoutForeignFields(expected[i]), cache);
    found.add(`${field}[${i}]`, expected[i], requests[i], echo);
  }
}

function matchesRequest(request: ReadRequest, recorded: RecordedMessage, cache: RunCache): boolean {
  const { type, from = 0, to = 0, term = 0, entries = [], ...others } = recorded;
  if (type !== "MsgReadIndex" || entries.length !== 1 || Object.keys(others).length > 0) return false;
  const { data, ...rest } = entries[0];
  if (Object.keys(rest).length > 0 || !equalBytes(request.context, cache.bytes(data))) return false;
  if (request.type === "ForwardedReadIndex") {
    return request.from === from && request.to === to && request.term === term;
  }
  return from === 0 && to === 0 && term === 0 && cache.contextOf(request.ticket) === (data ?? "");
}

function compareAcks(acks: readonly ReadAck[], expected: ExpectedState["readOnly"]["acks"], found: Differences): void {
  let count = 0;
  for (const id in expected) {
    count++;
    const from = Number(id);
    const ack = acks.find((one) => one.from === from);
    if (ack === undefined || ack.position !== expected[id]) {
      found.add(`readOnly.acks.${id}`, expected[id], ack?.position);
    }
  }
  if (acks.length !== count) found.add("readOnly.acks", expected, acks);
}

function compareProgress(
  leader: Leader,
  led: Leader | undefined,
  { expected, set }: ComparedStep,
  found: Differences,
): void {
  const { configuration, own: { progress } } = leader;
  const { members } = configuration;
  const same = led !== undefined && led.configuration === configuration;
  if (same && led.own.progress === progress && set.progress === undefined) return;
  if (progress.length !== members.length) found.add("progress: length", members.length, progress.length);
  for (let i = 0; i < members.length; i++) {
    const id = members[i];
    if (same && led.own.progress[i] === progress[i] && (set.progress === undefined || !(id in set.progress))) continue;
    const peer = expected.progress[id];
    if (peer === undefined || progress[i] === undefined || !matchesProgress(progress[i], peer)) {
      found.add(`progress.${id}`, peer, progress[i] === undefined ? undefined : toRecordedProgress(progress[i]));
    }
  }
}

function matchesProgress(progress: Progress, recorded: RecordedProgress): boolean {
  const { match, next, sentCommit, recentActive, state } = progress;
  if (
    state !== recorded.state || match !== recorded.match || next !== recorded.next ||
    sentCommit !== recorded.sentCommit || recentActive !== recorded.recentActive
  ) return false;
  switch (progress.state) {
    case "probe":
      return progress.paused === recorded.msgAppFlowPaused && recorded.pendingSnapshot === 0 &&
        recorded.inflights.length === 0;
    case "replicate":
      return progress.paused === recorded.msgAppFlowPaused && recorded.pendingSnapshot === 0 &&
        matchesInflights(progress, recorded.inflights);
    case "snapshot":
      return progress.pendingSnapshot === recorded.pendingSnapshot && !recorded.msgAppFlowPaused &&
        recorded.inflights.length === 0;
  }
}

function matchesInflights(
  { inflights }: Progress & { readonly state: "replicate" },
  recorded: RecordedProgress["inflights"],
) {
  if (inflights.count !== recorded.length) return false;
  const list = listInflights(inflights);
  if (list.length !== recorded.length) return false;
  let bytes = 0;
  for (let i = 0; i < list.length; i++) {
    if (recorded[i].length !== 2 || list[i][0] !== recorded[i][0] || list[i][1] !== recorded[i][1]) return false;
    bytes += list[i][1];
  }
  return bytes === inflights.bytes;
}

/** Converts a progress to the recorded form, without `isLearner`, for reports. */
function toRecordedProgress(progress: Progress): unknown {
  const { state, match, next, sentCommit, recentActive } = progress;
  return {
    match,
    next,
    state,
    sentCommit,
    pendingSnapshot: progress.state === "snapshot" ? progress.pendingSnapshot : 0,
    recentActive,
    msgAppFlowPaused: progress.state === "snapshot" ? false : progress.paused,
    inflights: progress.state === "replicate" ? listInflights(progress.inflights) : [],
  };
}

// ---- Compared step ----
// A step's result paired with its recorded counterpart.

/** A node after a step, and the recorded state to compare it with. */
export interface ComparedStep {
  /** The node before the step, which matches the previous recorded state. Absent if there was no step. */
  readonly before: Node | undefined;
  readonly after: Node;
  /** The recorded state after the step. */
  readonly expected: ExpectedState;
  /** The recorded delta. */
  readonly set: RecordedDelta;
  /** The randomized election timeouts that etcd chose in this step, if any. */
  readonly drew: readonly number[];
  readonly cache: RunCache;
}
