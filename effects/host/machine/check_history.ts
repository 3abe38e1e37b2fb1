// Checks a machine on one history. Replacing the class `Date` breaks some correct libraries, so the verdict comes from
// runs with the real one. Runs with a replaced one only decide whether a result depends on the clock.
import { listInWords } from "../../runtime/words.ts";
import type { Subject } from "./copy.ts";
import { errorOf } from "./describe_fault.ts";
import { type DateReplacement, NEW_DATE, withWrappedGlobals } from "./environment.ts";
import { type Fault, findFault } from "./find_fault.ts";
import { runCodecClocks, type Trace } from "./runs.ts";
import { changesState, warningsOf } from "./warnings.ts";

type Given = Pick<Subject, "machine" | "view" | "history">;

export interface Passed {
  readonly state: unknown;
  readonly restores: number;
  readonly changesState: boolean;
  readonly warnings: readonly string[];
}

/** Throws at the first fault. */
export function checkHistory(given: Given, dates: DateReplacement = "nowhere"): Passed {
  const uncompared = new Set<string>();
  const { fault, frozen, trace } = withWrappedGlobals(
    dates,
    ({ frozen, within }) => ({ ...findFault({ ...given, within, uncompared }), frozen }),
  );
  const triesDates = dates === "nowhere" && mayCallNewDate(given, trace, fault);
  const ofDate = triesDates ? faultOfNewDate(given) : null;
  // The real `new Date()` contradicts a replaced `Date.now()`, which happens on no node.
  const isContradiction = triesDates && ofDate === null && fault !== null && "functions" in fault.cause;
  if (isContradiction) return checkHistory(given, "everywhere");
  if (ofDate !== null && ofDate !== "unknown" && ofDate.position <= (fault?.position ?? Infinity)) {
    throw errorOf(given, ofDate);
  }
  if (fault !== null) throw errorOf(given, fault);

  const warnings = withWrappedGlobals(dates, ({ within }) => warningsOf({ ...given, within, uncompared }, trace));
  if (frozen.length > 0) {
    warnings.push(
      `It could not vary ${listInWords(frozen)}. Run it without frozen globals, such as --frozen-intrinsics.`,
    );
  } else if (ofDate === "unknown") {
    warnings.push(
      `It could not vary ${NEW_DATE}, because the machine needs the real class. Make sure that no result depends on that call.`,
    );
  }
  return { state: trace.state, restores: trace.checkpoints.size, changesState: changesState(trace), warnings };
}

/** One run spares most machines the search with a replaced `Date`. */
function mayCallNewDate(given: Given, trace: Trace, fault: Fault | null): boolean {
  const run = withReplacedDate(
    given,
    "everywhere",
    (subject) => runCodecClocks(subject, trace, trace.end, ["present", "present"]),
  );
  if (run === "unknown" || run.clocks.apply.has(NEW_DATE) || run.clocks.codec.has(NEW_DATE)) return true;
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
    return withWrappedGlobals(dates, ({ within }) => run({ ...given, within, uncompared: new Set() }));
  } catch {
    return "unknown"; // the codec or the view has thrown, which it has not done with the real class
  }
}
