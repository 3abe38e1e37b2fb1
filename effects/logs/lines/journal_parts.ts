// Joins a long line that journald has split. journald splits after `LineMax` bytes, and strips the spaces at the end of
// each part. A command that lost a space would differ from its copies in other lines, and look like a violation.
//
// Only the length of a part shows that spaces are missing. With the default `LineMax` they can be restored. With
// another limit, a part that is slightly too short makes the whole line unusable.
import type { SavedLine } from "./saved_line.ts";

const DEFAULT_LINE_MAX = 48 * 1_024;

/** The log does not state `LineMax`, but people usually configure a multiple of one of these. */
const ROUND_UNITS = [1_000, 1_024];

/** A part that is three bytes short may instead have lost a priority prefix, such as `<6>`. */
const MAX_RESTORED_SPACES = 2;

export const STRIPPED_SPACES = "journald may have stripped spaces where it split a long line";

const UTF_8 = new TextEncoder();

/** Joins the parts of a line with the spaces that were stripped. Returns null if their number is unknown. */
export function joinJournalParts(parts: readonly string[]): string | null {
  const leadingParts = parts.slice(0, -1).map((text) => ({ text, bytes: byteLengthOf(text) }));
  const longestBytes = leadingParts.reduce((max, { bytes }) => Math.max(max, bytes), 0);
  // Assumes that no stripped run of spaces was longer than the longest one that remains.
  const maxStripped = Math.max(1, longestRunOfSpaces(parts));

  let joined = "";
  for (const { bytes, text } of leadingParts) {
    const missing = DEFAULT_LINE_MAX - bytes;
    if (missing >= 0 && missing <= MAX_RESTORED_SPACES) joined += text + " ".repeat(missing);
    else if (isJustBelowLimit(bytes, longestBytes, maxStripped)) return null;
    else joined += text;
  }
  return joined + parts.at(-1);
}

/** Whether a part is at most `margin` bytes shorter than a plausible `LineMax`: the longest part, or a round number. */
function isJustBelowLimit(bytes: number, longestBytes: number, margin: number): boolean {
  const isRound = bytes > 0 && ROUND_UNITS.some((unit) => bytes % unit === 0);
  if (isRound) return false;
  const roundLimits = ROUND_UNITS.map((unit) => Math.ceil(Math.max(1, bytes) / unit) * unit);
  return [longestBytes, ...roundLimits].some((limit) => limit > bytes && limit - bytes <= margin);
}

/** Whether these parts of a line seem to be from journalctl's text output, which does not mark a split. */
export function areJournalParts(parts: readonly SavedLine[]): boolean {
  const haveProcessIds = parts.every(({ prefix }) => /\[\d+\]: $/.test(prefix));
  if (haveProcessIds) return true;
  const roundedToKibibytes = Math.ceil(byteLengthOf(parts[0].text) / 1_024) * 1_024;
  return roundedToKibibytes === DEFAULT_LINE_MAX;
}

function longestRunOfSpaces(parts: readonly string[]): number {
  let longest = 0;
  for (const part of parts) for (const [run] of part.matchAll(/ +/g)) longest = Math.max(longest, run.length);
  return longest;
}

/** A lone surrogate stands for one byte of a character that was split. */
function byteLengthOf(text: string): number {
  return UTF_8.encode(text.replace(/[\udc80-\udcff]/gu, "?")).length;
}
