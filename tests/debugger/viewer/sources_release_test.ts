/** What the page can open: folders of segments, JSON Lines, compressed ones, and recordings of etcd's library. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import type { Page } from "playwright-core";
import { fileURLToPath } from "node:url";
import { recordDemo } from "../../../effects/cli/replay/demo.ts";
import { exportCommand } from "../../../effects/cli/replay/replay_commands.ts";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { inBrowser, serving } from "./browser.ts";
import { timelineAt } from "./timelines.ts";
import { inFolder } from "../../support/directory.ts";

/** The page's summary of the recordings, and its node table at the last step. */
async function pageSummary(page: Page, paths: readonly string[], run?: string): Promise<readonly string[]> {
  let said: readonly string[] = [];
  await serving(paths, async (url) => {
    await page.goto(`${url}#step=100000`);
    await page.locator(".logs tbody tr").first().waitFor();
    said = [await page.locator(".what").innerText(), await page.locator(".nodes tbody").first().innerText()];
    await page.goto("about:blank");
  }, run);
  return said;
}

Deno.test(inBrowser(
  "binary, JSON Lines and gzipped recordings show the same timeline",
  (page) =>
    inFolder(async (folder) => {
      await Deno.mkdir(`${folder}/run`);
      await recordDemo(`${folder}/run`);
      const output = new CapturedOutput();
      assertEquals(
        await exportCommand.run({ paths: [`${folder}/run`], out: `${folder}/lines` }, output),
        0,
        output.errors.join(),
      );
      await Deno.mkdir(`${folder}/packed`);
      const lines: string[] = [];
      const packed: string[] = [];
      for await (const { name } of Deno.readDir(`${folder}/lines`)) {
        lines.push(`${folder}/lines/${name}`);
        packed.push(`${folder}/packed/${name}.gz`);
        const file = await Deno.open(`${folder}/lines/${name}`);
        await Deno.writeFile(`${folder}/packed/${name}.gz`, file.readable.pipeThrough(new CompressionStream("gzip")));
      }
      const segments = await pageSummary(page, [`${folder}/run`]);
      const timeline = await timelineAt(`${folder}/run`);
      const { length } = timeline;
      assertStringIncludes(segments[0], `${length.toLocaleString("en")} steps of 3 nodes`);
      assertStringIncludes(segments[1], timeline.after(length).role);
      assertEquals(await pageSummary(page, lines.sort()), segments);
      assertEquals(await pageSummary(page, packed.sort()), segments);
      assertEquals(await pageSummary(page, [`${folder}/packed`]), segments, "a folder with such files");
    }),
));

Deno.test(
  inBrowser("a message log is shown regardless of its name or compression", (page) =>
    inFolder(async (folder) => {
      const path = fileURLToPath(new URL("../../logs/by_hand.jsonl", import.meta.url));
      const file = await Deno.open(path);
      await Deno.writeFile(`${folder}/log`, file.readable.pipeThrough(new CompressionStream("gzip")));
      const [what, nodes] = await pageSummary(page, [path]);
      assertEquals(what, "10 steps of 2 nodes");
      assertStringIncludes(nodes, "leader");
      assertEquals(await pageSummary(page, [`${folder}/log`]), [what, nodes]);
    })),
);
