// Completes and describes a step that diverges from its recording. `detailed_replay.ts` finds such steps.
//
// A recording holds only hashes of outcomes. The recorded outcome is known if another reducer reproduces it, or if a
// keyframe holds the state.
import { step as coreStep } from "../../../core/step.ts";
import { type Difference as ReplayDifference, type Records, type ReplayedStep, Replayer } from "../../recording/mod.ts";
import {
  changesOf,
  describeChanged,
  describeDifference,
  differenceToJson,
  stepDifferences,
} from "../../describe/difference.ts";
import type { WrongStep } from "./detailed_replay.ts";
import { guess } from "./guess.ts";
import { describeEffect, describeMessage } from "../../describe/describe.ts";

export { DetailedReplay, type WrongStep } from "./detailed_replay.ts";

/** Adds a guess of the recorded outcome to `wrong`, unless the outcome is already known. */
export function withGuess(wrong: WrongStep): WrongStep {
  const { actual, before, expected, unknownOutcome } = wrong;
  if (before === null || actual === null || expected !== null || unknownOutcome === null) return wrong;
  const guessed = guess(unknownOutcome);
  if (guessed === null) return wrong;
  const differences = stepDifferences(before, guessed, actual);
  return { ...wrong, expected: guessed, guessed: true, differences };
}

/**
 * Adds the core reducer's outcome to a step on which another reducer diverged, provided that the core reproduces
 * `records` up to that step.
 */
export async function withExpected(
  wrong: WrongStep,
  records: Records,
): Promise<WrongStep> {
  const { actual, before, difference, message } = wrong;
  if (before === null || message === null || actual === null) return wrong;
  if (!await isReproducedByCore(records, difference)) return wrong;
  const expected = coreStep(before, message);
  return { ...wrong, expected, differences: stepDifferences(before, expected, actual) };
}

/** Whether the core's reducer matches the recording in a run, up to and including a step. */
async function isReproducedByCore(records: Records, { run, step }: ReplayDifference): Promise<boolean> {
  let isReached = false;
  const stepped = (replayed: ReplayedStep): void => {
    isReached ||= replayed.run === run && replayed.number === step;
  };
  const replayer = new Replayer({ watch: { stepped } });
  for await (const batch of records) {
    for (const placed of batch) replayer.take(placed);
    if (isReached) return !replayer.differences.some((other) => other.run === run && other.step <= step);
  }
  return false;
}

/** Describes a diverging step, one line per detail. */
export function describeWrongStep(wrong: WrongStep): readonly string[] {
  const { actual, before, difference, differences, guessed, message } = wrong;
  const lines: string[] = [];
  if (message !== null) lines.push(`input: ${describeMessage(message)}`);
  if (guessed) lines.push("the recorded outcome, guessed from its checksum:");
  if (differences.length > 0) return [...lines, ...differences.map(describeDifference)];
  if (before === null || actual === null || difference.what === "keyframe") return lines;
  const changes = changesOf(before, actual[0]).map(describeChanged);
  return [
    ...lines,
    "the outcome with this version (a recording holds hashes of outcomes; diff --with the version that recorded it shows both):",
    ...(changes.length === 0 ? ["no change"] : changes),
    ...actual[1].map((effect) => `effect: ${describeEffect(effect)}`),
  ];
}

/** The JSON form of a diverging step. */
export interface WrongStepJson extends ReplayDifference {
  /** The input, in words; null if a keyframe differs. */
  readonly input: string | null;
  /** Whether the recorded outcome was guessed from its checksum. */
  readonly guessed: boolean;
  /** The differing fields, if the recorded outcome is known. */
  readonly differences: readonly unknown[];
}

/** Converts a diverging step to JSON. */
export function wrongStepToJson({ difference, differences, guessed, message }: WrongStep): WrongStepJson {
  return {
    ...difference,
    input: message === null ? null : describeMessage(message),
    guessed,
    differences: differences.map(differenceToJson),
  };
}
