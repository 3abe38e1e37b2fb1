/** The playground and dropped logs, in a real browser. */
import { assert, assertEquals, assertNotEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import { PRESETS } from "../../../effects/debugger/viewer/playground/presets.ts";
import { findings } from "./accessibility.ts";
import { inBrowser } from "./browser.ts";
import { currentFile } from "./current_page.ts";
import { openDemoPage, press, search, until, waitForStep } from "./demo_page.ts";

const TWO_LEADERS = [
  "msg_type:MsgHeartbeat to:3 from:1 term:1",
  "an unrelated line",
  "<b id=injected>bold</b> msg_type:MsgHeartbeat to:3 from:2 term:1",
  "msg_type:MsgHeartbeat to:2 from:1 term:1",
].join("\n");

const button = (page: Page, name: string | RegExp) => page.getByRole("button", { name, exact: true });
const explained = (page: Page, text: string) => page.locator(".notes li", { hasText: text }).first().waitFor();

/** Opens the static files. Reduced motion makes the playground start paused. */
async function openPaused(page: Page, preset = "five"): Promise<void> {
  await page.emulateMedia({ reducedMotion: "reduce" });
  await page.goto(`${await currentFile("page.html")}#playground=${preset}`);
  await button(page, "Play").waitFor();
}

async function drop(page: Page, text: string): Promise<void> {
  await page.evaluate(`{
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([${JSON.stringify(text)}], "dropped.log"));
    document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
  }`);
}

async function save(page: Page, name: string): Promise<string> {
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, name).click()]);
  return await Deno.readTextFile(await download.path());
}

Deno.test(inBrowser("on a static host, the playground starts by itself and elects a leader", async (page) => {
  const staticPage = await currentFile("page.html");
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    ({ url }) =>
      fetch(new URL(`.${new URL(url).pathname}`, staticPage)).catch(() => new Response(null, { status: 404 })),
  );
  await page.goto(`http://127.0.0.1:${server.addr.port}/page.html`);
  const timer = () => page.locator(".timer").first().getAttribute("stroke-dasharray");
  const initial = await timer();
  await until(async () => await timer() !== initial);
  await page.getByLabel("Speed").selectOption("8");
  await button(page, /leader, term/).waitFor();
  await explained(page, "commits entry 1");
}));

Deno.test(inBrowser("the playground works by keyboard alone", async (page) => {
  await openPaused(page, "three");
  await press(page, "2", "t", "d");
  await explained(page, "RequestVote from node 2 to node 1 is dropped");
  await press(page, "ArrowRight", "ArrowRight");
  await button(page, "Node 2, leader, term 1").waitFor();
  await press(page, "p", "i");
  await explained(page, "Leader 2 appends “x=1”");
  assertEquals(await page.locator(".wire.broken").count(), 2);
  await press(page, "h", "s");
  await button(page, "Node 2, down, term 1").waitFor();
  await press(page, "s");
  await button(page, "Node 2, follower, term 1").waitFor();
  const tabTo = (label: string) =>
    until(async () => {
      await press(page, "Tab");
      return await page.evaluate("document.activeElement.ariaLabel") === label;
    });
  await tabTo("Link to node 1");
  await press(page, "Space");
  await explained(page, "The link between nodes 3 and 1 breaks");
  await tabTo("Deliver Append from 2 to 3");
  await press(page, "Enter");
  await explained(page, "Node 3 stores entry 1");
  assertEquals(await page.evaluate("document.activeElement.ariaLabel"), "Messages in flight");
}));

Deno.test(inBrowser("clicks drop messages and break links, and acting in the past forks the run", async (page) => {
  await openPaused(page);
  await button(page, "Time out").click();
  await page.locator(".packet").first().click();
  await explained(page, "to node 2 is dropped");
  await page.locator(".wire").first().click();
  await explained(page, "nodes 1 and 2 breaks");
  await page.getByLabel("Rewind").fill("0");
  await button(page, /^Node 3/).click();
  await button(page, "Stop").click();
  await button(page, "Node 3, down, term 0").waitFor();
  await page.getByLabel("Run", { exact: true }).selectOption("Original");
  await button(page, "Node 1, candidate, term 1").waitFor();
}));

