// Permutes the node IDs in hosts and messages, for symmetry reduction. The protocol treats IDs as opaque, so permuted
// states behave alike and only one of them needs to be explored.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { ConfChange } from "../../../core/conf_change.ts";
import { decodeConfChange, proposeConfChange } from "../../../core/conf_change_bytes.ts";
import { configuration, type ConfigurationIds } from "../../../core/configuration.ts";
import { type Entry, type EntryId, isConfChange, type NodeId, type Proposal } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { ElectionState, Leadership, Node, ReadRequest } from "../../../core/node.ts";
import type { HardState, Persist } from "../../../core/outbox.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { buildMessage } from "../../wire/message_fields.ts";
import type { Kind, Values } from "../../wire/message_table.ts";
import type { Ghost } from "./ghost.ts";
import type { DurableState, Host } from "../../host/pure_host.ts";
import type { Input } from "./input.ts";

/** A permutation of node IDs: element `id - 1` is the new ID of node `id`. */
export type Permutation = readonly NodeId[];

export function permuteHost(names: Permutation, host: Host): Host {
  const { node, disk, queue, machine, pending } = host;
  return {
    id: newIdOf(names, host.id),
    node: permuteNode(names, node),
    disk: permuteDisk(names, disk),
    queue: queue.map((persist) => permutePersist(names, persist)),
    machine: { ...machine, configuration: permuteIds(names, machine.configuration) },
    pending: pending.map((work) =>
      "entry" in work ? { entry: permuteEntry(names, work.entry) } : { snapshot: permuteSnapshot(names, work.snapshot) }
    ),
  };
}

export function permuteMessage(names: Permutation, message: PeerMessage): PeerMessage {
  const renamed = { ...message, from: newIdOf(names, message.from), to: newIdOf(names, message.to) };
  return buildMessage(renamed, (kind, _, value) => FIELD_PERMUTERS[kind](names, value));
}

/** How to permute each kind of message field. */
const FIELD_PERMUTERS: { readonly [K in Kind]: (names: Permutation, value: Values[K]) => Values[K] } = {
  node: newIdOf,
  entries: (names, entries) => entries.map((entry) => permuteEntry(names, entry)),
  proposals: (names, proposals) => proposals.map((proposal) => permuteProposal(names, proposal)),
  snapshot: permuteSnapshot,
  configuration: permuteIds,
  confChange: permuteChange,
  peerMessage: permuteMessage,
  whyIgnored: unchanged,
  whole: unchanged,
  real: unchanged,
  boolean: unchanged,
  bytes: unchanged,
  position: unchanged,
  "whole?": unchanged,
  "position?": unchanged,
};

function unchanged<A>(_: Permutation, value: A): A {
  return value;
}

export function permuteInput(names: Permutation, input: Input): Input {
  switch (input.type) {
    case "deliver":
      return { type: "deliver", message: permuteMessage(names, input.message) };
    case "change":
      return { ...input, change: permuteChange(names, input.change) };
    case "transfer":
      return { ...input, to: newIdOf(names, input.to) };
    case "unreachable":
      return { ...input, peer: newIdOf(names, input.peer) };
    case "reset":
      return { ...input, leader: newIdOf(names, input.leader), follower: newIdOf(names, input.follower) };
    case "promiseKind":
    case "timeout":
    case "idle":
    case "time":
    case "closed":
    case "leaseUse":
    case "corrupt":
    case "lose":
    case "crash":
    case "flush":
    case "apply":
    case "beat":
    case "checkQuorum":
    case "leaderTimeout":
    case "propose":
    case "snapshot":
    case "read":
      return input;
  }
}

export function permuteChange(names: Permutation, change: ConfChange): ConfChange {
  return { ...change, changes: change.changes.map(({ type, id }) => ({ type, id: newIdOf(names, id) })) };
}

export function permuteGhost(names: Permutation, { elected, committed, reads }: Ghost): Ghost {
  return {
    elected: elected.map((id) => id === 0 ? 0 : newIdOf(names, id)),
    committed: committed.map(({ entry, term }) => ({ entry: permutePosition(names, entry), term })),
    reads,
  };
}

function newIdOf(names: Permutation, id: NodeId): NodeId {
  return id >= 1 && id <= names.length ? names[id - 1] : id;
}

function permuteNode(names: Permutation, node: Node): Node {
  const renamed = configuration(permuteIds(names, node.configuration));
  const common = {
    id: newIdOf(names, node.id),
    configuration: renamed,
    snapshot: O.map((snapshot: Snapshot) => permuteSnapshot(names, snapshot))(node.snapshot),
    vote: permuteId(names, node.vote),
    lead: permuteId(names, node.lead),
    log: permuteLog(names, node.log),
    pendingSnapshot: O.map((snapshot: Snapshot) => permuteSnapshot(names, snapshot))(node.pendingSnapshot),
    heldReads: node.heldReads.map((request) => permuteRead(names, request)),
    election: permuteElection(names, node.election),
  };
  switch (node.role) {
    case "follower":
      return { ...node, ...common };
    case "preCandidate":
    case "candidate":
      return {
        ...node,
        ...common,
        own: node.own.map(({ from, granted }) => ({ from: newIdOf(names, from), granted })),
      };
    case "leader":
      return { ...node, ...common, own: permuteLeadership(names, node) };
  }
}

