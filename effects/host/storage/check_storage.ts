// Tests a user's storage: writes sequences to it, reopens it, and compares what a node would recover with the writes.
import { E, O } from "../../../core/fp_ts.ts";
import type { Persist } from "../../../core/outbox.ts";
import type { Durable } from "../../../core/start.ts";
import { after } from "../../base/clock/clock.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { BOOLEAN, DURATION, POSITIVE_INTEGER, required } from "../../base/options/types.ts";
import { isFunction } from "../../base/options/guards.ts";
import { partsOf } from "../../base/parts_of.ts";
import { randomName, seededRandom, systemRandom } from "../../base/random/random.ts";
import { foldPersists } from "../fold_persists.ts";
import { formatIds } from "./id_list.ts";
import {
  type Action,
  basicSequences,
  drawActions,
  drawLongSequence,
  FIRST_VOTERS,
  largeSequences,
  type Operation,
  operationsOf,
} from "./sequences.ts";
import {
  encodeWrite,
  type HostFields,
  type HostStorage,
  type HostWrite,
  lastHardState,
  ownerOf,
  recover,
} from "./storage.ts";

const OPTIONS: OptionTable = {
  seed: { name: "an integer", is: Number.isSafeInteger },
  sequences: POSITIVE_INTEGER,
  timeoutMs: DURATION,
  large: BOOLEAN,
  handwritten: BOOLEAN,
};

const ACTIONS_PER_SEQUENCE = 30;
const MAX_SHRINK_ATTEMPTS = 60;
/** An attempt repeats real writes, so a long sequence gets fewer attempts. */
const MAX_SHRINK_ACTIONS = MAX_SHRINK_ATTEMPTS * ACTIONS_PER_SEQUENCE;
const MAX_REPORTED_STEPS = ACTIONS_PER_SEQUENCE + 2;
const STEPS_AROUND_OMISSION = 5;
const MAX_QUOTED_CHARS = 160;
const FIELDS: HostFields = {
  owner: ownerOf(1, FIRST_VOTERS),
  storageIds: formatIds(new Map(FIRST_VOTERS.map((id) => [id, String(id).padStart(12, "0")]))),
  keepsValues: true,
  keepsFields: true,
};

/** Without these fields, a host cannot notice a lost storage or a changed state. */
const REQUIRED_FIELDS = ["storageIds", "marks"] as const;

interface Failure {
  /** The operations up to the one that failed. */
  readonly operations: readonly Operation[];
  readonly problem: string;
  readonly cause?: unknown;
}

/** A call of the storage has not finished. Shrinking would wait as long for each attempt. */
class StorageTimeout extends Error {}

/**
 * Tests a storage for `startHost` with its real I/O. It writes votes, entries, replaced and shortened suffixes, snapshots
 * and compactions, and reopens the storage in between. If a node would recover anything else than was written, it
 * rejects with a short sequence that shows the difference.
 *
 * ```ts
 * import { checkStorage, type HostStorage, memoryHostStorage } from "@raftfold/raftfold/host";
 *
 * const storages: Record<string, HostStorage> = {};
 * await checkStorage((name) => storages[name] ??= memoryHostStorage(), { large: true });
 * ```
 *
 * It always closes a storage before it reopens it. It therefore cannot see a missing fsync, a write that is not atomic,
 * or an early answer whose write finishes before the storage is read again.
 *
 * @param open Creates or reopens a storage. Names consist of letters, digits and underscores, and are new in each check.
 * Nothing is deleted, so use a temporary directory or database.
 * @param options `seed` selects the random sequences (default: 1), `sequences` is their number (default: 8), and
 * `timeoutMs` limits each call of the storage (default: 30,000). Two more sequences are each as long as all the random
 * ones together, so raise `sequences` to fill large segments or pages. `large` adds writes of 3 MB and a snapshot that
 * replaces 1,100 writes, as a host with default options makes them (default: false). `handwritten` accepts a storage that
 * keeps only `term`, `vote` and `commit` of the hard state, as your own shell around the reducer does (default: false).
 */
export async function checkStorage(
  open: (name: string, options: { readonly isNew: boolean }) => HostStorage | Promise<HostStorage>,
  options: {
    readonly seed?: number;
    readonly sequences?: number;
    readonly timeoutMs?: number;
    readonly large?: boolean;
    readonly handwritten?: boolean;
  } = {},
): Promise<void> {
  decodeOrThrow({ open }, { open: required({ name: "a function that opens a named storage", is: isFunction }) });
  const { handwritten = false, large = false, seed = 1, sequences = 8, timeoutMs = 30_000 } = decodeOrThrow(
    options,
    OPTIONS,
  );

  const attempt = (actions: readonly Action[]): Promise<Failure | null> => {
    const name = `check_${randomName(systemRandom)}`;
    return perform(operationsOf(actions), (isNew) => open(name, { isNew }), { handwritten, timeoutMs });
  };
  const random = seededRandom(seed);
  const drawn = Array.from({ length: sequences }, (_, i) => drawActions(random, ACTIONS_PER_SEQUENCE, i % 4 > 0));
  const long = [false, true].map((hasSnapshots) =>
    drawLongSequence(random, sequences * ACTIONS_PER_SEQUENCE, hasSnapshots)
  );
  for (const actions of [[], ...basicSequences(), ...drawn, ...long, ...large ? largeSequences() : []]) {
    const failure = await attempt(actions);
    if (failure !== null) throw report(await shrink(actions, failure, attempt));
  }
}

