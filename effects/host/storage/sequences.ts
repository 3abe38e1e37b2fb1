// Seeded sequences of the writes that a host makes. An action is relative to the stored state, so a sequence stays valid
// when some of its actions are removed.
import { NO_CHANGE } from "../../../core/conf_change.ts";
import { proposeConfChange } from "../../../core/conf_change_bytes.ts";
import { type ConfigurationIds, NO_MEMBERS } from "../../../core/configuration.ts";
import { type Bytes, EMPTY_PROPOSAL, type Entry, entryAt, type EntryId, proposal } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import type { HardState, Persist } from "../../../core/outbox.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import type { Random } from "../../base/random/random.ts";
import { afterWrite, type DurableState, EMPTY_DISK } from "../pure_host.ts";

const LOG_KINDS = ["term", "vote", "append", "append", "commit", "replace", "shorten", "reopen", "reopen"] as const;
const KINDS = [...LOG_KINDS, "commit", "compact", "compact", "snapshot", "reopen"] as const;

export interface Action {
  readonly kind: typeof KINDS[number];
  /** The number of entries that the action concerns, at least 1. */
  readonly count: number;
  /** Selects the data and the members. 0 is the simplest. */
  readonly variant: number;
}

export type Operation = Persist | "reopen";

export const FIRST_VOTERS: readonly number[] = [1, 2, 3];

const MEMBERS: readonly ConfigurationIds[] = [
  { ...NO_MEMBERS, voters: [1, 2, 4] },
  { ...NO_MEMBERS, voters: [1, 2, 10], learners: [5] },
  { voters: [1, 4, 5], votersOutgoing: [1, 2, 3], learners: [6], learnersNext: [3], autoLeave: true },
];

/** Storages tend to convert, split or trim these. */
const TEXTS = ["", "007", "null", '{"base64": "AA=="}', ' it\'s "a\\b",\r\n\tcafé \u2028😀 ', "\ufeff1.0"];
const VARIANTS = TEXTS.length + 5;
/** The variant whose data exceeds a 64 KiB buffer or column. */
const LARGE = -1;
/** The variant whose data has 3 MB. */
const HUGE = -2;
const LONG_SEQUENCE_REOPENS = 5;

/** Every check includes these, so that the usual mistakes are found with any seed. Each action is followed by a reopen. */
export function basicSequences(): readonly (readonly Action[])[] {
  return [
    [action("term"), action("vote"), action("term"), action("append", 3), action("commit"), action("replace", 2)],
    [action("append", 3), action("shorten", 2), action("append", VARIANTS, 1), action("commit", 2), action("compact")],
    [action("append", 3), action("snapshot", 2, 2), action("append"), action("snapshot", 95, 1), action("append", 5)],
    [action("append", 2), action("commit", 2), action("compact", 1, 4), action("append"), action("replace")],
    [action("append", 1, LARGE), action("snapshot", 1, LARGE), action("append", 1_100)],
  ].map((actions) => actions.flatMap((one) => [one, action("reopen")]));
}

/**
 * A host with default options soon exceeds what some stores take in one transaction, such as 1 MB or 1,000 changes. These
 * sequences write 3 MB of entries at once, a snapshot of 3 MB, and a snapshot that replaces 1,100 writes.
 */
export function largeSequences(): readonly (readonly Action[])[] {
  const manyWrites = Array.from({ length: 1_100 }, () => action("append"));
  return [
    [action("append", 15, LARGE), action("reopen"), action("snapshot", 1, HUGE), action("append")],
    [...manyWrites, action("commit", manyWrites.length), action("compact"), action("append")],
  ];
}

function action(kind: Action["kind"], count = 1, variant = 0): Action {
  return { kind, count, variant };
}

/** Without snapshots, a storage of appended records collects many of them. */
export function drawActions(random: Random, length: number, hasSnapshots: boolean): readonly Action[] {
  const below = (limit: number): number => Math.floor(random.next() * limit);
  const kinds = hasSnapshots ? KINDS : LOG_KINDS;
  return Array.from(
    { length },
    () => ({ kind: kinds[below(kinds.length)], count: 1 + below(5), variant: below(VARIANTS) }),
  );
}

