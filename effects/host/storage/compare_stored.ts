// Compares what a user's storage returns with what `checkStorage` has written to it, and words the difference.
import { E, O } from "../../../core/fp_ts.ts";
import type { Persist } from "../../../core/outbox.ts";
import type { Durable } from "../../../core/start.ts";
import { foldPersists } from "../fold_persists.ts";
import { formatIds } from "./id_list.ts";
import { FIRST_VOTERS } from "./sequences.ts";
import { encodeWrite, type HostFields, type HostWrite, lastHardState, ownerOf, recover } from "./storage.ts";

const MAX_QUOTED_CHARS = 160;
export const FIELDS: HostFields = {
  owner: ownerOf(1, FIRST_VOTERS),
  storageIds: formatIds(new Map(FIRST_VOTERS.map((id) => [id, String(id).padStart(12, "0")]))),
  keepsValues: true,
  keepsFields: true,
};

/** Without these fields, a host cannot notice a lost storage or a changed state. */
const REQUIRED_FIELDS = ["storageIds", "marks"] as const;

/** Describes the first difference between the folded writes and what `read` has returned, or returns null. */
export function findDifference(writes: readonly Persist[], stored: unknown): string | null {
  const folded = foldPersists(FIRST_VOTERS, writes);
  if (E.isLeft(folded)) throw new Error(`checkStorage has a bug. ${folded.left.message}`);
  const expected = asOneWrite(folded.right);
  const recovered = recover(FIRST_VOTERS, stored);
  if (E.isLeft(recovered)) {
    const last = Array.isArray(stored) ? stored.slice(-3) : [stored];
    const got = last.map((write) => E.toUnion(E.tryCatch(() => describeWrite(write), () => quote(write))));
    const earlier = Array.isArray(stored) && stored.length > last.length
      ? [`${stored.length} writes, ending with`]
      : [];
    const problem = `A node could not start from the result of read. ${recovered.left}`;
    return contrast(problem, describeWrite(expected), [...earlier, ...got].join("\n            "));
  }
  const actual = asOneWrite(recovered.right);
  const parts: readonly (readonly [name: string, select: (write: HostWrite) => unknown])[] = [
    ["The hard state", ({ hardState }) => describeHardState(hardState)],
    ["The snapshot", ({ snapshot }) => snapshot],
    ["The log", ({ entries }) => describeEntries(entries)],
    ...expected.entries.map(({ index }, i) => [`Entry ${index}`, ({ entries }: HostWrite) => entries[i]] as const),
  ];
  const part = parts.find(([, select]) => JSON.stringify(select(expected)) !== JSON.stringify(select(actual)));
  if (part === undefined) return null;
  const [name, select] = part;
  return contrast(`${name} differs.`, quote(select(expected)), quote(select(actual)));
}

/** The host's own fields in the write with this number. */
export function fieldsOf(count: number): HostFields {
  return { ...FIELDS, marks: JSON.stringify([[count, 1, "full", "5e0c41b2", 0]]) };
}

export function findLostField(count: number, stored: unknown): string | null {
  const expected = fieldsOf(count);
  const actual = lastHardState(stored);
  const name = count === 0 ? undefined : REQUIRED_FIELDS.find((name) => actual[name] !== expected[name]);
  if (name === undefined) return null;
  const problem = `hardState.${name} differs. Store the whole hard state, for example as JSON. ` +
    "For a storage that startHost never uses, pass { handwritten: true }.";
  return contrast(problem, quote(expected[name]), quote(actual[name]));
}

/** A node without a hard state starts in term 0, so a new storage may also return that state. */
function asOneWrite({ hardState: stored, log, snapshot }: Durable): HostWrite {
  const hardState = O.isSome(stored) ? stored : O.some({ term: 0, vote: O.none, commit: 0 });
  const entries = log.slice(log.first, log.lastIndex);
  return encodeWrite({ type: "Persist", hardState, snapshot, entries, sync: true, then: [] }, FIELDS);
}

function contrast(problem: string, expected: string, got: string): string {
  return `${problem}\n  expected: ${expected}\n  got:      ${got}`;
}

export function describeWrite({ entries, hardState, snapshot }: HostWrite): string {
  const snapshots = snapshot === null ? [] : [`a snapshot at index ${snapshot.index} of term ${snapshot.term}`];
  return [describeHardState(hardState), ...snapshots, describeEntries(entries)].join(", ");
}

/** `findLostField` compares the other fields. */
function describeHardState(hardState: HostWrite["hardState"] | null): string {
  if (hardState === null) return "no hard state";
  const { commit, term, vote } = hardState;
  return quote({ term, vote, commit });
}

/** For example, "entries 1 to 3 of term 1, entry 4 of term 2". */
function describeEntries(entries: HostWrite["entries"]): string {
  const runs: { first: number; last: number; term: number }[] = [];
  for (const { index, term } of entries) {
    const run = runs.at(-1);
    if (run?.term === term && run.last + 1 === index) run.last = index;
    else runs.push({ first: index, last: index, term });
  }
  const described = runs.map(({ first, last, term }) =>
    `${first === last ? `entry ${first}` : `entries ${first} to ${last}`} of term ${term}`
  );
  return shorten(described.join(", ")) || "no entries";
}

function quote(value: unknown): string {
  if (typeof value === "string") return shorten(value);
  return shorten(JSON.stringify(value, (_, field) => typeof field === "bigint" ? `${field}n` : field) ?? "undefined");
}

function shorten(text: string): string {
  return text.length <= MAX_QUOTED_CHARS ? text : `${text.slice(0, MAX_QUOTED_CHARS)}… (${text.length} characters)`;
}
