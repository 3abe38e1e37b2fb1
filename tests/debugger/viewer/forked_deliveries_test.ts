/** Messages in a fork whose receiver was not recorded. */
import { assertEquals } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS } from "../../../core/mod.ts";
import { buildTimeline, forkTimeline, runOf } from "../../../effects/debugger/public.ts";
import { placedRecordsOf } from "../../recording/records.ts";
import { STEP_FLAGS } from "../../../effects/debugger/timeline/timeline.ts";
import { ForkedView } from "../../../effects/debugger/viewer/forked_view.ts";
import { right } from "../../support/either.ts";

Deno.test("in a fork, a message to an unrecorded node has an unknown outcome", async () => {
  const first = right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1, 2]));
  const run = runOf(first, [{ type: "Tick", random: 0 }]);
  const timeline = right(await buildTimeline([{ name: "one", records: () => [placedRecordsOf([run], "one")] }]));
  const fork = { at: 1, drop: [], insert: [{ node: 1, message: { type: "Campaign" } }] } as const;
  const view = new ForkedView(timeline, forkTimeline(timeline, fork));
  const fates = view.step(2).deliveries.filter(({ to }) => to === 2).map(({ fate }) => fate);
  assertEquals(fates, ["unknown"]);
  assertEquals(view.columns.flags[1] & STEP_FLAGS.lost, 0);
});
