// Opens and operates the viewer with the demo run.
import type { Page } from "playwright-core";
import { recordDemo } from "../../../effects/cli/replay/demo.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { serving } from "./browser.ts";
import { timelineAt } from "./timelines.ts";
import { sharedDirectory } from "../../support/directory.ts";
import { waitFor } from "../../support/wait.ts";

/** The demo's recording, shared by all tests and removed afterwards. */
let demo: Promise<readonly [folder: string, timeline: Timeline]> | null = null;
Deno.test.afterAll(async () => {
  if (demo !== null) await Deno.remove((await demo)[0], { recursive: true });
});

async function record(): Promise<readonly [folder: string, timeline: Timeline]> {
  const folder = sharedDirectory();
  await recordDemo(folder);
  return [folder, await timelineAt(folder)];
}

/** Opens the demo run, by default at step 1. */
export async function openDemoPage(
  page: Page,
  work: (timeline: Timeline, url: string) => Promise<void>,
  hash = "#step=1",
): Promise<void> {
  const [folder, timeline] = await (demo ??= record());
  await serving([folder], async (url) => {
    await page.goto(url + hash);
    await work(timeline, url);
  });
}

/** Waits until the step's details are shown. */
export async function waitForStep(page: Page, number: number): Promise<void> {
  const name = number === 0 ? "Before the first step" : new RegExp(`^Step ${number}:`);
  await page.getByRole("heading", { name }).waitFor();
}

/** Presses keys, one after the other. */
export async function press(page: Page, ...keys: readonly string[]): Promise<void> {
  for (const key of keys) await page.keyboard.press(key);
}

/** Toggles the details element with this summary. */
export function toggleDetails(page: Page, name: string): Promise<void> {
  return page.locator("summary", { hasText: name }).click();
}

export function search(page: Page, text: string): Promise<void> {
  const box = page.getByRole("searchbox");
  return box.fill(text).then(() => box.press("Enter"));
}

/** Polls a condition from outside the page, because the content security policy blocks `waitForFunction`. */
export async function until(holds: () => Promise<boolean>): Promise<void> {
  await waitFor(`${holds}`, holds);
}
