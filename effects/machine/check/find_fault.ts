// Finds the first command at which the replicas of a machine would differ or stop, and the likely cause.
//
// A "reference" copy runs through the history first. Its `Trace` has every reply, and the state at some checkpoints.
// Further copies then run with one condition changed (another clock, other random numbers, a restore from a snapshot, a
// late start), and the condition that produces a mismatch is the cause.
//
// States are compared only at checkpoints, so a fault first has a range: from the last position that `matched` to the
// `position` that differs. The search repeats with closer checkpoints until that range is one command.
//
// A *position* counts the applied commands. The `Subject` is the machine with its history and the options of the check.
import { capture } from "./capture.ts";
import { Copy, differenceOf, readView, rootOf, type Subject } from "./copy.ts";
import { type Setting, waitForNextMillisecond } from "./environment.ts";
import type { RecordedSnapshot } from "./history.ts";
import { compareRecorded, continueRecorded } from "./recorded.ts";
import { runCodecClocks, runDecodes, runLateStarts, runRestored, runUnrestored } from "./runs.ts";
import { REFERENCE_SETTING, runReference, type Trace } from "./reference.ts";
import { isOfReply, type Mismatch } from "./mismatch.ts";

export type Cause =
  /** `firstCall` is the position at which the machine has first called one of the `functions`. */
  | { readonly type: "clock" | "random"; readonly functions: readonly string[]; readonly firstCall: number }
  | { readonly type: "codecClock"; readonly functions: readonly string[] }
  | { readonly type: "release"; readonly previous: Subject["machine"] }
  /** `apply` uses data outside the state, or `decode` shares data between states. */
  | { readonly type: "outside" | "decode" }
  /** A restored state differs from the original, or the reference itself has failed. */
  | { readonly type: "snapshot" | "stop" }
  /** A copy that continues from a real node's snapshot differs from the reference. */
  | { readonly type: "continued"; readonly snapshot: RecordedSnapshot }
  /** `rival` is another node's snapshot of the same state, if the two differ. */
  | { readonly type: "recorded"; readonly snapshot: RecordedSnapshot; readonly rival: RecordedSnapshot | undefined };

export interface Fault extends Mismatch {
  readonly cause: Cause;
}

const OTHER_SETTING: Setting = { clock: "late", random: "high" };

/** Each round of the search for the first faulty command divides the commands in question into this many parts. */
const SEARCH_PARTS = 16;

/**
 * A round holds a checkpoint for each part. If they would cost more values than this, the error may name a range of
 * commands.
 */
const MAX_SEARCH_VALUES = 6_000_000;

/** A random choice among a few values can look like the effect of a snapshot, but hardly this often in a row. */
const CONFIRMATIONS = 8;
const MAX_CONFIRMED_POSITION = 500;

/** Returns the reference's trace, and the first fault. */
export function findFault(subject: Subject): { readonly trace: Trace; readonly fault: Fault | null } {
  const trace = runReference(subject, subject.history.commands.length);
  const fault = checkInitial(subject) ?? firstFault(subject, trace);
  // Every copy starts from a decoded state, so data that `decode` shares looks like data that `apply` keeps outside.
  const shared = fault?.cause.type === "outside" ? runDecodes(subject, trace) : null;
  if (shared !== null) return { trace, fault: { ...shared, cause: { type: "decode" } } };
  return { trace, fault: fault && narrow(subject, trace, fault) };
}

/** Narrows the range of a fault, as far as the cost of the checkpoints allows. */
function narrow(subject: Subject, trace: Trace, first: Fault): Fault {
  let fault = first;
  while (fault.cause.type !== "recorded" && fault.position - fault.matched > 1) {
    const { matched, position } = fault;
    if (trace.maxStateCost * Math.min(position - matched, SEARCH_PARTS) > MAX_SEARCH_VALUES) {
      return narrowWithoutSearch(subject, fault);
    }
    const step = Math.ceil((position - matched) / SEARCH_PARTS);
    const isCheckpoint = (at: number): boolean =>
      at <= matched ? trace.checkpoints.has(at) || at === matched : (at - matched) % step === 0;
    const closer = firstFault(subject, runReference(subject, position, isCheckpoint));
    // A rerun may show nothing, because the earlier runs have changed data outside the state. The known fault then stands.
    if (closer === null || closer.position - closer.matched >= position - matched) break;
    fault = closer;
  }
  return fault;
}

/** The first call of a clock or of a random function is usually the faulty one, which a single comparison can confirm. */
function narrowWithoutSearch(subject: Subject, fault: Fault): Fault {
  const { cause, matched, position } = fault;
  const suspect = "firstCall" in cause && cause.firstCall > matched ? cause.firstCall : null;
  // Before that call, the setting cannot have mattered.
  if (suspect === position) return { ...fault, matched: position - 1 };
  if (suspect !== null) {
    const trace = runReference(subject, suspect, () => false);
    const { mismatch } = runUnrestored(subject, trace, suspect, { ...REFERENCE_SETTING, ...settingOf(cause.type) });
    if (mismatch !== null) return { ...mismatch, matched: mismatch.position - 1, cause };
  }
  // Every reply is compared, so a wrong one names its command.
  if (isOfReply(fault)) return { ...fault, matched: position - 1 };
  // Otherwise the range remains, but the comparison above has cleared the commands up to the suspect.
  return { ...fault, matched: suspect ?? matched };
}

