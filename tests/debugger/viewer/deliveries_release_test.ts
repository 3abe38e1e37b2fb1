/** Messages whose outcome is unknown because the receiver's recording is short or missing. */
import { assertEquals } from "@std/assert";
import { recordDemo } from "../../../effects/cli/replay/demo.ts";
import { STEP_FLAGS } from "../../../effects/debugger/timeline/timeline.ts";
import { inBrowser, serving } from "./browser.ts";
import { waitForStep } from "./demo_page.ts";
import { firstStep, timelineAt } from "./timelines.ts";
import { inFolder } from "../../support/directory.ts";

Deno.test(inBrowser(
  "a message sent after the receiver's recording ends is unknown, not lost",
  (page) =>
    inFolder(async (folder) => {
      await recordDemo(folder);
      // Simulates a running node that has not flushed its recording.
      const segments = [...Deno.readDirSync(`${folder}/node-2`)].map(({ name }) => name).sort();
      const path = `${folder}/node-2/${segments.at(-1)}`;
      await Deno.truncate(path, Math.floor((await Deno.stat(path)).size * 0.8));
      const timeline = await timelineAt(folder);
      const isUnknown = (number: number): boolean =>
        timeline.step(number).deliveries.some(({ fate, to }) => fate === "unknown" && to === 2);
      const number = firstStep(timeline, isUnknown);
      assertEquals(timeline.columns.flags[number - 1] & STEP_FLAGS.lost, 0, "there is no cross");
      await serving([folder], async (url) => {
        await page.goto(`${url}#step=${number}`);
        await waitForStep(page, number);
        await page.locator(".step li", { hasText: "to 2: outcome unknown" }).first().waitFor();
        assertEquals(await page.locator(".step b.bad").count(), 0);
        await page.goto("about:blank");
      });
    }),
));
