/** A long list of incidents leaves room for the verdict. */
import { assertLessOrEqual } from "@std/assert";
import { inFolder } from "../../support/directory.ts";
import { RecordedHosts } from "../../logs/planted/recorded_hosts.ts";
import { inBrowser, serving } from "./browser.ts";

async function logWithCrashes(): Promise<string> {
  const hosts = new RecordedHosts({ seed: 1, voters: [1, 2, 3, 4, 5], hasTimes: true });
  await hosts.clock.waitFor((async () => {
    await hosts.start();
    for (const id of [...hosts.voters, ...hosts.voters]) {
      await hosts.work(10);
      await hosts.crash([id]);
      await hosts.sleep(3_000);
      await hosts.start([id]);
    }
    await hosts.work(10);
    await hosts.stop();
  })());
  return hosts.lines.map(({ text }) => `${text}\n`).join("");
}

Deno.test(
  inBrowser("the verdict and its first paragraph are whole on a laptop's screen", (page) =>
    inFolder(async (folder) => {
      await Deno.writeTextFile(`${folder}/run.log`, await logWithCrashes());
      await serving([`${folder}/run.log`], async (url) => {
        const bottomOf = async (selector: string): Promise<number> => {
          const { height, y } = (await page.locator(selector).first().boundingBox())!;
          return y + height;
        };
        await page.goto(url);
        await page.locator(".findings li").first().waitFor();
        for (const height of [600, 807]) {
          await page.setViewportSize({ width: 1400, height });
          assertLessOrEqual(await bottomOf(".safety p"), await bottomOf(".safety"), `at a height of ${height}`);
          assertLessOrEqual(await bottomOf(".findings ol"), await bottomOf(".findings"), `at a height of ${height}`);
        }
        await page.goto("about:blank");
      });
    })),
);
