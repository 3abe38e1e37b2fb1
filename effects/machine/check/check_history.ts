// Checks a state machine on one history, for `checkMachine`. There are two checks: the machine alone, for results that
// would differ between its replicas (`find_fault.ts`), and the machine beside its previous release (`releases.ts`).
// This file runs both, and decides which fault to report if both find one.
//
// To detect `new Date()`, the class `Date` must be replaced, which breaks some correct libraries. So the verdict comes
// from runs with the real class. Runs with a replaced one only decide whether a result depends on the clock.
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import { orNull } from "../../base/or_null.ts";
import { listInWords } from "../../base/words.ts";
import { type Given, type Subject, subjectOf } from "./copy.ts";
import { describeEnd, describeUnreliable, errorOf } from "./describe_fault.ts";
import { type DateReplacement, NEW_DATE, withWrappedGlobals } from "./environment.ts";
import { type Fault, findFault } from "./find_fault.ts";
import { compareReleases } from "./releases.ts";
import { runCodecClocks, runUnrestored } from "./runs.ts";
import { REFERENCE_SETTING, type Trace } from "./reference.ts";
import { isOfReply } from "./mismatch.ts";
import { segmentOf } from "./segments.ts";
import { changesState, warningsOf } from "./warnings.ts";

export interface Passed {
  readonly state: unknown;
  /** The snapshot of `state`. */
  readonly snapshot: Bytes | null;
  readonly restores: number;
  readonly changesState: boolean;
  readonly warnings: readonly string[];
}

/** Throws at the first fault. `previous` is the deployed release of the machine, which must give the same results. */
export function checkHistory(given: Given, previous: Given["machine"] | undefined): Passed {
  // This comes first, because any earlier run could hide data that the machine keeps outside its state.
  const alone = checkAlone(given);
  if (previous === undefined) {
    if (E.isLeft(alone)) throw errorOf(given, alone.left);
    return alone.right;
  }

  const deployed = { ...given, machine: previous };
  const { end, fault: change } = compareReleases(given, previous);
  if (E.isLeft(alone)) throw errorOf(given, faultToReport(alone.left, change, deployed));
  if (change === null) return end === null ? alone.right : withWarning(alone.right, describeEnd(given, end));

  // A changed result is excused if the previous release does not even agree with itself.
  const excuse = change.what.type === "throws" ? null : faultOfPrevious(deployed, change);
  if (excuse === null) throw errorOf(given, change);
  return withWarning(alone.right, describeUnreliable(deployed, excuse));
}

/** Chooses between the machine's own fault and its `change` from the previous release. */
function faultToReport(own: Fault, change: Fault | null, deployed: Given): Fault {
  if (change === null) return own;
  // A machine that is not deterministic also differs from its previous release, so that cause precedes a changed rule.
  const throwsByChance = own.what.type === "throws" && own.what.isAlone;
  if (change.what.type === "throws" && !throwsByChance) return change;
  // A recorded snapshot shows a changed rule too, but the comparison knows the command.
  const showsChangedRule = own.cause.type === "recorded" && own.cause.rival === undefined;
  return showsChangedRule && faultOfPrevious(deployed, change) === null ? change : own;
}

function withWarning(passed: Passed, warning: string): Passed {
  return { ...passed, warnings: [...passed.warnings, warning] };
}

/** Finds a fault because of which the previous machine's own replicas differ up to `change`. No release can match those. */
function faultOfPrevious(deployed: Given, change: Fault): Fault | null {
  const { history } = deployed;
  const commands = history.commands.slice(0, change.position);
  const checked = { ...deployed, history: { ...history, commands, originals: undefined, snapshots: new Map() } };
  // The view may not fit the previous state, and then nothing excuses the change.
  const verdict = orNull(() => checkAlone(checked));
  if (verdict === null || E.isRight(verdict)) return null;
  const fault = verdict.left;
  // The comparison has restored no snapshot before a reply.
  const affectsReplies = ["clock", "random", "outside"].includes(fault.cause.type);
  return affectsReplies || (fault.cause.type !== "stop" && !isOfReply(change)) ? fault : null;
}