/** Fills several segments or pages. Each reopen reads everything, so their number does not grow with the length. */
export function drawLongSequence(random: Random, length: number, hasSnapshots: boolean): readonly Action[] {
  const interval = Math.ceil(length / LONG_SEQUENCE_REOPENS);
  return drawActions(random, length, hasSnapshots).map((action, i): Action => {
    if ((i + 1) % interval === 0) return { ...action, kind: "reopen" };
    return action.kind === "reopen" ? { ...action, kind: "append" } : action;
  });
}

/** Skips the actions that are impossible in their state, and ends with a reopen. */
export function operationsOf(actions: readonly Action[]): readonly Operation[] {
  const operations: Operation[] = [];
  let disk = EMPTY_DISK;
  for (const action of actions) {
    const operation = operationOf(action, disk);
    if (operation === null) continue;
    operations.push(operation);
    if (operation !== "reopen") disk = afterWrite(disk, operation);
  }
  return operations.at(-1) === "reopen" ? operations : [...operations, "reopen"];
}

function operationOf({ count, kind, variant }: Action, { hardState, log }: DurableState): Operation | null {
  const current: HardState = hardState ?? { term: 1, vote: O.none, commit: 0 };
  const { commit, term } = current;
  const nextTerm: HardState = { term: term + 1, vote: O.none, commit };
  switch (kind) {
    case "reopen":
      return "reopen";
    case "term":
      return write(nextTerm);
    case "vote":
      return write({ ...O.isNone(current.vote) ? current : nextTerm, vote: O.some(1 + variant % 3) });
    case "append":
      return write(current, entriesFrom({ index: log.lastIndex + 1, term }, count, variant));
    case "commit":
      return commit === log.lastIndex ? null : write({ ...current, commit: Math.min(commit + count, log.lastIndex) });
    case "replace":
    case "shorten": {
      const first = { index: Math.max(commit, log.lastIndex - count) + 1, term: nextTerm.term };
      return write(nextTerm, entriesFrom(first, kind === "shorten" ? 1 : count, variant));
    }
    case "compact": {
      if (commit === log.snapshot.index) return null;
      const index = Math.max(commit - count + 1, log.first);
      return write(current, log.slice(index + 1, log.lastIndex), snapshotAt(log.idAt(index), variant));
    }
    case "snapshot": { // from a later leader, so it also replaces the entries after its index
      const last = { index: commit + count, term: nextTerm.term };
      // The entries that arrive while a snapshot waits for the storage become part of the same write.
      const entries = entriesFrom({ ...last, index: last.index + 1 }, variant % 4 === 3 ? 2 : 0, variant);
      return write({ ...nextTerm, commit: last.index }, entries, snapshotAt(last, variant));
    }
  }
}

function write(hardState: HardState, entries: readonly Entry[] = [], snapshot?: Snapshot): Persist {
  return {
    type: "Persist",
    hardState: O.some(hardState),
    snapshot: O.fromNullable(snapshot),
    entries,
    sync: true,
    then: [],
  };
}

function entriesFrom({ index: first, term }: EntryId, count: number, firstVariant: number): readonly Entry[] {
  return Array.from({ length: count }, (_, i) => {
    const index = first + i;
    const variant = firstVariant <= 0 ? firstVariant : (firstVariant + i) % VARIANTS;
    if (variant === 2) {
      return entryAt(proposeConfChange({ ...NO_CHANGE, changes: [{ type: "addNode", id: 200 }] }), index, term);
    }
    return entryAt(variant === 3 ? EMPTY_PROPOSAL : proposal(dataOf({ index, term }, variant)), index, term);
  });
}

function snapshotAt(last: EntryId, variant: number): Snapshot {
  return { ...last, configuration: MEMBERS[Math.abs(variant) % MEMBERS.length], data: dataOf(last, variant) };
}

function dataOf({ index, term }: EntryId, variant: number): Bytes {
  if (variant === 1) return Uint8Array.of(0, 0xff, 0x0a, 0x80, index, term);
  if (variant < 0) return new TextEncoder().encode("€".repeat(variant === HUGE ? 1_000_000 : 70_000));
  return new TextEncoder().encode(TEXTS[variant - 4] ?? `data ${index}/${term}`);
}

/** The length of a random sequence. */
export const ACTIONS_PER_SEQUENCE = 30;
