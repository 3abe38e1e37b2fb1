/** The log panel, keyboard focus and zoom controls. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import type { Locator, Page } from "playwright-core";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { inBrowser } from "./browser.ts";
import { openDemoPage, press, search, toggleDetails, until, waitForStep } from "./demo_page.ts";
import { firstStep } from "./timelines.ts";

const PHONE = { viewport: { width: 390, height: 844 } };

function logs(page: Page): Locator {
  return page.getByRole("region", { name: "Logs, side by side" });
}

/** The scroll position of the log panel. */
function scrollPosition(page: Page): Promise<number> {
  return logs(page).evaluate(({ scrollLeft }) => scrollLeft);
}

/** Whether an element is visible in the log panel, to the right of the node names. */
async function isVisibleInLogs(page: Page, what: Locator): Promise<boolean> {
  const [box, names, region] = [
    await what.boundingBox(),
    await logs(page).locator("thead th").first().boundingBox(),
    await logs(page).boundingBox(),
  ];
  if (box === null || names === null || region === null) return false;
  return box.x >= names.x + names.width - 1 && box.x + box.width <= region.x + region.width + 1;
}

/** The first step that commits the entry at `index`. */
function stepThatCommits(timeline: Timeline, index: number): number {
  return firstStep(timeline, (at) => timeline.before(at).commit < index && timeline.after(at).commit >= index);
}

Deno.test(inBrowser(
  "wide logs scroll to their end, or to the entries that a step changed",
  (page) =>
    openDemoPage(page, async (timeline) => {
      await waitForStep(page, timeline.length);
      await until(async () => await scrollPosition(page) > 0);
      assert(await isVisibleInLogs(page, logs(page).locator("thead th").last()), "the end is hidden");
      const [names, region] = [
        await logs(page).locator("tbody th").first().boundingBox(),
        await logs(page).boundingBox(),
      ];
      assertEquals(names?.x, region?.x, "the names of the nodes stay at the edge");
      const end = await scrollPosition(page);

      const commit = stepThatCommits(timeline, 2);
      await search(page, `step ${commit}`);
      await waitForStep(page, commit);
      const marked = logs(page).locator("td.marked");
      await marked.first().waitFor();
      assertEquals(await marked.count(), timeline.after(commit).commit - timeline.before(commit).commit);
      assertMatch(await marked.first().getAttribute("title") ?? "", /, committed, changed by this step$/);
      assert(await isVisibleInLogs(page, marked.last()), "what has changed is hidden");

      await search(page, `step ${timeline.length}`);
      await waitForStep(page, timeline.length);
      await until(async () => await scrollPosition(page) === end);
    }, "#step=100000"),
  PHONE,
));

const CHANGING_NO_LOG = ["Tick", "ReadIndex", "Heartbeat", "HeartbeatResponse"];

Deno.test(inBrowser(
  "steps that change no log keep the scroll position",
  (page) =>
    openDemoPage(page, async (timeline) => {
      const quiet = firstStep(
        timeline,
        (at) => [at, at + 1].every((at) => CHANGING_NO_LOG.includes(timeline.step(at).message.type)),
        timeline.length - 200,
      );
      await waitForStep(page, timeline.length);
      await search(page, `step ${quiet}`);
      await waitForStep(page, quiet);
      await logs(page).evaluate((region) => region.scrollLeft = 5);
      await page.getByRole("button", { name: "Next step" }).click();
      await waitForStep(page, quiet + 1);
      assertEquals(await scrollPosition(page), 5);
    }, "#step=100000"),
  PHONE,
));

Deno.test(inBrowser(
  "shortcuts work while a button has focus, except Space and Enter",
  (page) =>
    openDemoPage(page, async () => {
      await waitForStep(page, 1);
      const on = page.getByRole("button", { name: "Next step" });
      await on.click();
      await waitForStep(page, 2);
      await press(page, "ArrowRight", "ArrowRight");
      await waitForStep(page, 4);
      await press(page, "Space");
      await waitForStep(page, 5);
      await press(page, "Enter");
      await waitForStep(page, 6);
      await page.getByRole("button", { name: "Play", exact: true }).waitFor();
      await toggleDetails(page, "Keys");
      await press(page, "ArrowLeft");
      await waitForStep(page, 5);
      await press(page, "Space");
      assertEquals(await page.locator("details.help").getAttribute("open"), null, "the key folds it again");
    }),
));

Deno.test(inBrowser(
  "left and right scroll the logs while they have the focus, and other keys still step",
  (page) =>
    openDemoPage(page, async (timeline) => {
      await waitForStep(page, timeline.length);
      await until(async () => await scrollPosition(page) > 0);
      const end = await scrollPosition(page);
      await logs(page).focus();
      await press(page, "ArrowLeft");
      await until(async () => await scrollPosition(page) < end);
      await waitForStep(page, timeline.length);
      await press(page, "Home");
      await waitForStep(page, 0);
    }, "#step=100000"),
  PHONE,
));

Deno.test(inBrowser("buttons and pinching zoom", (page) =>
  openDemoPage(page, async () => {
    await waitForStep(page, 40);
    const lanes = page.locator("canvas.lanes");
    const picture = async (): Promise<string> => (await lanes.screenshot()).toString("base64");
    const changes = (from: string): Promise<void> => until(async () => await picture() !== from);
    const first = await picture();
    await page.getByRole("button", { name: "Zoom in" }).click();
    await changes(first);
    const zoomed = await picture();
    await page.getByRole("button", { name: "Zoom out" }).click();
    await changes(zoomed);
    const restored = await picture(); // Rounding may move a pixel, so it need not equal the first.

    const { x, y } = await lanes.boundingBox() ?? { x: 0, y: 0 };
    const session = await page.context().newCDPSession(page);
    const touch = (type: "touchStart" | "touchMove" | "touchEnd", ...at: readonly number[]): Promise<unknown> =>
      session.send("Input.dispatchTouchEvent", {
        type,
        touchPoints: at.map((from, id) => ({ x: x + from, y: y + 60, id })),
      });
    await touch("touchStart", 150);
    await touch("touchStart", 150, 200);
    await touch("touchMove", 130, 260);
    await changes(restored);
    const closer = await picture();
    await touch("touchMove", 150, 200);
    await changes(closer);
    await touch("touchEnd");
    await waitForStep(page, 40);
  }, "#step=40"), PHONE));

Deno.test(inBrowser("the help explains the symbols", (page) =>
  openDemoPage(page, async () => {
    await waitForStep(page, 1);
    await toggleDetails(page, "symbols");
    const late = page.getByText("A reordered, duplicated or delayed message");
    await late.waitFor();
    await page.getByText(/Votes and acknowledgements wait for the fsync/).waitFor();
    await page.getByTitle("A reordered, duplicated or delayed message").waitFor();
  })));
