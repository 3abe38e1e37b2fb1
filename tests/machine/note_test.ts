// Two schemes of reply hashes are never compared, also not by a peer of 0.17.0.
import { assertEquals } from "@std/assert";
import {
  formatNote,
  knowsSchemes,
  type Note,
  packRange,
  parseNote,
  rangeIn,
} from "../../effects/machine/marks/note.ts";
import { SCHEME, SCHEMES } from "../../effects/machine/marks/reply_hash.ts";

Deno.test("a range keeps its scheme, and 0.17.0 sees only ranges of its own", () => {
  for (const scheme of SCHEMES) {
    const range = { from: 5, to: 9, sum: 2 ** 32 - 1, scheme };
    const note = parseNote(formatNote([1, ...packRange(range), 0, 0]))!;
    assertEquals([rangeIn(note), knowsSchemes(note)], [range, true]);
    const [, from, to, sum] = note;
    assertEquals(from < to ? sum >>> 0 : null, scheme === SCHEME.former ? range.sum : null);
  }
});

Deno.test("a note of 0.17.0 has the former scheme", () => {
  const note: Note = [1, 5, 9, 7, 0, 0];
  assertEquals([rangeIn(note), knowsSchemes(note)], [{ from: 5, to: 9, sum: 7, scheme: SCHEME.former }, false]);
});
