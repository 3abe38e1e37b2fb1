// Joins the parts into which a collector, such as Docker's log driver or journald, has split a long line. This is step
// 3 of `restore_lines.ts`.
//
// The parts of several processes and streams may alternate, and the log may be rotated between two parts. A line that
// cannot be restored exactly becomes an interruption, so that no check relies on it.
import { timeOf } from "../foreign/formats/timestamp.ts";
import type { Collected } from "./collectors.ts";
import { joinJournalParts, STRIPPED_SPACES } from "./journal_parts.ts";
import { lossAt, type SavedLine } from "./saved_line.ts";
import { splitsCharacter } from "./wrapped_lines.ts";

/** The parts so far of a line that a collector has split. */
interface PartialLine {
  readonly first: SavedLine;
  readonly parts: string[];
  chars: number;
  isStripped?: boolean | undefined;
  /** "open" if a rotation follows the latest part, and "torn" if a rotation seems to have lost parts. */
  seam?: "open" | "torn" | undefined;
}

export class CollectedParts {
  readonly #maxChars: number;
  /** By depth, stream and source. */
  readonly #open = new Map<string, PartialLine>();

  /** A line of `maxChars` characters is given up as too long. */
  constructor(maxChars: number) {
    this.#maxChars = maxChars;
  }

  /**
   * Adds one output of a collector, which is nested in `depth` others. Returns the whole line, or an interruption in its
   * place if it cannot be restored. Returns null if more parts must follow.
   */
  add(origin: SavedLine, { isPartial, isStripped, parts, stream }: Collected, depth: number): SavedLine | null {
    if (parts === null) return lossAt(origin, "journalctl has left out a line, which --all shows");
    const key = `${depth} ${stream} ${origin.source}`;
    const split = this.#open.get(key) ?? { first: origin, parts: [], chars: 0 };
    // The parts of a line are written within a millisecond, so a later one may belong to another line.
    if (split.seam === "open") split.seam = collectedAt(origin) - collectedAt(split.first) < 1 ? undefined : "torn";
    for (const part of parts) {
      if (split.chars < this.#maxChars) split.parts.push(part);
      split.chars += part.length;
    }
    split.isStripped ||= isStripped;
    if (isPartial) {
      this.#open.set(key, split);
      return null;
    }
    this.#open.delete(key);
    return this.#join(split);
  }

  /** Call where the log continues in another file. The kind is "loss" if a file is missing there. */
  interrupt(kind: "loss" | "seam"): void {
    // The parts on both sides of a missing file belong to different lines.
    if (kind === "loss") this.#open.clear();
    for (const split of this.#open.values()) split.seam ??= "open";
  }

  /** What has arrived of the lines that still lack parts. */
  unfinished(): readonly SavedLine[] {
    return [...this.#open.values()].map(({ first, parts }) => ({ ...first, text: parts.join("") }));
  }

  #join({ chars, first, isStripped, parts, seam }: PartialLine): SavedLine {
    if (chars >= this.#maxChars) return tooLong(first, this.#maxChars);
    if (seam === "torn") return lossAt(first, "the log was rotated within a long line");
    if (splitsCharacter(parts)) return lossAt(first, "the log driver has split a long line within a character");
    const text = isStripped ? joinJournalParts(parts) : parts.join("");
    return text === null ? lossAt(first, STRIPPED_SPACES) : { ...first, text };
  }
}

/** The interruption that stands for a line of `maxChars` characters or more. */
export function tooLong(origin: SavedLine, maxChars: number): SavedLine {
  const cause = `a line has more than ${Math.floor(maxChars / 1e6)} million characters`;
  return { ...lossAt(origin, cause), isTooLong: true };
}

function collectedAt({ at, prefix }: SavedLine): number {
  return at ?? timeOf(prefix) ?? 0;
}
