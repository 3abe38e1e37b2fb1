import { assertEquals } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS, type Message } from "../../../core/mod.ts";
import { buildTimeline, placedRecordsOf, runOf } from "../../../effects/replay/mod.ts";
import { eventsOf } from "../../../effects/replay/viewer/events.ts";
import { right } from "../../either.ts";

Deno.test("repeated events are merged, and a request whose sender is not recorded may be a nomination", async () => {
  const first = right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1, 2, 3]));
  const propose: Message = { type: "Propose", ticket: 1, entries: [] };
  const run = runOf(first, [propose, propose, propose, { type: "TimeoutNow", from: 2, to: 1, term: 1 }, propose]);
  const timeline = right(await buildTimeline([{ name: "one", records: () => [placedRecordsOf([run], "one")] }]));
  assertEquals(eventsOf(timeline).map(({ text, times }) => [text, times]), [
    ["Node 1 rejects a request", 3],
    ["Leader 2 asks node 1 to take over", 1],
    ["Node 1 asks for votes", 1],
    ["Node 1 rejects a request", 1],
    ["Node 1 is shut down", 1],
  ]);
});