Deno.test(inBrowser("a preset pauses after each step, and its saved log opens in the replay tab", async (page) => {
  await openPaused(page, "stale-leader");
  await page.getByLabel("Speed").selectOption("8");
  for (const leaders of [1, 2]) {
    await button(page, "Continue").click();
    await button(page, "Play").waitFor();
    assertEquals(await page.locator(".server.leader").count(), leaders);
  }
  await page.getByLabel("Command").fill("<i id=injected>");
  await press(page, "Enter");
  await explained(page, "<i id=injected>");
  assertStringIncludes(await save(page, "Save as deno test"), '.propose("<i id=injected>", 1)');
  await drop(page, await save(page, "Save message log"));
  await page.getByRole("heading", { name: "No violation is provable" }).waitFor();
  await button(page, "Playground").click();
  await button(page, "Node 4, leader, term 2").waitFor();
}));

Deno.test(
  inBrowser(
    "a dropped log replaces the recording and opens at its first violation",
    (page) =>
      openDemoPage(page, async () => {
        await waitForStep(page, 1);
        await drop(page, "not a log");
        assertStringIncludes(await page.getByRole("alert").innerText(), "TinyKV");
        assertNotMatch(await page.getByRole("alert").innerText(), /[{}]/);
        await page.keyboard.press("ArrowRight");
        await waitForStep(page, 2);
        await drop(page, TWO_LEADERS);
        await page.locator(".safety summary", { hasText: "Line 3" }).first().waitFor();
        await page.locator(".step .message", { hasText: "Heartbeat from 2" }).waitFor();
        assertStringIncludes(await page.locator(".safety code").first().innerText(), "<b id=injected>");
        assertEquals(await page.locator("#injected, .step .bad").count(), 0);
        await page.getByRole("link", { name: "Line 1" }).first().click();
        await page.locator(".step .message", { hasText: "Heartbeat from 1" }).waitFor();
        assertEquals(await findings(page), []);
        await page.reload();
        await page.getByText(/This page showed dropped\.log/).waitFor();
        await drop(page, TWO_LEADERS);
        await page.locator(".safety summary", { hasText: "Line 3" }).first().waitFor();
      }),
  ),
);

Deno.test(inBrowser("a reload, the back button and a link restore the run, and it continues", async (page) => {
  await openPaused(page, "three");
  await press(page, "2", "t", "d", "ArrowRight", "ArrowRight");
  await button(page, "Node 2, leader, term 1").waitFor();
  await page.getByLabel("Command").fill("   ");
  await press(page, "Enter");
  await page.getByLabel("Command").fill("a&b, é:#1");
  await press(page, "Enter", "s");
  const [link, log] = [page.url(), await save(page, "Save message log")];
  assertEquals(log.match(/"Propose"/g)?.length, 1);
  const isRestored = async (): Promise<void> => {
    await button(page, "Node 2, down, term 1").waitFor();
    assertEquals(await save(page, "Save message log"), log);
  };
  await page.reload();
  await isRestored();
  await button(page, "Split vote").click();
  await button(page, /^Node 5/).waitFor();
  await page.goBack();
  await isRestored();
  await button(page, "Replay").click();
  await page.goBack();
  await isRestored();
  await page.goto("about:blank");
  await page.goto(link);
  await isRestored();
  await page.getByLabel("Speed").selectOption("8");
  await page.getByLabel("Command").fill("next");
  await press(page, "Enter", "Space");
  await button(page, /^Node [13], leader/).waitFor();

  await page.goto(link.replace("run=", "run=%3Cb%3E,"));
  assertStringIncludes(await page.getByRole("alert").innerText(), "This link cannot be opened");
}));

Deno.test(
  inBrowser("a saved run opens with its stopped node, its command and the same words for a vote", async (page) => {
    await openPaused(page, "five");
    await drop(page, await save(page, "Save message log"));
    await page.getByText("0 steps of 5 nodes").waitFor();

    await openPaused(page, "five&run=campaign:1,tick:12,propose:1:greeting,tick:12,crash:1,campaign:2,tick:10");
    const vote =
      "Node 3 votes for node 2 in term 2, because it has not voted in term 2, and node 2's log (2/1) is at " +
      "least as up to date as its own (2/1).";
    await explained(page, vote);
    const cell = page.locator(".entry small", { hasText: "greeting" }).first();
    assertEquals(await cell.evaluate((text) => text.scrollWidth - text.clientWidth), 0);
    await drop(page, await save(page, "Save message log"));
    await page.getByRole("option", { name: /Node 1 stops/ }).waitFor();
    await press(page, "End");
    await until(async () =>
      `${await page.locator(".states .role").allTextContents()}` === "down,leader,follower,follower,follower"
    );
    await search(page, "node 3 term 2 RequestVote");
    await page.locator(".step").getByText(vote).waitFor();
    await search(page, "Propose");
    await page.locator(".step").getByText('the command "greeting"').waitFor();
  }),
);

