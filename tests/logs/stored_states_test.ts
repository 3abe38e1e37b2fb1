import { assertEquals } from "@std/assert";
import { entryAt, proposal } from "../../core/entry.ts";
import { Log } from "../../core/log.ts";
import type { Life } from "../../effects/logs/runs/outline.ts";
import { haveSameEntry } from "../../effects/logs/runs/stored_states.ts";

const lifeWith = (log: Log) => ({ start: { log }, end: { log } }) as Life;

Deno.test("two lives are compared by the term at an index that one of them has compacted", () => {
  const whole = lifeWith(Log.after().append([1, 2].map((index) => entryAt(proposal(Uint8Array.of(7)), index, 1))));
  for (const term of [1, 2]) {
    const compacted = lifeWith(Log.after({ index: 2, term }));
    assertEquals([haveSameEntry(whole, compacted, 2), haveSameEntry(compacted, whole, 2)], [term === 1, term === 1]);
  }
});
