// Replays a recording, and keeps the states around the first step of each run that diverges from it.
// A keyframe is a record with a node's full state.
import type { Node } from "../../../core/node.ts";
import type { Step } from "../../../core/step.ts";
import {
  type CutEnd,
  type Difference as ReplayDifference,
  Keyframe,
  type KeyframeRecord,
  type PlacedRecord,
  type RecordingRecord,
  type Reducer,
  type ReplayedStep,
  Replayer,
} from "../../recording/mod.ts";
import type { Payloads } from "../../wire/payload.ts";
import type { RunSummary } from "../../describe/run_summary.ts";
import { type Difference, differencesOf, type StepDifference } from "../../describe/difference.ts";
import type { UnknownOutcome } from "./guess.ts";
import type { Message } from "../../../core/message.ts";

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
/** Guessing is abandoned after this many steps without a keyframe. */
const MAX_KEPT_OUTCOMES = 50_000;

const NO_DETAILS: Omit<WrongStep, "before" | "difference"> = {
  message: null,
  actual: null,
  expected: null,
  guessed: false,
  unknownOutcome: null,
  differences: [],
};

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
    return { ...NO_DETAILS, difference, before: actual, differences };
  }

  #wrongStep(difference: ReplayDifference, record: RecordingRecord): WrongStep {
    const last = this.#last;
    const isReplayed = difference.what !== "error" && last !== null && last.number === difference.step;
    if (!isReplayed) return { ...NO_DETAILS, difference, before: this.#state };
    const { before, message, after, outbox } = last;
    const unknownOutcome = this.#unknownOutcome(last, record);
    return { ...NO_DETAILS, difference, before, message, actual: [after, outbox], unknownOutcome };
  }

  #unknownOutcome({ after, message, number, outbox }: ReplayedStep, record: RecordingRecord): UnknownOutcome | null {
    const keyframe = this.#stateAtKeyframe;
    if (record.type !== "Steps" || keyframe === null || this.#outcomes.length > MAX_KEPT_OUTCOMES) return null;
    const check = record.checks[number - record.before - 1];
    const outcomes = this.#outcomes.slice(0, -1); // the last one is that of the diverging step
    return { payloads: this.#payloads, keyframe, outcomes, message, actual: [after, outbox], check };
  }
}
