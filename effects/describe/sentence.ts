// Explanations are lists of indented sentences, each linked to the steps that it mentions.
import { listInWords } from "../base/words.ts";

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