/** Checks the history segment by segment. The positions in a fault count from the start of the whole history. */
function checkAlone(given: Given): Either<Fault, Passed> {
  let passed: Passed = { state: undefined, snapshot: null, restores: 0, changesState: false, warnings: [] };
  let offset = 0;
  do {
    const segment = segmentOf(given, offset, passed.snapshot);
    const verdict = checkSegment(segment);
    if (E.isLeft(verdict)) {
      return E.left({
        ...verdict.left,
        position: offset + verdict.left.position,
        matched: offset + verdict.left.matched,
      });
    }
    const { changesState, restores, warnings } = verdict.right;
    passed = {
      ...verdict.right,
      restores: passed.restores + restores,
      changesState: passed.changesState || changesState,
      // Later segments would repeat each warning with other commands in it.
      warnings: passed.warnings.length > 0 ? passed.warnings : warnings,
    };
    offset += segment.history.commands.length;
  } while (offset < given.history.commands.length);
  return E.right(passed);
}

function checkSegment(given: Given, dates: DateReplacement = "nowhere"): Either<Fault, Passed> {
  const { fault, frozen, subject, trace } = withWrappedGlobals(dates, ({ frozen, within }) => {
    const subject = subjectOf(given, within);
    return { ...findFault(subject), frozen, subject };
  });

  const triesDates = dates === "nowhere" && mayCallNewDate(given, trace, fault);
  const dateFault = triesDates ? faultOfNewDate(given) : null;
  // The real `new Date()` contradicts a replaced `Date.now()`, which happens on no node. So both are replaced.
  const isArtifact = triesDates && dateFault === null && fault !== null && "functions" in fault.cause;
  if (isArtifact) return checkSegment(given, "everywhere");

  const hasDateFault = dateFault !== null && dateFault !== "unknown";
  if (hasDateFault && dateFault.position <= (fault?.position ?? Infinity)) return E.left(dateFault);
  if (fault !== null) return E.left(fault);

  const warnings = withWrappedGlobals(dates, ({ within }) => warningsOf({ ...subject, within }, trace));
  if (frozen.length > 0) {
    warnings.push(
      `It could not vary ${listInWords(frozen)}. Run it without frozen globals, such as --frozen-intrinsics.`,
    );
  } else if (dateFault === "unknown") {
    warnings.push(
      `It could not vary ${NEW_DATE}, because the machine needs the real class. Make sure that no result depends on that call.`,
    );
  }
  return E.right({
    state: trace.state,
    snapshot: trace.checkpoints.get(trace.end)?.snapshot ?? null,
    restores: trace.checkpoints.size,
    changesState: changesState(subject, trace),
    warnings,
  });
}

/** One run spares most machines the search with a replaced `Date`. */
function mayCallNewDate(given: Given, trace: Trace, fault: Fault | null): boolean {
  const run = withReplacedDate(given, "everywhere", (subject) => {
    if (given.machine.stateCodec !== undefined) {
      const { clocks, mismatch } = runCodecClocks(subject, trace, trace.end, ["present", "present"]);
      return { mismatch, callsNewDate: clocks.apply.has(NEW_DATE) || clocks.codec.has(NEW_DATE) };
    }
    // JSON reads no clock, so this run needs no checkpoints.
    const replies = { ...trace, checkpoints: new Map() };
    const { called, mismatch } = runUnrestored(subject, replies, trace.end, REFERENCE_SETTING);
    return { mismatch, callsNewDate: called.clock.has(NEW_DATE) };
  });
  if (run === "unknown" || run.callsNewDate) return true;
  // The run may have ended before the call.
  return trace.stop !== null || (run.mismatch?.position ?? Infinity) < (fault?.position ?? Infinity);
}

/** Returns "unknown" if the machine fails for other reasons with each way of replacing `Date`. */
function faultOfNewDate(given: Given): Fault | "unknown" | null {
  let found: Fault | undefined;
  for (const dates of ["everywhere", "global"] as const) {
    const fault = withReplacedDate(given, dates, (subject) => findFault(subject).fault);
    if (fault === null) return null;
    if (fault !== "unknown" && "functions" in fault.cause && fault.cause.functions.includes(NEW_DATE)) found ??= fault;
  }
  return found ?? "unknown";
}

function withReplacedDate<A>(given: Given, dates: DateReplacement, run: (subject: Subject) => A): A | "unknown" {
  try {
    return withWrappedGlobals(dates, ({ within }) => run(subjectOf(given, within)));
  } catch {
    return "unknown"; // the codec or the view has thrown, which it has not done with the real class
  }
}
