/** Links into a recording that is large enough to be previewed before it is fully loaded. */
import { assert, assertEquals } from "@std/assert";
import type { Page } from "playwright-core";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { inBrowser, serving } from "./browser.ts";
import { recordedRun } from "./recorded_run.ts";
import { openDemoPage, press, toggleDetails, waitForStep } from "./demo_page.ts";
import { firstStep, timelineAt } from "./timelines.ts";
import { inFolder } from "../../support/directory.ts";

/** The worker's preview size. */
const PREVIEW_BYTES = 1 << 18;
/** The largest size that the worker loads without a preview. */
const MAX_BYTES_WITHOUT_PREVIEW = 1 << 20;

/** A large recording, and a step that its preview numbers differently. */
interface LargeRecording {
  readonly folder: string;
  readonly timeline: Timeline;
  readonly number: number;
}

let long: Promise<LargeRecording> | null = null;
Deno.test.afterAll(async () => {
  if (long !== null) await Deno.remove((await long).folder, { recursive: true });
});

async function record(): Promise<LargeRecording> {
  const folder = await recordedRun({ seconds: 120 });
  const timeline = await timelineAt(folder);
  let number = 0;
  await inFolder(async (preview) => {
    await copyPrefixes(folder, preview);
    const beginning = await timelineAt(preview);
    number = firstStep(timeline, (at) => fragmentOf(timeline, at) !== fragmentOf(beginning, at)) + 1;
    assert(number < beginning.length, "the beginning has a step with this number");
  });
  return { folder, timeline, number };
}

/** Copies the prefix of each recording that the preview reads. */
async function copyPrefixes(from: string, to: string): Promise<void> {
  const nodes = [...Deno.readDirSync(from)].map(({ name: node }) => {
    const files = [...Deno.readDirSync(`${from}/${node}`)].map(({ name }) => name).sort();
    const sizes = files.map((name) => Deno.statSync(`${from}/${node}/${name}`).size);
    return { node, files, sizes, bytes: sizes.reduce((sum, size) => sum + size) };
  });
  const all = nodes.reduce((sum, { bytes }) => sum + bytes, 0);
  assert(all > MAX_BYTES_WITHOUT_PREVIEW, `${all} bytes are no long recording`);
  for (const { bytes, files, node, sizes } of nodes) {
    await Deno.mkdir(`${to}/${node}`);
    let left = Math.ceil(bytes * PREVIEW_BYTES / all);
    for (const [i, name] of files.entries()) {
      if (left <= 0) break;
      await Deno.copyFile(`${from}/${node}/${name}`, `${to}/${node}/${name}`);
      await Deno.truncate(`${to}/${node}/${name}`, Math.min(left, sizes[i]));
      left -= sizes[i];
    }
  }
}

/** Opens the long recording's page at a URL fragment. */
async function opened(
  page: Page,
  hash: (long: LargeRecording) => string,
  work: (long: LargeRecording, url: string) => Promise<void>,
): Promise<void> {
  const recorded = await (long ??= record());
  await serving([recorded.folder], async (url) => {
    await page.goto(url + hash(recorded));
    await work(recorded, url);
    await page.goto("about:blank");
  });
}

/** The URL fragment that the page writes for a step. */
function fragmentOf(timeline: Timeline, number: number): string {
  const { node, run, step } = timeline.step(number);
  return `#step=${number}&at=${node}.${run}.${step}`;
}

/** Waits until the fully loaded page shows this step and its complete URL. */
async function waitUntilAt(page: Page, timeline: Timeline, number: number, url: string): Promise<void> {
  await page.getByText("Reading the rest").waitFor({ state: "detached" });
  const { node, run, step } = timeline.step(number);
  const name = new RegExp(`^Step ${number}: node ${node}\\s*its step ${step} of run ${run}\\b`);
  await page.getByRole("heading", { name }).waitFor();
  await page.waitForURL(url + fragmentOf(timeline, number));
}

Deno.test(inBrowser(
  "a link with only a step number waits for the full timeline",
  (page) =>
    opened(
      page,
      ({ number }) => `#step=${number}`,
      ({ number, timeline }, url) => waitUntilAt(page, timeline, number, url),
    ),
));

Deno.test(inBrowser("a link finds a node's step even if the timeline was renumbered", (page) =>
  opened(
    page,
    ({ number, timeline }) => fragmentOf(timeline, number).replace(/\d+/, "3"),
    ({ number, timeline }, url) => waitUntilAt(page, timeline, number, url),
  )));

Deno.test(inBrowser(
  "a link to a deleted step shows an error and leaves the page usable",
  (page) =>
    opened(page, () => "#step=3&at=1.1.999999", async ({ timeline }, url) => {
      await page.getByRole("alert").getByText("step 999999 in run 1 of node 1 is not in these recordings.").waitFor();
      await press(page, "End");
      await waitForStep(page, timeline.length);
      await waitUntilAt(page, timeline, timeline.length, url);
    }),
));

Deno.test(inBrowser(
  "a link opened during loading also waits for the full timeline",
  (page) =>
    opened(page, () => "#step=3", async ({ number, timeline }, url) => {
      await page.evaluate(`location.hash = "#step=${number}"`);
      await waitUntilAt(page, timeline, number, url);
    }),
));

Deno.test(
  inBrowser(
    "a reload, the other tab and a link keep the forks of a recording",
    (page) =>
      openDemoPage(page, async () => {
        const branches = page.getByRole("group", { name: "Branches" }).locator("[aria-pressed]");
        await toggleDetails(page, "Fork from here");
        await page.getByRole("button", { name: /^Drop this message/ }).click();
        await branches.nth(1).waitFor();
        await page.getByRole("button", { name: "Insert" }).click();
        await page.waitForURL(/at=.*fork=0:.*fork=1:.*on=2/);
        const shown = async () => {
          await page.locator(".branches [aria-pressed=true]", { hasText: "changed after" }).waitFor();
          return [await branches.allInnerTexts(), await page.locator("header .what").innerText()];
        };
        const before = await shown();
        const link = page.url();
        await page.reload();
        assertEquals(await shown(), before);
        await page.getByRole("button", { name: "Playground" }).click();
        await page.reload();
        await page.getByRole("button", { name: "Replay", exact: true }).click();
        assertEquals(await shown(), before);
        await page.goto("about:blank");
        await page.goto(link);
        assertEquals(await shown(), before);
      }, "#step=300"),
  ),
);

Deno.test(inBrowser("an invalid link stays in the URL until another step is selected", async (page) => {
  await page.clock.install();
  await openDemoPage(page, async () => {
    await page.getByRole("alert").getByText("step must be a non-negative integer").waitFor();
    await waitForStep(page, 1);
    await page.clock.runFor(2_000);
    assert(page.url().endsWith("#step=x"), page.url());
    await press(page, "ArrowRight");
    await page.waitForURL(/#step=2&/);
  }, "#step=x");
}));
