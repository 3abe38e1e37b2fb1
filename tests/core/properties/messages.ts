// Generators for arbitrary messages of every type.
import fc from "fast-check";
import * as O from "fp-ts/lib/Option.js";
import { entryAt } from "../../../core/entry.ts";
import {
  type Change,
  type ConfChange,
  type ConfigurationIds,
  type Entry,
  type EntryId,
  type EntryType,
  type Message,
  type MessageType,
  type Proposal,
  proposal,
  proposeConfChange,
  type Snapshot,
} from "../../../core/mod.ts";

type Arbitraries = { readonly [K in MessageType]: fc.Arbitrary<Extract<Message, { type: K }>> };

/** Extreme integers. */
export const HUGE: readonly number[] = [
  ...[-1, -0, -(2 ** 40), 1e15, 2 ** 31, 2 ** 32 + 1, 2 ** 53 - 1, 2 ** 53, 2 ** 60, Number.MAX_VALUE],
];

/** Invalid indexes and terms. The codecs reject them, but the types allow them. */
export const BROKEN: readonly number[] = [0.5, 1.5, 2.5, -1, NaN, Infinity, -Infinity];

/** Messages with small non-negative integers. */
export function plausibleMessages(): fc.Arbitrary<Message> {
  return anyOf(SMALL);
}

/** Messages in which some numbers are drawn from `wild`. */
export function wildMessages(wild: readonly number[]): fc.Arbitrary<Message> {
  return anyOf(fc.oneof({ weight: 4, arbitrary: SMALL }, { weight: 1, arbitrary: fc.constantFrom(...wild) }));
}

const SMALL: fc.Arbitrary<number> = fc.integer({ min: 0, max: 12 });

function anyOf(number: fc.Arbitrary<number>): fc.Arbitrary<Message> {
  return fc.oneof(...Object.values(arbitraries(number)));
}

