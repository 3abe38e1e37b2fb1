// Explanations are lists of indented sentences, each linked to the steps that it mentions.
import type { Timeline } from "../timeline/timeline.ts";
import { listInWords } from "../../runtime/words.ts";

/** One line of an explanation. */
export interface Sentence {
  /** The text, without indentation. */
  readonly text: string;
  /** The indentation level. A sentence elaborates on the previous one with a lower level. */
  readonly depth: number;
  /** The numbers of the steps that the text mentions. */
  readonly steps: readonly number[];
}

/** Accumulates the sentences of an explanation. */
export class Narrator {
  readonly sentences: Sentence[];
  readonly #depth: number;

  /** Appends to `sentences`, adding `depth` to every indentation level. */
  constructor(sentences: Sentence[] = [], depth = 0) {
    this.sentences = sentences;
    this.#depth = depth;
  }

  /** Adds a sentence that mentions `steps`. */
  say(depth: number, text: string, steps: readonly (number | null)[] = []): void {
    this.sentences.push({ depth: this.#depth + depth, text, steps: steps.filter((step) => step !== null) });
  }

  /** Returns a narrator that appends to the same list, indented by `depth` more levels. */
  deeper(depth: number): Narrator {
    return new Narrator(this.sentences, this.#depth + depth);
  }
}

/** Formats sentences as lines, indented by two spaces per level. */
export function linesOfSentences(sentences: readonly Sentence[]): readonly string[] {
  return sentences.map(({ depth, text }) => `${"  ".repeat(depth)}${text}`);
}

/** `step 12`, `steps 12 and 15`, `steps 1, 2, 3 and 20 more up to 99`. */
export function formatSteps(steps: readonly number[]): string {
  if (steps.length === 1) return `step ${steps[0]}`;
  if (steps.length <= 5) return `steps ${listInWords(steps)}`;
  return `steps ${steps.slice(0, 3).join(", ")} and ${steps.length - 3} more up to ${steps[steps.length - 1]}`;
}

/** Larger times are Unix milliseconds; smaller ones are relative to the first step. */
const MIN_UNIX_MS = 1e11;

/** Formats the time of a step as ` (at 1.250 s)` or as a time of day. Empty if no times are recorded. */
export function formatStepTime(timeline: Timeline, step: number): string {
  const at = timeline.step(step).at;
  if (at === null || timeline.length === 0) return "";
  if (at > MIN_UNIX_MS) return ` (at ${new Date(at).toISOString().slice(11, 23)})`;
  const since = at - (timeline.step(1).at ?? 0);
  return since === 0 && timeline.step(timeline.length).at === at ? "" : ` (at ${(since / 1000).toFixed(3)} s)`;
}

/** Formats the start of a timeline: ` from 2026-03-01T02:13:00.000Z on`. Empty if no dates are recorded. */
export function formatStartTime(timeline: Timeline): string {
  const at = timeline.length === 0 ? null : timeline.step(1).at;
  return at === null || at <= MIN_UNIX_MS ? "" : ` from ${new Date(at).toISOString()} on`;
}

/** Formats the distance between two steps: `12 steps, 0.310 s`. */
export function formatStepDistance(timeline: Timeline, from: number, to: number): string {
  const steps = `${(to - from).toLocaleString("en")} ${to - from === 1 ? "step" : "steps"}`;
  const [a, b] = [timeline.step(from).at, timeline.step(to).at];
  return a === null || b === null || a === b ? steps : `${steps}, ${((b - a) / 1000).toFixed(3)} s`;
}
