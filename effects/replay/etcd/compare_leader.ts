/**
 * Compares a leader's reads and peer progress with the recorded state.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import {
  type Leader,
  listInflights,
  type PendingRead,
  type Progress,
  type ReadAck,
  type ReadRequest,
} from "../../../core/mod.ts";
import { equalBytes } from "../../runtime/bytes.ts";
import type { Differences } from "./difference.ts";
import type { ExpectedState } from "./expected.ts";
import { withoutForeignFields } from "./foreign_fields.ts";
import type { RecordedMessage } from "./recorded_message.ts";
import type { RecordedProgress } from "./recorded_state.ts";
import type { RunCache } from "./run_cache.ts";
import type { ComparedStep } from "./compared_step.ts";

export function compareLeader(leader: Leader, outcome: ComparedStep, found: Differences): void {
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

export function compareRequests(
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
