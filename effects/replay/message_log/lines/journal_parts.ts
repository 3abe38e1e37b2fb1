// journald splits a line after `LineMax` bytes, and strips the spaces at the end of each part. A command would then
// differ from its copies in other lines. Only the length of a part shows that spaces are missing.
import type { SavedLine } from "./saved_line.ts";

const DEFAULT_LINE_MAX = 48 * 1_024;

/** A part that lacks three bytes may instead have lost its priority, such as `<6>`. */
const MAX_RESTORED_SPACES = 2;

export const STRIPPED_SPACES = "journald may have stripped spaces where it split a long line";

const UTF_8 = new TextEncoder();

/** Joins the parts of a line with the spaces that were stripped. Returns null if their number is unknown. */
export function joinJournalParts(parts: readonly string[]): string | null {
  const hasSpaces = parts.some((part) => part.includes(" "));
  let text = "";
  for (const part of parts.slice(0, -1)) {
    const bytes = byteLengthOf(part);
    const missing = DEFAULT_LINE_MAX - bytes;
    const isRestorable = missing >= 0 && missing <= MAX_RESTORED_SPACES;
    if (!isRestorable && !mayBeLimit(bytes) && (hasSpaces || mayBeLimit(bytes + 1))) return null;
    text += isRestorable ? part + " ".repeat(missing) : part;
  }
  return text + parts.at(-1);
}

/** Whether these parts of a line seem to be from journalctl's text output, which does not mark a split. */
export function areJournalParts(parts: readonly SavedLine[]): boolean {
  return parts.every(({ prefix }) => /\[\d+\]: $/.test(prefix)) ||
    Math.ceil(byteLengthOf(parts[0].text) / 1_024) * 1_024 === DEFAULT_LINE_MAX;
}

/** The log does not state `LineMax`, but people configure round numbers. */
function mayBeLimit(bytes: number): boolean {
  return bytes > 0 && (bytes % 1_024 === 0 || bytes % 1_000 === 0);
}

/** A lone surrogate stands for one byte of a character that was split. */
function byteLengthOf(text: string): number {
  return UTF_8.encode(text.replace(/[\udc80-\udcff]/gu, "?")).length;
}
