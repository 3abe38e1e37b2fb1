// `startHost` and `checkStorage` run in browser tabs, with the example's storage in IndexedDB.
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import type { Page } from "playwright-core";
import { bundle } from "../../effects/debugger/viewer/bundle.ts";
import { bundleSource, codeBlocksOf } from "./manual_programs.ts";
import { inBrowser } from "../debugger/viewer/browser.ts";
import { waitFor } from "../support/wait.ts";
import { RELEASE, tieredTest } from "../support/tiers.ts";

tieredTest({
  ...RELEASE,
  ...inBrowser("tabs with the example host keep their writes in IndexedDB, across reloads", async (firstPage) => {
    const script = await bundle(
      new URL("./", import.meta.url),
      "example_page.ts",
      "--platform=browser",
      "--format=iife",
    );
    // The tabs must share a context, which the first page's own does not allow.
    await using context = await firstPage.context().browser()!.newContext();
    const errors: string[] = [];
    context.on("weberror", (error) => errors.push(error.error().message));
    await context.route("**", (route) => route.fulfill({ contentType: "text/html", body: "<title>node</title>" }));
    await context.addInitScript(script);
    const openTab = async (id: number, isNew: boolean): Promise<Page> => {
      const tab = await context.newPage();
      await tab.goto("http://localhost/");
      await tab.evaluate(`startNode(${id}, ${isNew}).then((node) => { globalThis.node = node; })`);
      return tab;
    };
    const write = (tabs: readonly Page[], command: string) =>
      waitFor(`a leader to commit ${command}`, async () => {
        const outcomes = await Promise.all(tabs.map((tab) => tab.evaluate(`node.propose("${command}")`)));
        return outcomes.includes(true);
      }, { details: () => errors.join("\n") });

    const firstTabs = [await openTab(1, true), await openTab(2, true)];
    const third = await openTab(3, true);
    await write([...firstTabs, third], "a");
    await third.close();
    for (const command of "bcdef") await write(firstTabs, command);
    for (const tab of firstTabs) {
      await waitFor("a snapshot", () => tab.evaluate<boolean>('node.host.node.snapshot._tag === "Some"'));
      await tab.evaluate("node.host.takeSnapshot()");
    }
    for (const tab of firstTabs) await tab.close();

    // Node 3 is behind, so it learns the other commands from a snapshot that one of the others has stored.
    const tabs = [await openTab(1, false), await openTab(2, false), await openTab(3, false)];
    await write(tabs, "g");
    for (const tab of tabs) {
      // A proposal whose outcome was unknown may have been committed twice.
      const commands = () => tab.evaluate<string>('[...new Set(node.host.state)].join("")');
      await waitFor("a tab to apply the last command", async () => (await commands()).includes("g"));
      assertEquals(await commands(), "abcdefg");
    }
    const firstWrites = tabs.map((tab) => tab.evaluate<string>("JSON.stringify(node.storedWrites[0])"));
    assertStringIncludes((await Promise.all(firstWrites)).join(), '"snapshot":{"index"');

    // A failed attempt releases its lock, so the same tab can try again.
    const start = (id: number, isNew: boolean) => tabs[0].evaluate(`startNode(${id}, ${isNew}).then(() => {})`);
    await tabs[2].close();
    await assertRejects(() => start(3, true), Error, "so this node is not new");
    await start(3, false);
    await assertRejects(() => start(4, false), Error, "If it is lost, give this node a new id");
    await start(4, true);
    await tabs[0].evaluate("node.host.close()");
    await start(1, false);

    await tabs[0].evaluate("checkDatabase()");
    assertEquals(errors, []);
  }, { opensViewer: false }),
});

tieredTest({
  ...RELEASE,
  ...inBrowser(
    "the guide's workers replace a closed leader, although the timers of their tabs never fire",
    async (page) => {
      const [worker, tab] = codeBlocksOf("docs/guides/own-host.md", "In a browser");
      const files: Record<string, { contentType: string; body: string }> = {
        "/": { contentType: "text/html", body: "<title>starting</title>" },
        "/worker.js": { contentType: "text/javascript", body: await bundleSource(worker, "--platform=browser") },
        "/tab.js": { contentType: "text/javascript", body: await bundleSource(tab, "--platform=browser") },
      };
      await using context = await page.context().browser()!.newContext();
      await context.route(
        "**",
        (route) => route.fulfill(files[new URL(route.request().url()).pathname] ?? { status: 404 }),
      );
      await context.addInitScript("window.setTimeout = window.setInterval = () => 0");
      const openTab = async (id: number, isNew: boolean): Promise<Page> => {
        const tab = await context.newPage();
        await tab.goto("http://localhost/");
        await tab.evaluate(`import("/tab.js").then(({ startTab }) => startTab(${id}, ${isNew}))`);
        return tab;
      };
      const leaderOf = (tabs: readonly Page[]): Promise<Page> =>
        waitFor("a leader", async () => tabs[(await Promise.all(tabs.map((tab) => tab.title()))).indexOf("leader")]);

      const tabs = [await openTab(1, true), await openTab(2, true), await openTab(3, true)];
      const first = await leaderOf(tabs);
      await first.close();
      const second = await leaderOf(tabs.filter((tab) => tab !== first));
      await second.close();
      // The remaining tab has no majority until the first node returns from its database.
      await leaderOf([...tabs.filter((tab) => !tab.isClosed()), await openTab(tabs.indexOf(first) + 1, false)]);

      // A page without HTTPS has no Web Locks.
      const plain = await context.newPage();
      await plain.goto("http://localhost/");
      await plain.evaluate("delete Navigator.prototype.locks");
      await assertRejects(
        () => plain.evaluate('import("/worker.js").then(() => onmessage({ data: {} }))'),
        Error,
        "HTTPS",
      );
    },
    { opensViewer: false },
  ),
});
