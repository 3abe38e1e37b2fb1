/** Matching disk completions to the writes that they complete. */
import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as E from "fp-ts/lib/Either.js";
import { translateLogs } from "../../../effects/debugger/open/translate_log.ts";
import { buildTimeline } from "../../../effects/debugger/timeline/build_timeline.ts";

describe("a slow fsync on a follower", () => {
  it("is measured from the write, not from the empty appends that waited for it", async () => {
    const append = { type: "Append", from: 1, to: 2, term: 1 };
    const last = { index: 1, term: 1 };
    const lines = [
      { nodes: [1, 2, 3], disk: "logged" },
      { at: 0, ...append, entries: ["a"] },
      { at: 1_000, ...append, prev: last },
      { at: 1_990, ...append, prev: last },
      { at: 2_000, node: 2, type: "Persisted", term: 1, last },
    ].map((line) => JSON.stringify(line));
    const timeline = await buildTimeline(await translateLogs([{ name: "log", open: () => [lines] }]));
    assertEquals(E.isRight(timeline) && timeline.right.step(4).cause, 1);
  });
});
