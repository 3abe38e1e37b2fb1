// Selects and words the causes of a finding. Violations, hints and stalls all use it, so that no report states a cause
// that its own run contradicts.
import type { ProofLine } from "./safety/rules.ts";

/**
 * What the facts of a run say about a cause. It is `proven` only if no other bug could produce the run, and `refuted`
 * if this bug could not have produced the finding.
 */
export type Support = "proven" | "possible" | "refuted";

/** One bug, and the condition under which a finding with these facts points at it. */
export interface Cause<Facts> {
  /** Names the bug for tests. It is never printed, and one bug has the same id in every table. */
  readonly id: string;
  readonly when: (facts: Facts) => Support;
  /** Full sentences that state the bug, and then the rule to follow. */
  readonly text: string | ((facts: Facts) => string);
  /** The lines that point at this bug. A report quotes those of its first cause. */
  readonly proof?: (facts: Facts) => readonly ProofLine[];
}

/** The causes to print for one finding, most likely first. There may be none. */
export interface Diagnosis {
  readonly isProven: boolean;
  readonly causes: readonly { readonly id: string; readonly text: string }[];
  /** The lines that point at the first cause. */
  readonly proof: readonly ProofLine[];
}

export const NO_DIAGNOSIS: Diagnosis = { isProven: false, causes: [], proof: [] };

export function possibleIf(condition: boolean): Support {
  return condition ? "possible" : "refuted";
}

export function provenIf(condition: boolean): Support {
  return condition ? "proven" : "refuted";
}

/** Selects the first proven cause alone, or else all possible ones. `causes` lists the most likely one first. */
export function diagnose<Facts>(causes: readonly Cause<Facts>[], facts: Facts): Diagnosis {
  const supports = causes.map(({ when }) => when(facts));
  const proven = causes.find((_, i) => supports[i] === "proven");
  const possible = causes.filter((_, i) => supports[i] === "possible");
  // A bug may be listed twice: early with a telling condition, and late with a weak one.
  const selected = proven === undefined
    ? possible.filter(({ id }, i) => possible.findIndex((first) => first.id === id) === i)
    : [proven];
  return {
    isProven: proven !== undefined,
    causes: selected.map(({ id, text }) => ({ id, text: typeof text === "string" ? text : text(facts) })),
    proof: selected.at(0)?.proof?.(facts) ?? [],
  };
}

/** The ids of the printed causes, in order. */
export function causeIds({ causes }: Diagnosis): readonly string[] {
  return causes.map(({ id }) => id);
}

/** These causes only point at another finding. Their text already says that they are not proven. */
const POINTERS: readonly string[] = ["earlier-hint", "earlier-violation", "origin-unknown"];

/** One line of text, for the field `cause` and after the label `Usual cause:`. */
export function describeDiagnosis({ causes, isProven }: Diagnosis): string {
  if (causes.length === 0) return "The log does not show one.";
  if (isProven) return causes[0].text;
  const [first, ...others] = causes;
  if (!POINTERS.includes(first.id)) return `Possibly ${listCauses(causes)}`;
  return others.length === 0 ? first.text : `${first.text} Otherwise, possibly ${listCauses(others)}`;
}

/** The line of a report that gives a `cause`, as `describeDiagnosis` words it. */
export function causeLine(cause: string, subject?: string): string {
  return `Usual cause${subject === undefined ? "" : ` of ${subject}`}: ${cause}`;
}

function listCauses(causes: Diagnosis["causes"]): string {
  if (causes.length === 1) return `this: ${causes[0].text}`;
  return `one of these: ${causes.map(({ text }, i) => `(${i + 1}) ${text}`).join(" ")}`;
}
