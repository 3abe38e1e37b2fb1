// Tests a user's storage: writes sequences to it, reopens it, and compares what a node would recover with the writes.
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { BOOLEAN, DURATION, POSITIVE_INTEGER, required } from "../../base/options/types.ts";
import { isFunction } from "../../base/options/guards.ts";
import { randomName, seededRandom, systemRandom } from "../../base/random/random.ts";
import {
  type Action,
  ACTIONS_PER_SEQUENCE,
  basicSequences,
  drawActions,
  drawLongSequence,
  largeSequences,
  type Operation,
  operationsOf,
} from "./sequences.ts";
import { encodeWrite, type HostStorage } from "./storage.ts";
import { describeWrite, FIELDS } from "./compare_stored.ts";
import { type Failure, Shrinker, StorageRun } from "./storage_run.ts";

const OPTIONS: OptionTable = {
  seed: { name: "an integer", is: Number.isSafeInteger },
  sequences: POSITIVE_INTEGER,
  timeoutMs: DURATION,
  large: BOOLEAN,
  handwritten: BOOLEAN,
};

/** A report shows a random sequence whole, with its first and last reading of the storage. */
const MAX_REPORTED_STEPS = ACTIONS_PER_SEQUENCE + 2;
const STEPS_AROUND_OMISSION = 5;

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
    return new StorageRun((isNew) => open(name, { isNew }), { handwritten, timeoutMs }).perform(operationsOf(actions));
  };
  const random = seededRandom(seed);
  const drawn = Array.from({ length: sequences }, (_, i) => drawActions(random, ACTIONS_PER_SEQUENCE, i % 4 > 0));
  const long = [false, true].map((hasSnapshots) =>
    drawLongSequence(random, sequences * ACTIONS_PER_SEQUENCE, hasSnapshots)
  );
  for (const actions of [[], ...basicSequences(), ...drawn, ...long, ...large ? largeSequences() : []]) {
    const failure = await attempt(actions);
    if (failure !== null) throw report(await new Shrinker(attempt, actions, failure).shrink());
  }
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