function permuteLeadership(
  names: Permutation,
  { configuration: { members }, own }: Extract<Node, { role: "leader" }>,
): Leadership {
  const { lease, transfer, reads, progress } = own;
  // Progress is indexed by position in the sorted member list, so it must be reordered.
  const sorted = members.map((id, i) => ({ id: newIdOf(names, id), progress: progress[i] })).sort((a, b) =>
    a.id - b.id
  );
  return {
    ...own,
    progress: sorted.map(({ progress }) => progress),
    transfer: O.isSome(transfer)
      ? O.some({ ...transfer.value, transferee: newIdOf(names, transfer.value.transferee) })
      : O.none,
    lease: {
      ...lease,
      ...lease.reopenings && { reopenings: permutePeers(names, lease.reopenings) },
      grants: lease.grants.map((grant) => ({ ...grant, from: newIdOf(names, grant.from) })),
    },
    reads: {
      ...reads,
      pending: reads.pending.map(({ index, request }) => ({ index, request: permuteRead(names, request) })),
      acks: reads.acks.map(({ from, position }) => ({ from: newIdOf(names, from), position })),
    },
  };
}

function permuteElection(names: Permutation, election: ElectionState): ElectionState {
  const { peers, shortPromise, timeoutNow } = election;
  return {
    ...election,
    ...shortPromise && { shortPromise: { ...shortPromise, to: newIdOf(names, shortPromise.to) } },
    peers: permutePeers(names, peers),
    timeoutNow: permuteSender(names, timeoutNow),
  };
}

function permutePeers<A extends { readonly peer: NodeId }>(names: Permutation, items: readonly A[]): readonly A[] {
  return items.map((item) => ({ ...item, peer: newIdOf(names, item.peer) })).sort((a, b) => a.peer - b.peer);
}

function permuteSender(names: Permutation, kept: ElectionState["timeoutNow"]): ElectionState["timeoutNow"] {
  return O.isSome(kept) ? O.some({ ...kept.value, from: newIdOf(names, kept.value.from) }) : kept;
}

function permuteRead(names: Permutation, request: ReadRequest): ReadRequest {
  return request.type === "ReadIndex"
    ? request
    : { ...request, from: newIdOf(names, request.from), to: newIdOf(names, request.to) };
}

function permuteDisk(names: Permutation, { hardState, log, snapshot }: DurableState): DurableState {
  return {
    hardState: hardState === null ? null : { ...hardState, vote: permuteId(names, hardState.vote) },
    log: permuteLog(names, log),
    snapshot: snapshot === null ? null : permuteSnapshot(names, snapshot),
  };
}

function permutePersist(names: Permutation, persist: Persist): Persist {
  return {
    ...persist,
    hardState: O.map((state: HardState) => ({ ...state, vote: permuteId(names, state.vote) }))(persist.hardState),
    entries: persist.entries.map((entry) => permuteEntry(names, entry)),
    snapshot: O.map((snapshot: Snapshot) => permuteSnapshot(names, snapshot))(persist.snapshot),
    then: persist.then.map((message) => message.type === "Persisted" ? message : permuteMessage(names, message)),
  };
}

function permuteLog(names: Permutation, log: Log): Log {
  const entries = log.slice(log.first, log.last.index);
  return entries.some(isConfChange) ? Log.of(log.snapshot, entries.map((entry) => permuteEntry(names, entry))) : log;
}

function permutePosition(names: Permutation, entry: Entry | EntryId): Entry | EntryId {
  return "data" in entry ? permuteEntry(names, entry) : entry;
}

function permuteEntry(names: Permutation, entry: Entry): Entry {
  return isConfChange(entry) ? { ...entry, data: permuteProposal(names, entry).data } : entry;
}

function permuteProposal<T extends Proposal>(names: Permutation, entry: T): T {
  if (!isConfChange(entry)) return entry;
  const decoded = decodeConfChange(entry);
  if (E.isLeft(decoded) || decoded.right.changes.length === 0) return entry;
  return { ...entry, data: proposeConfChange(permuteChange(names, decoded.right)).data };
}

function permuteSnapshot(names: Permutation, snapshot: Snapshot): Snapshot {
  return { ...snapshot, configuration: permuteIds(names, snapshot.configuration) };
}

function permuteIds(names: Permutation, ids: ConfigurationIds): ConfigurationIds {
  const all = (list: readonly NodeId[]): readonly NodeId[] =>
    list.map((id) => newIdOf(names, id)).sort((a, b) => a - b);
  return {
    voters: all(ids.voters),
    votersOutgoing: all(ids.votersOutgoing),
    learners: all(ids.learners),
    learnersNext: all(ids.learnersNext),
    autoLeave: ids.autoLeave,
  };
}

function permuteId(names: Permutation, id: O.Option<NodeId>): O.Option<NodeId> {
  return O.isSome(id) ? O.some(newIdOf(names, id.value)) : O.none;
}
