// Converts a recorded state to a reducer state.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { configuration } from "../../core/configuration.ts";
import { idOrNone } from "../../core/entry.ts";
import { withEtcdStalls } from "../../core/etcd_quirks.ts";
import { addInflight, NO_INFLIGHTS } from "../../core/inflights.ts";
import {
  type Common,
  type Configuration,
  type Inflights,
  type Leader,
  Log,
  type Node,
  type NodeId,
  type Options,
  type Progress,
  type ReadRequest,
  type Votes,
} from "../../core/mod.ts";
import { type RunCache, toRecordedConfig, toSnapshot } from "./entries.ts";
import type { ExpectedLog, ExpectedState } from "./expected.ts";
import { toMessage } from "./message.ts";
import type { RecordedMessage } from "./recorded_message.ts";
import type { RecordedOptions, RecordedProgress } from "./recorded_state.ts";
import { NO_FACTS, NO_LEASE, NO_SUCCESSION } from "../../core/roles.ts";
import { isEqual } from "../../effects/describe/difference.ts";

/** Builds the node for a recorded state, or explains why the reducer's types cannot represent it. */
export function toNode(expected: ExpectedState, cache: RunCache): Either<string, Node> {
  const { id, role, config, isLearner, progress, log } = expected;
  const members = configuration(config);
  if (!isEqual(toRecordedConfig(members), config)) return E.left("the lists of config are not in ascending order");
  if (isLearner !== config.learners.includes(id)) return E.left("isLearner does not follow from config");
  const mismatch = progressMismatch(progress, members);
  if (mismatch !== undefined) return E.left(mismatch);
  const gap = describeLogGap(log);
  if (gap !== undefined) return E.left(gap);
  const heldReads = toReadRequests(expected.pendingReadIndex, id, cache);
  if (E.isLeft(heldReads)) return heldReads;
  const common: Common = {
    id,
    options: toOptions(expected.options),
    configuration: members,
    snapshot: expected.snapshot === null ? O.none : O.some(toSnapshot(expected.snapshot, cache)),
    term: expected.term,
    vote: idOrNone(expected.vote),
    lead: idOrNone(expected.lead),
    log: Log.of(log.snapshot, log.entries),
    stable: log.stable,
    pendingSnapshot: log.pendingSnapshot === null ? O.none : O.some(toSnapshot(log.pendingSnapshot, cache)),
    commit: expected.commit,
    applied: expected.applied,
    electionElapsed: expected.electionElapsed,
    timeout: O.some(expected.timeout),
    heldReads: heldReads.right,
    election: NO_FACTS,
  };
  switch (role) {
    case "follower":
      return E.right({ ...common, role, own: null });
    case "preCandidate":
    case "candidate":
      return E.right({ ...common, role, own: toVotes(expected.votes) });
    case "leader":
      return toLeader(common, expected, cache);
  }
}

function toLeader(common: Common, expected: ExpectedState, cache: RunCache): Either<string, Leader> {
  const { heartbeatElapsed, leadTransferee, pendingConfIndex, uncommittedSize, readOnly } = expected;
  const requests = toReadRequests(readOnly.pending.map(({ request }) => request), common.id, cache);
  if (E.isLeft(requests)) return requests;
  const progress: Progress[] = [];
  for (const id of common.configuration.members) {
    const peer = toProgress(expected.progress[id]);
    if (E.isLeft(peer)) return E.left(`progress of ${id}: ${peer.left}`);
    progress.push(peer.right);
  }
  return E.right({
    ...common,
    role: "leader",
    own: {
      heartbeatElapsed,
      transfer: leadTransferee === 0 ? O.none : O.some({ transferee: leadTransferee, ticket: O.none }),
      pendingConfIndex,
      lease: NO_LEASE,
      succession: NO_SUCCESSION,
      uncommittedSize,
      reads: {
        confirmed: readOnly.confirmed,
        pending: readOnly.pending.map(({ index }, i) => ({ index, request: requests.right[i] })),
        acks: Object.entries(readOnly.acks).map(([from, position]) => ({ from: Number(from), position })),
      },
      progress,
    },
  });
}

function toVotes(votes: { readonly [id: string]: boolean }): Votes {
  return Object.entries(votes).map(([from, granted]) => ({ from: Number(from), granted }));
}

/** Converts recorded options, in which null means no limit. */
export function toOptions(recorded: RecordedOptions): Options {
  return withEtcdStalls({
    ...recorded,
    maxSizePerMsg: recorded.maxSizePerMsg ?? Infinity,
    maxInflightBytes: recorded.maxInflightBytes ?? Infinity,
    maxUncommittedSize: recorded.maxUncommittedSize ?? Infinity,
  });
}

function toProgress(recorded: RecordedProgress): Either<string, Progress> {
  const { state, match, next, sentCommit, recentActive, msgAppFlowPaused: paused, pendingSnapshot } = recorded;
  if (state !== "replicate" && recorded.inflights.length > 0) return E.left(`a ${state} has no inflights`);
  if (state !== "snapshot" && pendingSnapshot !== 0) return E.left(`a ${state} has no pendingSnapshot`);
  switch (state) {
    case "probe":
      return E.right({ state, match, next, sentCommit, recentActive, paused });
    case "replicate":
      return E.right({ state, match, next, sentCommit, recentActive, paused, inflights: toInflights(recorded) });
    case "snapshot":
      if (paused) return E.left("a snapshot is always paused");
      return E.right({ state, match, next, sentCommit, recentActive, pendingSnapshot });
  }
}

function toInflights({ inflights }: RecordedProgress): Inflights {
  let all = NO_INFLIGHTS;
  for (const [index, bytes] of inflights) all = addInflight(all, index, bytes);
  return all;
}

function toReadRequests(
  recorded: readonly RecordedMessage[],
  id: NodeId,
  cache: RunCache,
): Either<string, readonly ReadRequest[]> {
  const requests: ReadRequest[] = [];
  for (const one of recorded) {
    const request = one.type === "MsgReadIndex" ? toMessage(one, id, cache) : undefined;
    if (request?.type !== "ReadIndex" && request?.type !== "ForwardedReadIndex") {
      return E.left(`${one.type} is not a read request`);
    }
    requests.push(request);
  }
  return E.right(requests);
}

/** Describes a mismatch between the recorded progress and the configuration, if any. */
export function progressMismatch(
  progress: ExpectedState["progress"],
  { members, learners }: Configuration,
): string | undefined {
  let count = 0;
  for (const id in progress) {
    if (!members.includes(Number(id))) return `progress for node ${id}, which is not in config`;
    if (progress[id].isLearner !== learners.includes(Number(id))) {
      return `isLearner in the progress of ${id} does not follow from config`;
    }
    count++;
  }
  return count < members.length ? "a member of config has no progress" : undefined;
}

function describeLogGap({ snapshot, entries, stable }: ExpectedLog): string | undefined {
  for (let i = 0; i < entries.length; i++) {
    if (entries[i].index !== snapshot.index + 1 + i) return `the entry at ${snapshot.index + 1 + i} is missing`;
  }
  const last = snapshot.index + entries.length;
  return stable < snapshot.index || stable > last ? `stable is not between ${snapshot.index} and ${last}` : undefined;
}
