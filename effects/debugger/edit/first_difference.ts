// Finds the first step at which two runs of a node diverge, or at which two reducers diverge on one run (`raftfold diff`).
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { type Step, step as coreStep } from "../../../core/step.ts";
import type { Payloads } from "../../wire/payload.ts";
import { type Reducer, type Run, type RunStep, StepChecks, stepsOf } from "../../recording/mod.ts";
import {
  type Difference,
  differencesOf,
  isEqual,
  type StepDifference,
  stepDifferences,
} from "../../describe/difference.ts";

/** The first difference between two runs. */
export type FirstDifference =
  /** The initial states differ. */
  | { readonly what: "start"; readonly differences: readonly Difference[] }
  /** A step's inputs differ. */
  | {
    readonly what: "input";
    readonly step: number;
    readonly before: Node;
    readonly messages: readonly [Message, Message];
    readonly differences: readonly Difference[];
  }
  /** A step's resulting state or outbox differs. */
  | {
    readonly what: "outcome";
    readonly step: number;
    readonly before: Node;
    readonly message: Message;
    readonly outcomes: readonly [Step, Step];
    readonly differences: readonly StepDifference[];
  }
  /** One reducer threw. */
  | {
    readonly what: "error";
    readonly step: number;
    readonly before: Node;
    readonly message: Message;
    readonly error: string;
  }
  /** One run has more steps. */
  | { readonly what: "length"; readonly step: number; readonly longer: "first" | "second" };

/** A difference within a step. */
export type DifferentStep = Exclude<FirstDifference, { readonly what: "start" | "length" }>;

/** Replays two runs of one node with `reducer` and returns their first difference, or null. */
export function firstDifference(a: Run, b: Run, reducer: Reducer = coreStep): FirstDifference | null {
  const starts = differencesOf(a.node, b.node, "node");
  if (starts.length > 0) return { what: "start", differences: starts };
  const left = stepsOf(a, reducer);
  const right = stepsOf(b, reducer);
  const comparison = new StepComparer(a, commonPayloadMode(a, b));
  for (let number = a.before + 1;; number++) {
    const one = left.next();
    const other = right.next();
    if (one.done === true && other.done === true) return null;
    if (one.done === true) return { what: "length", step: number, longer: "second" };
    if (other.done === true) return { what: "length", step: number, longer: "first" };
    const found = comparison.compare(one.value, other.value);
    if (found !== null) return found;
  }
}

/** Returns the first step of `run` at which `other` diverges from `reducer`, or null. */
export function reducersDiffer(run: Run, other: Reducer, reducer: Reducer = coreStep): FirstDifference | null {
  const comparison = new StepComparer(run, commonPayloadMode(run, run));
  for (const step of stepsOf(run, reducer)) {
    const rerun = rerunStep(step, other);
    const found = "what" in rerun ? rerun : comparison.compare(step, rerun);
    if (found !== null) return found;
  }
  return null;
}

function rerunStep(step: RunStep, other: Reducer): RunStep | Extract<DifferentStep, { readonly what: "error" }> {
  const { before, message, number } = step;
  try {
    const [after, outbox] = other(before, message);
    return { ...step, after, outbox };
  } catch (error) {
    return { what: "error", step: number, before, message, error: String(error) };
  }
}

/**
 * Compares steps by checksum, and field by field only on a mismatch. A 16-bit checksum misses one difference in 65,536
 * and catches it a step later, so the previous step is compared too.
 */
class StepComparer {
  readonly #checks: readonly [StepChecks, StepChecks];
  #last: readonly [RunStep, RunStep] | null = null;

  constructor({ node }: Run, payloads: Payloads) {
    this.#checks = [new StepChecks(payloads), new StepChecks(payloads)];
    for (const checks of this.#checks) {
      checks.begin(node);
      checks.advance();
    }
  }

  compare(a: RunStep, b: RunStep): FirstDifference | null {
    const last = this.#last;
    this.#last = [a, b];
    const [one, other] = this.#checks;
    if (isEqual(a.message, b.message) && sameOutcome(one, other, a, b)) return null;
    return (last === null ? null : differenceOf(...last)) ?? differenceOf(a, b);
  }
}

function sameOutcome(one: StepChecks, other: StepChecks, a: RunStep, b: RunStep): boolean {
  return one.step(a.after, a.outbox) === other.step(b.after, b.outbox);
}

function differenceOf(a: RunStep, b: RunStep): DifferentStep | null {
  const { before, number: step } = a;
  const inputs = differencesOf(a.message, b.message, "message");
  if (inputs.length > 0) {
    return { what: "input", step, before, messages: [a.message, b.message], differences: inputs };
  }
  const outcomes = [outcomeOf(a), outcomeOf(b)] as const;
  const differences = stepDifferences(before, ...outcomes);
  return differences.length === 0 ? null : { what: "outcome", step, before, message: a.message, outcomes, differences };
}

function outcomeOf({ after, outbox }: { readonly after: Node; readonly outbox: Outbox }): Step {
  return [after, outbox];
}

/** Payloads that only one of the runs holds cannot be compared. */
function commonPayloadMode(a: Run, b: Run): Payloads {
  return a.segment.payloads === "none" || b.segment.payloads === "none" ? "none" : "full";
}