for (const [width, colorScheme] of [[1440, "light"], [390, "dark"]] as const) {
  Deno.test(
    inBrowser(`the playground fits ${width} pixels and is accessible in the ${colorScheme} theme`, async (page) => {
      await openPaused(page, "stale-leader");
      await button(page, "Step 2").click();
      await press(page, "ArrowLeft", "ArrowLeft");
      assertNotEquals(await page.locator(".packet").count(), 0);
      assertEquals(await page.evaluate("document.documentElement.scrollWidth"), width);
      for (const one of await page.locator("button").all()) {
        const box = await one.boundingBox();
        assert(box !== null && box.width >= 32 && box.height >= 32, "the touch target is too small");
      }
      assertEquals(await findings(page), []);
      if (width === 1440 && Deno.env.get("RAFTFOLD_PICTURES") === "1") {
        await page.screenshot({ path: fileURLToPath(new URL("../../../docs/playground.png", import.meta.url)) });
      }
    }, { viewport: { width, height: 820 }, colorScheme }),
  );
}

Deno.test(inBrowser("a reload, the back button and a link keep every fork, also from the Replay tab", async (page) => {
  await openPaused(page, "three&run=campaign:1,tick:8");
  const runs = page.getByLabel("Run", { exact: true });
  for (const key of ["s", "i"]) {
    await page.getByLabel("Rewind").fill("4");
    await page.locator("h1").click();
    await press(page, key);
  }
  const savedRuns = async (): Promise<readonly string[]> => {
    const logs = [];
    for (const label of ["Fork 2", "Fork 1", "Original"]) {
      await runs.selectOption({ label });
      logs.push(await save(page, "Save message log"));
    }
    return logs;
  };
  const logs = await savedRuns();
  assertEquals(new Set(logs).size, 3);
  await page.reload();
  assertEquals(await savedRuns(), logs);
  await page.goBack();
  assertEquals(await savedRuns(), logs);
  await button(page, "Replay").click();
  await page.reload();
  await button(page, "Playground").click();
  assertEquals(await savedRuns(), logs);
  await button(page, "Reset").click();
  await runs.waitFor({ state: "detached" });
  await page.goBack();
  assertEquals(await savedRuns(), logs);
  const link = page.url();
  await page.goto("about:blank");
  await page.goto(link);
  assertEquals(await savedRuns(), logs);
}));

Deno.test(inBrowser("a rewound run is saved whole", async (page) => {
  await openPaused(page, "three&run=campaign:1,tick:8");
  const saved = async () => [await save(page, "Save message log"), await save(page, "Save as deno test")];
  const whole = await saved();
  await page.getByLabel("Rewind").fill("2");
  assertEquals(await saved(), whole);
}));

Deno.test(
  inBrowser("an invalid link stays in the URL until the user acts, and a reload keeps the theme", async (page) => {
    await page.clock.install();
    await page.goto(`${await currentFile("page.html")}#playground=five&run=crash:9`);
    await page.getByRole("alert").waitFor();
    await page.clock.runFor(2_000);
    assertStringIncludes(page.url(), "crash:9");
    await press(page, "s");
    await page.waitForURL(/run=crash:1$/);

    await button(page, "Light or dark").click();
    await page.reload();
    await page.locator("html[data-theme=dark]").waitFor();
  }),
);

Deno.test(inBrowser("the main buttons of every preset are visible on a small laptop", async (page) => {
  for (const { id } of PRESETS) {
    await openPaused(page, id);
    const { height, y } = (await button(page, "Heal").boundingBox())!;
    assert(y + height <= 650, `${id}: the buttons end at ${y + height}`);
  }
}, { viewport: { width: 1366, height: 650 } }));
