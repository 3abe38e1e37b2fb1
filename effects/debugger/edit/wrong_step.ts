// Replays a recording and details the first step that diverges from it.
//
// A recording holds only hashes of outcomes. The recorded outcome is known if another reducer reproduces it, or if a
// keyframe holds the state.
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { type Step, step as coreStep } from "../../../core/step.ts";
import {
  type CutEnd,
  type Difference as ReplayDifference,
  Keyframe,
  type KeyframeRecord,
  type PlacedRecord,
  type RecordingRecord,
  type Records,
  type Reducer,
  type ReplayedStep,
  Replayer,
} from "../../recording/mod.ts";
import type { Payloads } from "../../wire/payload.ts";
import type { RunSummary } from "../../describe/run_summary.ts";
import {
  changesOf,
  describeChanged,
  describeDifference,
  type Difference,
  differencesOf,
  differenceToJson,
  type StepDifference,
  stepDifferences,
} from "../../describe/difference.ts";
import { guess, type UnknownOutcome } from "./guess.ts";
import { describeEffect, describeMessage } from "../../describe/describe.ts";

/** A step that diverges from the recording. */
export interface WrongStep {
  /** The step's position and which hash differs. */
  readonly difference: ReplayDifference;
  /** The state before the step, if known. */
  readonly before: Node | null;
  /** The message that the node received; null if a keyframe differs. */
  readonly message: Message | null;
  /** The replayed outcome; null if the reducer threw or a keyframe differs. */
  readonly actual: Step | null;
  /** The recorded outcome, if it could be reproduced or guessed. */
  readonly expected: Step | null;
  /** Whether `expected` is a guess that matches the recorded checksum. */
  readonly guessed: boolean;
  /** The input for guessing the outcome; null if guessing is not possible. */
  readonly unknownOutcome: UnknownOutcome | null;
  /** The differing fields, if the recorded outcome is known. */
  readonly differences: readonly (Difference | StepDifference)[];
}

/** Replays a recording and keeps each run's first diverging step with its states. */
export class DetailedReplay {
  readonly #replayer: Replayer;
  readonly #wrong: WrongStep[] = [];
  #last: ReplayedStep | null = null;
  #keyframe: Keyframe | null = null;
  #state: Node | null = null;
  #payloads: Payloads = "full";
  /** The state of the last keyframe, and the outcomes since then. */
  #stateAtKeyframe: Node | null = null;
  #outcomes: Step[] = [];

  /** `reducer` defaults to the core's `step`. */
  constructor(reducer?: Reducer) {
    this.#replayer = new Replayer({
      step: reducer,
      watch: {
        started: ({ node }) => {
          this.#state = node;
          this.#stateAtKeyframe = node;
          this.#outcomes = [];
        },
        stepped: (step) => {
          this.#last = step;
          this.#state = step.after;
          if (this.#outcomes.length <= MAX_KEPT_OUTCOMES) this.#outcomes.push([step.after, step.outbox]);
        },
      },
    });
  }

  /** Statistics of the steps replayed so far. */
  get summary(): RunSummary {
    return this.#replayer.summary;
  }

  /** The first difference of each run that has one. */
  get wrong(): readonly WrongStep[] {
    return this.#wrong;
  }

  /** The runs that lack an end record. */
  get cuts(): readonly CutEnd[] {
    return this.#replayer.cuts;
  }

  /** Replays the next record. */
  take(placed: PlacedRecord): void {
    const { record } = placed;
    const before = this.#state;
    if (record.type === "Segment") this.#payloads = record.payloads;
    if (record.type === "Keyframe") this.#beginKeyframe(record);
    if (record.type === "Entries") this.#keyframe?.add(record);
    this.#replayer.take(placed);
    const found = this.#replayer.differences.slice(this.#wrong.length);
    for (const difference of found) {
      this.#wrong.push(
        difference.what === "keyframe" ? this.#wrongKeyframe(difference, before) : this.#wrongStep(difference, record),
      );
    }
  }

  #beginKeyframe(record: KeyframeRecord): void {
    this.#keyframe = new Keyframe(record);
    this.#stateAtKeyframe = this.#state;
    this.#outcomes = [];
  }

  #wrongKeyframe(difference: ReplayDifference, state: Node | null): WrongStep {
    const keyframe = this.#keyframe;
    const last = this.#last;
    const actual = last?.number === difference.step ? last.after : state;
    const isKnown = keyframe !== null && keyframe.complete && actual !== null;
    const differences = isKnown ? differencesOf(keyframe.node(), actual, "node") : [];
    return {
      difference,
      before: actual,
      message: null,
      actual: null,
      expected: null,
      guessed: false,
      unknownOutcome: null,
      differences,
    };
  }

  #wrongStep(difference: ReplayDifference, record: RecordingRecord): WrongStep {
    const last = this.#last;
    const unknown = {
      difference,
      message: null,
      actual: null,
      expected: null,
      guessed: false,
      unknownOutcome: null,
      differences: [],
    };
    if (difference.what === "error" || last === null || last.number !== difference.step) {
      return { ...unknown, before: this.#state };
    }
    const { before, message, after, outbox } = last;
    const actual: Step = [after, outbox];
    const unknownOutcome = this.#unknownOutcome(last, record);
    return { ...unknown, before, message, actual, unknownOutcome };
  }

  #unknownOutcome({ after, message, number, outbox }: ReplayedStep, record: RecordingRecord): UnknownOutcome | null {
    const keyframe = this.#stateAtKeyframe;
    if (record.type !== "Steps" || keyframe === null || this.#outcomes.length > MAX_KEPT_OUTCOMES) return null;
    const check = record.checks[number - record.before - 1];
    const outcomes = this.#outcomes.slice(0, -1);
    return { payloads: this.#payloads, keyframe, outcomes, message, actual: [after, outbox], check };
  }
}

/** Guessing is abandoned after this many steps without a keyframe. */
const MAX_KEPT_OUTCOMES = 50_000;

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
  const { run, step } = wrong.difference;
  if (wrong.before === null || wrong.message === null || wrong.actual === null) return wrong;
  let reached = false;
  const replayer = new Replayer({
    watch: {
      stepped: (stepped) => {
        reached ||= stepped.run === run && stepped.number === step;
      },
    },
  });
  for await (const batch of records) {
    for (const placed of batch) replayer.take(placed);
    if (reached) break;
  }
  if (!reached || replayer.differences.some((other) => other.run === run && other.step <= step)) return wrong;
  const expected = coreStep(wrong.before, wrong.message);
  return { ...wrong, expected, differences: stepDifferences(wrong.before, expected, wrong.actual) };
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