/** The part of `OTHER_SETTING` that shows a cause. */
function settingOf(type: Cause["type"]): Partial<Setting> {
  return type === "clock" ? { clock: OTHER_SETTING.clock } : { random: OTHER_SETTING.random };
}

/** Every copy starts from a snapshot of `initial`, so no comparison of copies would show what that snapshot loses. */
function checkInitial(subject: Subject): Fault | null {
  if (subject.history.start !== null) return null;
  const given = readView(subject, subject.machine.initial, capture);
  const restored = new Copy(subject, REFERENCE_SETTING).captureState();
  const skipsInstances = true; // their caches may differ after a restore
  const difference = differenceOf(subject, rootOf(subject), given, restored, skipsInstances);
  if (difference === null) return null;
  const what = { type: "differs", difference } as const;
  return { position: 0, matched: 0, what, cause: { type: "snapshot" } };
}

/** Each run ends before the fault that the earlier runs have found, so the last fault found is the first in the history. */
function firstFault(subject: Subject, trace: Trace): Fault | null {
  const runs: readonly ((end: number) => Fault | null)[] = [
    (end) => faultOfCodecClock(subject, trace, end),
    (end) => faultOfSnapshot(subject, trace, end),
    (end) => {
      const mismatch = runLateStarts(subject, trace, end);
      return mismatch && { ...mismatch, cause: { type: "outside" } };
    },
    (end) => {
      const found = compareRecorded(subject, trace, end);
      return found && { ...found.mismatch, cause: { type: "recorded", snapshot: found.snapshot, rival: found.rival } };
    },
    (end) => {
      const found = continueRecorded(subject, trace, end);
      return found && { ...found.mismatch, cause: { type: "continued", snapshot: found.snapshot } };
    },
  ];
  let first = faultOfSetting(subject, trace) ?? (trace.stop && { ...trace.stop, cause: { type: "stop" } });
  for (const run of runs) first = run(first === null ? trace.end : first.position - 1) ?? first;
  return first;
}

/** Changes the clock and the random numbers together. Only if that matters, further runs show which of them does. */
function faultOfSetting(subject: Subject, trace: Trace): Fault | null {
  waitForNextMillisecond();
  const { called, firstCalls, mismatch } = runUnrestored(subject, trace, Infinity, OTHER_SETTING);
  if (mismatch === null) return called.clock.size === 0 ? null : faultOfPresent(subject, trace);
  if (!isRepeatable(subject, trace, mismatch)) return { ...mismatch, cause: { type: "outside" } };
  const onlyClock = runUnrestored(subject, trace, mismatch.position, { ...REFERENCE_SETTING, clock: "late" });
  const type = onlyClock.mismatch === null ? "random" : "clock";
  const firstCall = firstCalls[type];
  if (firstCall === undefined) return { ...mismatch, cause: { type: "outside" } };
  return { ...mismatch, cause: { type, functions: [...called[type]], firstCall } };
}

/** A machine that accepts only recent times rejects everything under both far dates, so it also runs with today's. */
function faultOfPresent(subject: Subject, trace: Trace): Fault | null {
  const setting: Setting = { ...REFERENCE_SETTING, clock: "present" };
  const { called, firstCalls: { clock: firstCall = 0 }, mismatch } = runUnrestored(subject, trace, Infinity, setting);
  return mismatch && { ...mismatch, cause: { type: "clock", functions: [...called.clock], firstCall } };
}

/** A codec may read the clock, as for the time of saving, as long as the restored state is the same by every clock. */
function faultOfCodecClock(subject: Subject, trace: Trace, end: number): Fault | null {
  if (subject.machine.stateCodec === undefined) return null;
  const { clocks, mismatch: early } = runCodecClocks(subject, trace, end, ["early", "early"]);
  if (clocks.codec.size === 0) return null;
  const later = (["early", "late"] as const).map((saving) =>
    runCodecClocks(subject, trace, end, [saving, "late"]).mismatch
  );
  // A format may be unable to hold a date that is so far from today.
  const outcomes = [early, ...later].filter((one) => one?.what.type !== "codecFails");
  // The same mismatch under every clock has another cause, which a later run finds.
  const distinctOutcomes = new Set(outcomes.map((one) => JSON.stringify(one)));
  if (distinctOutcomes.size <= 1) return null;
  const [first] = outcomes.flatMap((one) => one ?? []).sort((a, b) => a.position - b.position);
  return isRepeatable(subject, trace, first)
    ? { ...first, cause: { type: "codecClock", functions: [...clocks.codec] } }
    : null;
}

function faultOfSnapshot(subject: Subject, trace: Trace, end: number): Fault | null {
  const mismatch = runRestored(subject, trace, end);
  if (mismatch === null) return null;
  // Chance is unlikely if a copy without snapshots has matched many commands.
  const rounds = mismatch.position <= MAX_CONFIRMED_POSITION ? CONFIRMATIONS : 1;
  for (let round = 0; round < rounds; round++) {
    const isConfirmed = isRepeatable(subject, trace, mismatch) &&
      runRestored(subject, trace, mismatch.position) !== null;
    if (!isConfirmed) return { ...mismatch, cause: { type: "outside" } };
  }
  return { ...mismatch, cause: { type: "snapshot" } };
}

/** Whether a copy that differs from the reference in nothing matches it up to the mismatch. */
function isRepeatable(subject: Subject, trace: Trace, { position }: Mismatch): boolean {
  return runUnrestored(subject, trace, position, REFERENCE_SETTING).mismatch === null;
}
