/**
 * Compares a node with the recorded state, field by field. Fields that the node's role lacks are skipped, because a
 * role change resets them.
 *
 * The states were equal before the step, so a field is also skipped if it is the same object as before and the recorded
 * delta does not mention it.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { isLearner, type Options, type Snapshot, type Votes } from "../../../core/mod.ts";
import type { Differences } from "./difference.ts";
import {
  describeEntry,
  matchesSnapshot,
  sameConfiguration,
  sameEntry,
  toRecordedConfig,
  toRecordedId,
  toRecordedSnapshot,
} from "./entries.ts";
import { type ExpectedState, lastIndex } from "./expected.ts";
import type { RecordedSnapshot } from "./recorded_message.ts";
import type { RecordedLogDelta, RecordedOptions } from "./recorded_state.ts";
import type { RunCache } from "./run_cache.ts";
import { progressMismatch } from "./to_node.ts";
import { compareLeader, compareRequests } from "./compare_leader.ts";
import type { ComparedStep } from "./compared_step.ts";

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
