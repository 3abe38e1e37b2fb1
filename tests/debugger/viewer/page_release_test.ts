/** The page in a real browser: open, step, scrub, search, fork, links, keys, colours, small screens. */
import { assert, assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import type { Page } from "playwright-core";
import { fileURLToPath } from "node:url";
import { recordDemo } from "../../../effects/cli/replay/demo.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { eventsOf } from "../../../effects/debugger/viewer/events.ts";
import { inBrowser, serving } from "./browser.ts";
import { openDemoPage, press, search, toggleDetails, until, waitForStep } from "./demo_page.ts";
import { findings } from "./accessibility.ts";
import { firstStep, secondLeader } from "./timelines.ts";
import { tempDirectory } from "../../support/directory.ts";

function firstLeader(timeline: Timeline): number {
  return firstStep(timeline, (number) => timeline.columns.role[number - 1] === 3);
}

Deno.test(
  inBrowser(
    "a recording opens at its first finding, and each finding links to its time",
    (page) =>
      openDemoPage(page, async (timeline) => {
        const [crash] = timeline.runs.filter(({ end }) => end === "cut");
        const finding = page.getByRole("button", { name: new RegExp(`Leader ${crash.node} crashed`), pressed: true });
        await finding.waitFor();
        await waitForStep(page, crash.last);
        await press(page, "End");
        await waitForStep(page, timeline.length);
        await finding.click();
        await waitForStep(page, crash.last);
      }, ""),
  ),
);

Deno.test(inBrowser(
  "there is a lane, a log and a state for each node",
  (page) =>
    openDemoPage(page, async (timeline) => {
      await waitForStep(page, 1);
      assertStringIncludes(
        await page.getByRole("banner").innerText(),
        `${timeline.length.toLocaleString("en")} steps of 3 nodes`,
      );
      await page.getByRole("img", { name: "Lanes of 3 nodes" }).waitFor();
      const rows = page.getByRole("region", { name: "State of the nodes" }).locator("tbody tr");
      assertEquals(await rows.count(), 3);
      assertEquals(await page.getByRole("region", { name: "Logs, side by side" }).locator("tbody tr").count(), 3);
      for (const canvas of [".stage canvas", "canvas.lanes", ".map canvas"]) await hasDrawn(page, canvas);
    }),
));

/** Waits until something is drawn on a canvas. */
function hasDrawn(page: Page, selector: string): Promise<void> {
  return until(() =>
    page.evaluate(`(() => {
      const canvas = document.querySelector(${JSON.stringify(selector)});
      const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
      return data.some((value) => value !== 0);
    })()`)
  );
}

Deno.test(inBrowser(
  "buttons and keys move by step, by event and to either end",
  (page) =>
    openDemoPage(page, async (timeline) => {
      const button = (name: string): Promise<void> => page.getByRole("button", { name, exact: true }).click();
      await waitForStep(page, 1);
      await button("Next step");
      await waitForStep(page, 2);
      await button("Previous step");
      await waitForStep(page, 1);
      await button("Last step");
      await waitForStep(page, timeline.length);
      await button("First step");
      await waitForStep(page, 0);
      const events = eventsOf(timeline).map(({ number }) => number);
      await button("Next event");
      await waitForStep(page, events[0]);
      await page.locator("body").click({ position: { x: 2, y: 2 } });
      await press(page, "Home", "ArrowRight", "ArrowRight", "Shift+ArrowRight");
      await waitForStep(page, 12);
      await press(page, "ArrowLeft");
      await waitForStep(page, 11);
      const { node } = timeline.columns;
      await press(page, "ArrowDown");
      await waitForStep(page, firstStep(timeline, (number) => node[number - 1] === node[10], 12));
      await press(page, "ArrowUp");
      await waitForStep(page, 11);
      await press(page, "Home", "n", "n");
      await waitForStep(page, events[1]);
      await press(page, "End");
      await waitForStep(page, timeline.length);
      await press(page, "p");
      await waitForStep(page, events.findLast((number) => number < timeline.length) ?? 0);
    }),
));

Deno.test(inBrowser("playback advances by recorded time and can be paused", async (page) => {
  await page.clock.install({ time: 0 });
  await openDemoPage(page, async (timeline) => {
    await waitForStep(page, 1);
    await press(page, "0");
    await page.clock.pauseAt(3_600_000); // from here on, the test controls the clock
    await page.getByRole("button", { name: "Play", exact: true }).click();
    await page.clock.runFor(7_000);
    await page.getByRole("button", { name: "Pause" }).click();
    await page.getByRole("button", { name: "Play", exact: true }).waitFor();
    const { at } = timeline.columns;
    const middle = (at[0] + at[timeline.length - 1]) / 2;
    const text = await page.locator(".where").innerText();
    const reached = at[Number(text.split("/")[0].replace(",", "")) - 1];
    assert(Math.abs(reached - middle) < 300, `after half of the time it is at ${reached}, and not at ${middle}`);
    await page.clock.runFor(1_200);
    assertEquals(await page.locator(".where").innerText(), text);
  });
}));

Deno.test(
  inBrowser("the demo page autoplays, and the leader crashes within ten seconds", async (page) => {
    await page.clock.install({ time: 0 });
    await page.clock.pauseAt(3_600_000); // An installed clock keeps running, so a slow page load would count as playback.
    await openDemoPage(page, async () => {
      await page.getByRole("button", { name: "Pause" }).waitFor();
      const happened = (what: RegExp): Promise<void> =>
        page.getByRole("option", { selected: true }).getByText(what).waitFor();
      await page.clock.runFor(1_500);
      await happened(/leads term 1/);
      await page.clock.runFor(8_500);
      await happened(/leads term 2|restarts/);
    }, "#play");
  }),
);

Deno.test(inBrowser("step details are throttled while scrubbing", async (page) => {
  await page.addInitScript(`{
    const { postMessage } = Worker.prototype;
    globalThis.asked = [];
    Worker.prototype.postMessage = function (message) {
      if (message.request.type === "moment") asked.push(performance.now());
      return postMessage.call(this, message);
    };
  }`);
  await openDemoPage(page, async (timeline) => {
    await waitForStep(page, 1);
    const frames = 40;
    const asked = await page.evaluate(`new Promise((resolve) => {
      const scrubber = document.querySelector(".scrubber");
      asked.length = 0;
      const frame = (number) => {
        if (number > ${frames}) return resolve(asked);
        scrubber.value = String(Number(scrubber.min) + (scrubber.max - scrubber.min) * number / ${frames});
        scrubber.dispatchEvent(new Event("input", { bubbles: true }));
        requestAnimationFrame(() => frame(number + 1));
      };
      frame(2);
    })`) as readonly number[];
    const rests = asked.slice(1).map((time, i) => time - asked[i]);
    assert(rests.every((rest) => rest > 60), `it asked again after ${Math.min(...rests)} ms`);
    await waitForStep(page, timeline.length);
  });
}));

Deno.test(inBrowser("the overview seeks by click and drag", (page) =>
  openDemoPage(page, async (timeline) => {
    await waitForStep(page, 1);
    const map = page.getByRole("slider", { name: "Step" });
    assertStringIncludes(await map.getAttribute("aria-valuetext") ?? "", `Step 1 of ${timeline.length}`);
    const { height, width, x, y } = await map.boundingBox() ?? { x: 0, y: 0, width: 0, height: 0 };
    await page.mouse.click(x + width - 2, y + height / 2);
    await waitForStep(page, timeline.length);
    await page.mouse.move(x + width - 2, y + height / 2);
    await page.mouse.down();
    await page.mouse.move(x + 1, y + height / 2, { steps: 4 });
    await page.mouse.up();
    await waitForStep(page, 0);
  })));

Deno.test(
  inBrowser(
    "hovering shows a tooltip, clicking selects and the wheel zooms",
    (page) =>
      openDemoPage(page, async () => {
        await waitForStep(page, 1);
        const lanes = page.locator("canvas.lanes");
        const { height, width, x, y } = await lanes.boundingBox() ?? { x: 0, y: 0, width: 0, height: 0 };
        // Move along the third lane until a step is under the pointer.
        for (let at = width / 2; at < width && await page.locator(".hint").count() === 0; at += 5) {
          await page.mouse.move(x + at, y + 24 + 2.5 / 3 * (height - 50));
          await page.evaluate("new Promise(requestAnimationFrame)");
        }
        const hint = await page.locator(".hint").innerText();
        assertStringIncludes(hint, "node 3");
        await page.mouse.down();
        await page.mouse.up();
        await waitForStep(page, Number(/^Step (\d+)/.exec(hint)?.[1]));
        const before = await lanes.screenshot();
        await page.mouse.wheel(0, -300);
        while (before.toString() === (await lanes.screenshot()).toString());
      }),
  ),
);

Deno.test(
  inBrowser(
    "switching the axis unit keeps the selection",
    (page) =>
      openDemoPage(page, async () => {
        await waitForStep(page, 60);
        const lanes = page.locator(".stage");
        const picture = async (): Promise<string> => (await lanes.screenshot()).toString("base64");
        const byTime = await picture();
        await page.getByRole("switch", { name: "space steps evenly" }).click();
        await until(async () => await picture() !== byTime);
        await waitForStep(page, 60);
        await page.getByRole("switch", { name: "space steps evenly" }).click();
        await waitForStep(page, 60);
      }, "#step=60"),
  ),
);

Deno.test(
  inBrowser(
    "events can be filtered and selected by mouse or keyboard",
    (page) =>
      openDemoPage(page, async (timeline) => {
        await waitForStep(page, 1);
        const events = eventsOf(timeline);
        const list = page.getByRole("listbox", { name: "Events" });
        assertEquals(await list.getByRole("option").count(), events.length);
        const crash = events.findIndex(({ text }) => text.endsWith("crashes"));
        await list.getByRole("option", { name: "crashes" }).click();
        await waitForStep(page, events[crash].number);
        await list.focus();
        await press(page, "ArrowDown");
        await waitForStep(page, events[crash + 1].number);
        await page.getByRole("button", { name: "elections" }).click();
        assertEquals(await list.getByText(/votes|leads/).count(), 0);
        await press(page, "Tab", "Tab", "ArrowUp");
        await waitForStep(page, events[crash].number);
      }),
  ),
);

Deno.test(inBrowser(
  "search selects matching steps and reports failures",
  (page) =>
    openDemoPage(page, async (timeline) => {
      const { columns, nodes } = timeline;
      const first = (holds: (at: number) => boolean): number => firstStep(timeline, (number) => holds(number - 1));
      const problem = page.getByRole("alert");
      await waitForStep(page, 1);
      await press(page, "/");
      await page.keyboard.type("term 2\n");
      await waitForStep(page, first((at) => columns.term[at] === 2));
      await page.getByRole("button", { name: "First step" }).click();
      await search(page, "node 3");
      await waitForStep(page, first((at) => nodes[columns.node[at]] === 3));
      await page.getByRole("button", { name: "First step" }).click();
      await search(page, "lost");
      await waitForStep(page, first((at) => (columns.flags[at] & 64) !== 0));
      await search(page, "RequestVote");
      await page.locator(".step .message").getByText(/^RequestVote/).waitFor();
      await search(page, "index 2");
      await page.locator(".logs").getByRole("columnheader", { name: "2", exact: true }).waitFor();
      await search(page, "step 77");
      await waitForStep(page, 77);
      await search(page, "term 99");
      await problem.getByText("There is no such step.").waitFor();
      await search(page, "nonsense");
      await problem.getByText(/^No write of nonsense is in these recordings/).waitFor();
      await search(page, "step 78");
      await waitForStep(page, 78);
      await problem.waitFor({ state: "detached" });
    }),
));

Deno.test(inBrowser(
  "the URL and the selected step stay in sync",
  (page) =>
    openDemoPage(page, async (timeline, url) => {
      await waitForStep(page, 60);
      await press(page, "ArrowRight");
      await waitForStep(page, 61);
      const { node, run, step } = timeline.step(61);
      await page.waitForURL(`${url}#step=61&at=${node}.${run}.${step}`);
      await page.evaluate("location.hash = '#step=90'");
      await waitForStep(page, 90);
    }, "#step=60"),
));

Deno.test(inBrowser(
  "dropping the deciding vote creates a branch without a leader",
  (page) =>
    openDemoPage(page, async (timeline) => {
      const vote = secondLeader(timeline);
      const role = (): Promise<string> =>
        page.getByRole("region", { name: "State of the nodes" }).locator("tr.acting td").first().innerText();
      await waitForStep(page, 1);
      await search(page, `step ${vote}`);
      await waitForStep(page, vote);
      assertStringIncludes(await role(), "leader");
      await page.locator("body").click({ position: { x: 2, y: 2 } });
      await press(page, "f");
      await page.getByRole("button", { name: /^Drop this message/ }).click();
      await page.getByRole("button", { name: `without step ${vote}`, pressed: true }).waitFor();
      await page.locator(".nodes tr", { hasText: "candidate" }).first().waitFor();
      assertNotMatch(await page.locator(".nodes tbody").first().innerText(), /leader/);
      await page.getByRole("button", { name: "recorded" }).click();
      await page.locator(".nodes tbody tr", { hasText: "leader" }).first().waitFor();
    }),
));

Deno.test(inBrowser(
  "an inserted message forks the run, and an invalid one is rejected",
  (page) =>
    openDemoPage(page, async (timeline) => {
      await waitForStep(page, timeline.length);
      // A follower would keep its promise not to campaign.
      const at = secondLeader(timeline) - 1;
      await search(page, `step ${at}`);
      const node = timeline.nodes.find((id) => timeline.state(at).get(id)?.role === "candidate") ?? 0;
      await waitForStep(page, at);
      await toggleDetails(page, "Fork from here");
      const kind = page.getByRole("combobox", { name: "Message", exact: true });
      const json = page.getByRole("textbox", { name: "The message as JSON" });
      assertEquals(await json.count(), 0, "nobody has to read JSON");
      await kind.selectOption({ label: "another message …" });
      await json.fill("{");
      await page.getByRole("button", { name: "Insert" }).click();
      await page.getByRole("alert").getByText("The message is not JSON.").waitFor();
      await json.fill(`{"type":"Sing"}`);
      await page.getByRole("button", { name: "Insert" }).click();
      await page.getByRole("alert").getByText(/^Invalid message: /).waitFor();
      await page.getByRole("combobox", { name: /send node/ }).selectOption(String(node));
      await kind.selectOption({ label: "Campaign" });
      await page.getByRole("button", { name: "Insert" }).click();
      await page.getByRole("button", { name: `changed after step ${at}`, pressed: true }).waitFor();
      await search(page, "Campaign");
      await page.locator(".step .message").getByText("Campaign").waitFor();
      await page.locator(".step").getByRole("listitem").getByText(/RequestPreVote|RequestVote/).first().waitFor();
    }, `#step=100000`),
));

Deno.test(inBrowser("a broken recording is not shown: the error names the file and the place", async (page) => {
  const folder = tempDirectory();
  await recordDemo(folder);
  const path = `${folder}/node-2/00000001.recording`;
  const bytes = await Deno.readFile(path);
  bytes[bytes.length >> 1] ^= 1;
  await Deno.writeFile(path, bytes);
  await serving([folder], async (url) => {
    await page.goto(url);
    const text = await page.getByRole("alert").innerText();
    assertStringIncludes(text, `${folder}/node-2/00000001.recording at byte `);
    assertEquals(await page.locator("canvas").count(), 0);
  });
}));

Deno.test(inBrowser(
  "the theme follows the system until it is toggled",
  (page) =>
    openDemoPage(page, async () => {
      await waitForStep(page, 1);
      const paper = (): Promise<unknown> => page.evaluate("getComputedStyle(document.body).backgroundColor");
      assertEquals(await paper(), "rgb(20, 23, 27)");
      await page.getByRole("button", { name: "Light or dark" }).click();
      assertEquals(await paper(), "rgb(255, 255, 255)");
    }),
  { colorScheme: "dark" },
));

for (const colorScheme of ["light", "dark"] as const) {
  Deno.test(inBrowser(
    `the page passes accessibility checks in the ${colorScheme} theme`,
    (page) =>
      openDemoPage(page, async (timeline) => {
        await waitForStep(page, 1);
        await search(page, `step ${firstLeader(timeline)}`);
        await waitForStep(page, firstLeader(timeline));
        for (const name of ["Fork from here", "Keys"]) await toggleDetails(page, name);
        await search(page, "nonsense");
        await page.getByRole("alert").waitFor();
        assertEquals(await findings(page), []);
      }),
    { colorScheme },
  ));
}

Deno.test(inBrowser(
  "a crashed node and the messages sent to it are shown as down",
  (page) =>
    openDemoPage(page, async (timeline) => {
      const [down] = timeline.runs.filter(({ end }) => end === "cut");
      const turn = secondLeader(timeline);
      await waitForStep(page, 1);
      await page.evaluate(`location.hash = "#step=${turn}"`);
      await waitForStep(page, turn);
      await page.getByRole("row", { name: new RegExp(`^${down.node} down`) }).waitFor();
      await page.locator(".step li", { hasText: `to ${down.node}: the receiver was down` }).waitFor();
      if (Deno.env.get("RAFTFOLD_PICTURES") !== "1") return;
      await page.getByRole("button", { name: /Leader \d crashed/ }).click();
      await waitForStep(page, down.last);
      await page.screenshot({
        path: fileURLToPath(new URL("../../../docs/viewer.png", import.meta.url)),
      });
    }),
  { viewport: { width: 1280, height: 860 } },
));

Deno.test(inBrowser("on a phone nothing is wider than the screen", (page) =>
  openDemoPage(page, async (timeline) => {
    await waitForStep(page, 1);
    await search(page, `step ${firstLeader(timeline)}`);
    await waitForStep(page, firstLeader(timeline));
    await toggleDetails(page, "Fork from here");
    assertEquals(await page.evaluate("[document.documentElement.scrollWidth, innerWidth]"), [390, 390]);
    const buttons = await page.getByRole("button").all();
    for (const button of buttons) {
      const { height = 0, width = 0 } = await button.boundingBox() ?? {};
      assert(height >= 32 && width >= 32, "the touch target is too small");
    }
  }), { viewport: { width: 390, height: 844 } }));