/** Performs the operations on a new storage, and stops at the first problem. */
async function perform(
  operations: readonly Operation[],
  open: (isNew: boolean) => HostStorage | Promise<HostStorage>,
  { handwritten, timeoutMs }: { readonly handwritten: boolean; readonly timeoutMs: number },
): Promise<Failure | null> {
  const done: Operation[] = [];
  let storage: HostStorage | undefined;
  let lastCall = "";
  let count = 0;
  const call = <A>(name: string, work: () => A | Promise<A>): Promise<A> => {
    lastCall = name;
    return withTimeout(work, timeoutMs);
  };
  const close = async (): Promise<void> => {
    const opened = storage;
    storage = undefined;
    await call("close", () => opened?.close?.());
  };
  const reopen = async (): Promise<string | null> => {
    await close();
    const opened = await call("open", () => open(done.length === 0));
    storage = opened;
    const writes = done.filter((one) => one !== "reopen");
    const stored = await call("read", () => opened.read());
    return findDifference(writes, stored) ?? (handwritten ? null : findLostField(writes.length, stored));
  };

  try {
    let problem = await reopen();
    if (problem !== null) problem = `A new storage must be empty, so keep the data of each name apart. ${problem}`;
    for (const operation of operations) {
      if (problem !== null) break;
      done.push(operation);
      if (operation === "reopen") problem = await reopen();
      else await call<unknown>("write", () => storage?.write(encodeWrite(operation, fieldsOf(++count))));
    }
    await close();
    return problem === null ? null : { operations: done, problem };
  } catch (cause) {
    const problem = `The call of ${lastCall} failed: ${cause}`;
    await close().catch(() => {}); // the first error is the one to report
    return { operations: done, problem, cause };
  }
}

async function withTimeout<A>(work: () => A | Promise<A>, ms: number): Promise<A> {
  let cancel = (): void => {};
  const expired = new Promise<never>((_, reject) => {
    const message = `It has not finished within ${ms} ms. If the storage takes a lock, release it in close.`;
    cancel = after(ms, () => reject(new StorageTimeout(message)));
  });
  try {
    return await Promise.race([work(), expired]);
  } finally {
    cancel();
  }
}

/** Removes and simplifies actions as long as the sequence still fails. */
async function shrink(
  actions: readonly Action[],
  failure: Failure,
  attempt: (actions: readonly Action[]) => Promise<Failure | null>,
): Promise<Failure> {
  let attempts = 0;
  let repeatedActions = 0;
  const isOver = (): boolean =>
    failure.cause instanceof StorageTimeout || attempts >= MAX_SHRINK_ATTEMPTS || repeatedActions > MAX_SHRINK_ACTIONS;
  /** Returns the candidate if it fails too, and otherwise null. */
  const keepIfFailing = async (candidate: readonly Action[]): Promise<readonly Action[] | null> => {
    if (isOver()) return null;
    attempts++;
    repeatedActions += candidate.length;
    const found = await attempt(candidate);
    if (found === null) return null;
    actions = candidate;
    failure = found;
    return candidate;
  };
  await keepIfFailing(actions.filter(({ kind }) => kind !== "reopen"));
  const parts = partsOf(actions);
  for (let next = parts.next(); !next.done && !isOver();) next = parts.next(await keepIfFailing(next.value));
  for (let i = 0; i < actions.length; i++) {
    if (actions[i].count > 1) await keepIfFailing(actions.with(i, { ...actions[i], count: 1 }));
    if (actions[i].variant !== 0) await keepIfFailing(actions.with(i, { ...actions[i], variant: 0 }));
  }
  return failure;
}

/** Describes the first difference between the folded writes and what `read` has returned, or returns null. */
function findDifference(writes: readonly Persist[], stored: unknown): string | null {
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
function fieldsOf(count: number): HostFields {
  return { ...FIELDS, marks: JSON.stringify([[count, 1, "full", "5e0c41b2", 0]]) };
}

function findLostField(count: number, stored: unknown): string | null {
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

function report({ cause, operations, problem }: Failure): Error {
  const lines = ["create and read", ...operations.map(describeOperation)].map((step, i) => `  ${i + 1}. ${step}`);
  if (lines.length > MAX_REPORTED_STEPS) {
    const omitted = lines.length - 2 * STEPS_AROUND_OMISSION;
    lines.splice(STEPS_AROUND_OMISSION, omitted, `  … ${omitted} more steps`);
  }
  return new Error(
    ["The storage fails this sequence:", ...lines, problem].join("\n"),
    cause === undefined ? {} : { cause },
  );
}

function describeOperation(operation: Operation): string {
  if (operation === "reopen") return "close, reopen and read";
  const write = encodeWrite(operation, FIELDS);
  const megabytes = new TextEncoder().encode(JSON.stringify(write)).length / 1e6;
  return `write ${describeWrite(write)}${megabytes >= 1 ? ` (${megabytes.toFixed(1)} MB)` : ""}`;
}

function contrast(problem: string, expected: string, got: string): string {
  return `${problem}\n  expected: ${expected}\n  got:      ${got}`;
}

function describeWrite({ entries, hardState, snapshot }: HostWrite): string {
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
