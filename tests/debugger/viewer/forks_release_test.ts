/** Forks of another implementation's log, and the controls around them, in a real browser. */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { Buffer } from "node:buffer";
import type { Page } from "playwright-core";
import { inBrowser, serving } from "./browser.ts";
import { currentFile } from "./current_page.ts";
import { fileURLToPath } from "node:url";

const TWO_VOTES = fileURLToPath(new URL("../../../docs/examples/two_votes.txt", import.meta.url));

async function goTo(page: Page, query: string, heading: RegExp): Promise<void> {
  await page.locator("#search").fill(query);
  await page.locator("#search").press("Enter");
  await page.getByRole("heading", { name: heading }).waitFor();
}

async function openFork(page: Page, step: number): Promise<void> {
  await goTo(page, `step ${step}`, new RegExp(`^Step ${step}:`));
  await page.locator("#fork summary").click();
}

Deno.test(inBrowser("a fork says which message comes from the log", (page) =>
  serving([TWO_VOTES], async (url) => {
    await page.goto(url);
    await openFork(page, 6);
    await page.getByRole("button", { name: "Insert" }).dblclick({ delay: 300 });
    await page.getByRole("button", { name: "changed after step 6" }).waitFor();
    await goTo(page, "step 10", /^Step 10:/);
    assertMatch(await page.locator(".step").innerText(), /granted.*comes from the log.*node 3 did not send it/s);
    assertEquals(await page.locator(".branches [aria-pressed]").count(), 2);
  })));

Deno.test(
  inBrowser("a fork marks the dropped message, and loses no other", (page) =>
    serving([TWO_VOTES], async (url) => {
      await page.goto(url);
      await openFork(page, 2);
      await page.getByRole("button", { name: /^Drop this message/ }).dblclick();
      await page.getByRole("option", { name: "RequestVote from 1 to 3 is dropped" }).waitFor();
      await goTo(page, "step 1", /^Step 1:/);
      assertMatch(await page.locator(".step").innerText(), /to 3: dropped in this fork/);
      await goTo(page, "node 2 commit", /^Step \d+: node 2/);
      assertEquals(await page.locator(".branches [aria-pressed]").count(), 2);
      // The search finds its own example.
      await goTo(page, "step 1", /^Step 1:/);
      await goTo(page, await page.locator("#search").getAttribute("placeholder") ?? "", /^Step 2:/);
    })),
);

Deno.test(
  inBrowser(
    "a reload keeps the forks for the same file, and not for another of its name",
    (page) =>
      serving([TWO_VOTES], async (url) => {
        const text = Deno.readTextFileSync(TWO_VOTES);
        const open = async (content: string): Promise<void> => {
          await page.locator("input[type=file]").setInputFiles({
            name: "a.txt",
            mimeType: "",
            buffer: Buffer.from(content),
          });
          await page.waitForURL(/file=a.txt/);
          await page.getByRole("heading", { name: "Events" }).waitFor();
        };
        await page.goto(url);
        await open(text);
        await openFork(page, 2);
        await page.getByRole("button", { name: /^Drop this message/ }).click();
        await page.waitForURL(/fork=.*on=1/);
        await page.reload();
        await page.getByText("This page showed a.txt,").waitFor();
        await open(text);
        await page.getByRole("button", { name: "without step 2" }).waitFor();
        await page.reload();
        await open(text.replaceAll("term:1", "term:2"));
        assertNotMatch(page.url(), /fork=/);
        assertEquals(await page.locator(".branches").count(), 0);
      }),
  ),
);

Deno.test(inBrowser("the playground's buttons stay in place as its ticks gain digits", async (page) => {
  await page.emulateMedia({ reducedMotion: "reduce" });
  await page.goto(`${await currentFile("page.html")}#playground=five`);
  const boxes = () =>
    Promise.all(["Play", "Reset"].map((name) => page.getByRole("button", { name, exact: true }).boundingBox()));
  const before = await boxes();
  await page.evaluate(`document.querySelector(".playback .where").textContent = "tick 10000"`);
  assertEquals(await boxes(), before);
}, { viewport: { width: 1366, height: 650 } }));
