// Compares the output that a guide shows with the real one.
import { assert, assertEquals } from "@std/assert";

/** Compares line by line; a line with an ellipsis alone stands for any number of lines. */
export function assertShows(shown: readonly string[], written: readonly string[]): void {
  let at = 0;
  for (const [i, line] of shown.entries()) {
    if (line === "…") continue;
    const found = shown[i - 1] === "…" ? written.indexOf(line, at) : at;
    assert(found >= 0, `this line is not there: ${line}`);
    assertEquals(written[found], line);
    at = found + 1;
  }
  if (shown[shown.length - 1] !== "…") assertEquals(at, written.length);
}
