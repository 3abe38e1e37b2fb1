/** The last messages of a message log are matched like any others. */
import { assertEquals } from "@std/assert";
import { translateLogs } from "../../../effects/debugger/open/translate_log.ts";
import { buildTimeline } from "../../../effects/debugger/public.ts";
import { createCluster } from "../../../effects/testing/cluster/mod.ts";
import { right } from "../../support/either.ts";

Deno.test("a restarted leader receives the responses on the last lines of a log", async () => {
  const lines = createCluster(3).elect(1).restart(1).elect(1).tick(3).settle().messageLog().split("\n");
  const timeline = right(await buildTimeline(await translateLogs([{ name: "log", open: () => [lines] }])));
  const deliveries = Array.from({ length: timeline.length }, (_, i) => timeline.step(i + 1).deliveries).flat();
  assertEquals([...new Set(deliveries.map(({ fate }) => fate))], ["received"]);
});
