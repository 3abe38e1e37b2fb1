// History variables that invariants need: elected leaders, committed entries and pending reads. They are part of every
// state; {@linkcode updateHistory} updates and checks them.
import * as O from "fp-ts/lib/Option.js";
import type { Entry, EntryId, NodeId } from "../../../core/entry.ts";
import {
  assertDurableCommit,
  assertFreshRead,
  assertHasCommittedEntries,
  assertMatchesCommitted,
  type Commits,
  COMMITTED_STAYS,
  ELECTION_SAFETY,
  violated,
} from "../../checks/invariants/mod.ts";
import type { DurableState, Host } from "../../host/pure_host.ts";
import { memoizedCanonical } from "./canonical.ts";
import type { Committed, HostOutcome, ReadAnswer } from "./host_outcome.ts";

/** A committed log entry. */
export interface CommittedEntry {
  /** The entry, or only its index and term if it arrived in a snapshot. */
  readonly entry: Entry | EntryId;
  /** The term in which the entry was first committed, which may be later than the entry's own term. */
  readonly term: number;
}

/** The cluster's history ("ghost variables"), which no node can see. */
export interface Ghost {
  /** The leader of each term, or 0 if the term had none. */
  readonly elected: readonly NodeId[];
  /** The committed entries, starting at index 1. */
  readonly committed: readonly CommittedEntry[];
  /** For each read, the commit index when it was requested; -1 once it is answered. */
  readonly reads: readonly number[];
}

/** The value in `Ghost.reads` of a read that is not pending. */
export const NOT_PENDING = -1;

export const EMPTY_HISTORY: Ghost = { elected: [], committed: [], reads: [] };

/** The key under which a history is interned. */
export function ghostKey({ elected, committed, reads }: Ghost): string {
  const entries = committed.map(({ entry, term }) => `${memoizedCanonical(entry)}@${term}`).join(";");
  return `${elected} ${entries} ${reads}`;
}

/** Adds a transition to the history. `hosts` is the state after the transition. Throws a `Violation`. */
export function updateHistory(
  ghost: Ghost,
  { host, elected, committed, reads }: HostOutcome,
  hosts: readonly Host[],
): Ghost {
  let after = ghost;
  if (elected > 0) after = withLeader(after, host, elected);
  for (const commit of committed) after = withCommitted(after, commit, host.id, hosts);
  for (const answer of reads) after = withAnsweredRead(after, host.id, answer);
  return after;
}

/** Records that read `number` was requested. */
export function withRead(ghost: Ghost, number: number): Ghost {
  const reads = [...ghost.reads];
  while (reads.length < number) reads.push(NOT_PENDING);
  reads[number - 1] = ghost.committed.length;
  return { ...ghost, reads };
}

function withLeader(ghost: Ghost, { id, node }: Host, term: number): Ghost {
  const other = ghost.elected[term] ?? 0;
  if (other !== 0) violated(ELECTION_SAFETY, `node ${other} and node ${id} both lead term ${term}`);
  assertHasCommittedEntries(node, commitsOf(ghost.committed), 0);
  const elected = Array.from({ length: Math.max(ghost.elected.length, term + 1) }, (_, t) => ghost.elected[t] ?? 0);
  elected[term] = id;
  return { ...ghost, elected };
}

function withCommitted(ghost: Ghost, commit: Committed, id: NodeId, hosts: readonly Host[]): Ghost {
  const committed = [...ghost.committed];
  const diskOf = (other: NodeId): DurableState | undefined => hosts[other - 1]?.disk;
  for (const entry of commit.entries) {
    if (entry.index <= committed.length) {
      assertMatchesCommitted({ id }, entry, commitsOf(committed));
      continue;
    }
    if (entry.index > committed.length + 1) {
      violated(
        COMMITTED_STAYS,
        `node ${id} commits entry ${entry.index}, but no node has committed the previous entry`,
      );
    }
    // A leader may count an acknowledgement whose sender has lost the entry since.
    if (hosts.every(({ node }) => O.isNone(node.election.lost))) {
      assertDurableCommit(id, commit.configuration, entry, diskOf);
    }
    committed.push({ entry, term: commit.term });
  }
  return committed.length === ghost.committed.length ? ghost : { ...ghost, committed };
}

function withAnsweredRead(ghost: Ghost, id: NodeId, { number, index }: ReadAnswer): Ghost {
  assertFreshRead(id, index, ghost.reads[number - 1] ?? NOT_PENDING);
  const reads = ghost.reads.map((known, i) => i === number - 1 ? NOT_PENDING : known);
  return { ...ghost, reads };
}

function commitsOf(committed: readonly CommittedEntry[]): Commits {
  return { highest: committed.length, at: (index) => committed[index - 1] };
}
