// journald splits a line after `LineMax` bytes, and strips the spaces at the end of each part. A command would then
// differ from its copies in other lines. Only the length of a part shows that spaces are missing.
import type { SavedLine } from "./saved_line.ts";

const DEFAULT_LINE_MAX = 48 * 1_024;

/** The log does not state `LineMax`, but people usually configure a multiple of one of these. */
const ROUND_UNITS = [1_000, 1_024];

/** A part that lacks three bytes may instead have lost its priority, such as `<6>`. */
const MAX_RESTORED_SPACES = 2;

export const STRIPPED_SPACES = "journald may have stripped spaces where it split a long line";

const UTF_8 = new TextEncoder();

/** Joins the parts of a line with the spaces that were stripped. Returns null if their number is unknown. */
export function joinJournalParts(parts: readonly string[]): string | null {
  const full = parts.slice(0, -1).map((text) => ({ text, bytes: byteLengthOf(text) }));
  const longest = full.reduce((max, { bytes }) => Math.max(max, bytes), 0);
  // A run of spaces is only suspected if the line has another that is as long.
  const maxStripped = Math.max(1, longestRunOfSpaces(parts));
  let joined = "";
  for (const { bytes, text } of full) {
    const missing = DEFAULT_LINE_MAX - bytes;
    const isRestorable = missing >= 0 && missing <= MAX_RESTORED_SPACES;
    const limits = [longest, ...ROUND_UNITS.map((unit) => Math.ceil(Math.max(1, bytes) / unit) * unit)];
    const isRound = bytes > 0 && ROUND_UNITS.some((unit) => bytes % unit === 0);
    if (!isRestorable && !isRound && limits.some((limit) => limit > bytes && limit - bytes <= maxStripped)) return null;
    joined += isRestorable ? text + " ".repeat(missing) : text;
  }
  return joined + parts.at(-1);
}

/** Whether these parts of a line seem to be from journalctl's text output, which does not mark a split. */
export function areJournalParts(parts: readonly SavedLine[]): boolean {
  return parts.every(({ prefix }) => /\[\d+\]: $/.test(prefix)) ||
    Math.ceil(byteLengthOf(parts[0].text) / 1_024) * 1_024 === DEFAULT_LINE_MAX;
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