/** One generator per message type. The compiler checks that none is missing. */
export function arbitraries(number: fc.Arbitrary<number>): Arbitraries {
  const header = { from: number, to: number, term: number };
  const entryId: fc.Arbitrary<EntryId> = record({ index: number, term: number });
  const bytes: fc.Arbitrary<Uint8Array> = fc.uint8Array({ maxLength: 4 });
  const option = <T>(some: fc.Arbitrary<T>): fc.Arbitrary<O.Option<T>> =>
    fc.oneof(fc.constant(O.none), some.map((value): O.Option<T> => O.some(value)));
  const ids = fc.array(number, { maxLength: 4 });
  const configuration: fc.Arbitrary<ConfigurationIds> = record({
    voters: ids,
    votersOutgoing: ids,
    learners: ids,
    learnersNext: ids,
    autoLeave: fc.boolean(),
  });
  const snapshot: fc.Arbitrary<Snapshot> = record({ index: number, term: number, configuration, data: bytes });
  const change: fc.Arbitrary<Change> = record({
    type: fc.constantFrom("addNode", "removeNode", "updateNode", "addLearnerNode"),
    id: number,
  });
  const confChange: fc.Arbitrary<ConfChange> = record({
    transition: fc.constantFrom("auto", "jointImplicit", "jointExplicit"),
    changes: fc.array(change, { maxLength: 3 }),
    context: bytes,
  });
  const type: fc.Arbitrary<EntryType> = fc.constantFrom("normal", "confChange", "confChangeV2", "empty");
  const tame: fc.Arbitrary<Change> = record({
    type: fc.constantFrom("addNode", "removeNode", "updateNode", "addLearnerNode"),
    id: fc.nat({ max: 7 }),
  });
  const proposals: fc.Arbitrary<readonly Proposal[]> = fc.array(
    fc.oneof(
      fc.tuple(bytes, type).map(([data, type]) => proposal(data, type)),
      fc.array(tame, { maxLength: 2 }).map((changes) =>
        proposeConfChange({ transition: "auto", changes, context: new Uint8Array(0) })
      ),
      record({ type, data: bytes, size: number }),
    ),
    { maxLength: 3 },
  );
  const append = record({ ...header, prev: entryId, commit: number }).chain(({ prev, ...rest }) =>
    record({
      type: fc.constant("Append" as const),
      ...constants({ ...rest, prev }),
      entries: fc.oneof(
        // Either consecutive after `prev`, or arbitrary.
        fc.tuple(proposals, number).map(([proposals, term]): readonly Entry[] =>
          proposals.map((proposal, i) => entry(proposal, prev.index + 1 + i, term))
        ),
        fc.array(fc.tuple(proposals, entryId), { maxLength: 3 }).map((list): readonly Entry[] =>
          list.flatMap(([proposals, at]) => proposals.map((proposal) => entry(proposal, at.index, at.term)))
        ),
      ),
    })
  );
  const host = <T extends MessageType>(type: T) => ({ type: fc.constant(type) });
  return {
    Append: append,
    AppendResponse: record({ ...host("AppendResponse"), ...header, index: number, hint: option(entryId) }),
    RequestVote: record({ ...host("RequestVote"), ...header, last: entryId, transfer: fc.boolean() }),
    RequestVoteResponse: record({ ...host("RequestVoteResponse"), ...header, granted: fc.boolean() }),
    RequestPreVote: record({ ...host("RequestPreVote"), ...header, last: entryId, transfer: fc.boolean() }),
    RequestPreVoteResponse: record({ ...host("RequestPreVoteResponse"), ...header, granted: fc.boolean() }),
    Heartbeat: flagged(
      record({ ...host("Heartbeat"), ...header, commit: number, read: option(number) }),
      "waivesLease",
      "leaseEndsOnDisconnect",
    ),
    HeartbeatResponse: record({ ...host("HeartbeatResponse"), ...header, read: option(number) }),
    InstallSnapshot: record({ ...host("InstallSnapshot"), ...header, snapshot }),
    CommitNotice: record({ type: fc.constant("CommitNotice"), ...header, committed: entryId }),
    Resign: fc.oneof(
      record({ ...host("Resign"), ticket: number }),
      record({ ...host("Resign"), ticket: number, among: fc.array(header.from, { maxLength: 3 }) }),
    ),
    TimeoutNow: record({ ...host("TimeoutNow"), ...header }),
    ForwardedPropose: record({ ...host("ForwardedPropose"), ...header, entries: proposals }),
    ForwardedReadIndex: record({ ...host("ForwardedReadIndex"), ...header, context: bytes }),
    ReadIndexResponse: record({ ...host("ReadIndexResponse"), ...header, context: bytes, index: number }),
    ForwardedTransferLeader: record({ ...host("ForwardedTransferLeader"), ...header, transferee: number }),
    Tick: record({ ...host("Tick"), random: fc.oneof(fc.constantFrom(0, 0.3, 0.99), number) }),
    Campaign: record(host("Campaign")),
    Beat: record(host("Beat")),
    CheckQuorum: record(host("CheckQuorum")),
    Propose: record({ ...host("Propose"), ticket: number, entries: proposals }),
    ReadIndex: record({ ...host("ReadIndex"), ticket: number, context: bytes }),
    TransferLeader: record({ ...host("TransferLeader"), ticket: number, transferee: number }),
    ForgetLeader: record(host("ForgetLeader")),
    Unreachable: record({ ...host("Unreachable"), peer: number }),
    SnapshotStatus: record({ ...host("SnapshotStatus"), peer: number, arrived: fc.boolean() }),
    ApplyConfChange: record({ ...host("ApplyConfChange"), change: confChange }),
    Persisted: record({ ...host("Persisted"), term: number, last: entryId, snapshot: option(number) }),
    Applied: record({ ...host("Applied"), index: number }),
    SnapshotAvailable: record({
      ...host("SnapshotAvailable"),
      index: number,
      term: number,
      configuration,
      data: bytes,
    }),
    SnapshotUnavailable: record(host("SnapshotUnavailable")),
    Compact: record({ ...host("Compact"), index: number }),
    LeaseRead: record({ ...host("LeaseRead"), ticket: number, elapsedMs: number }),
    WitnessedRead: record({ ...host("WitnessedRead"), ticket: number, witness: number, term: number }),
    TimeElapsed: record({ ...host("TimeElapsed"), ms: number, suspendedMs: number }),
    PromiseInherited: flagged(record({ ...host("PromiseInherited"), ms: number }), "exact"),
    OwnStatus: flagged(
      record({
        ...host("OwnStatus"),
        corrupt: fc.boolean(),
        stalled: fc.boolean(),
        priority: number,
        needsLease: fc.boolean(),
      }),
      "waivesLease",
      "leaseEndsOnDisconnect",
      "connected",
      "hasLongTimeout",
    ),
    PeerStatus: flagged(
      record({
        ...host("PeerStatus"),
        peer: number,
        healthy: fc.boolean(),
        priority: number,
        promiseMs: number,
      }),
      "connected",
    ),
    EntriesLost: record({ ...host("EntriesLost"), last: entryId }),
    EntriesRecovered: append.map(({ commit, entries, prev }) => ({
      type: "EntriesRecovered",
      previous: prev,
      entries,
      commit,
    })),
    MessageIgnored: record({
      ...host("MessageIgnored"),
      message: append,
      reason: fc.constantFrom("PeerRefused", "PeerUnconfirmed", "Backlog", "Unexpected"),
    }),
    ClusterFound: record(host("ClusterFound")),
    TermAnnounced: record({ ...host("TermAnnounced"), term: number, ms: number }),
  };
}

// `entryAt` computes varint sizes, which exist only for safe integers.
function entry(proposal: Proposal, index: number, term: number): Entry {
  if (Number.isSafeInteger(index) && Number.isSafeInteger(term)) return entryAt(proposal, index, term);
  return { ...proposal, index, term };
}

function constants<T extends object>(values: T): { [K in keyof T]: fc.Arbitrary<T[K]> } {
  const entries = Object.entries(values).map(([name, value]) => [name, fc.constant(value)]);
  return Object.fromEntries(entries) as { [K in keyof T]: fc.Arbitrary<T[K]> };
}

// Avoids the null prototype that fast-check gives its records, because no real message has one.
function record<T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> {
  return fc.record<T>(model, { noNullPrototype: true }).map((value): T => ({ ...value }));
}

/** Adds any of the optional `flags` to a message. */
function flagged<M extends object>(message: fc.Arbitrary<M>, ...flags: readonly string[]): fc.Arbitrary<M> {
  const values = fc.record(Object.fromEntries(flags.map((flag) => [flag, fc.boolean()])), { requiredKeys: [] });
  return fc.tuple(message, values).map(([message, values]) => ({ ...message, ...values }));
}
