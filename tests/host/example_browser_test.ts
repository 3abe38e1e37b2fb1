// `startHost` and `checkStorage` run in browser tabs, with the example's storage in IndexedDB.
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import type { Page } from "playwright-core";
import { bundle } from "../../effects/replay/viewer/bundle.ts";
import { inBrowser } from "../replay/viewer/browser.ts";
import { waitFor } from "../support/wait.ts";
import { RELEASE } from "../support/tiers.ts";

Deno.test({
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
    for (const command of "abcdef") await write(firstTabs, command);
    for (const tab of firstTabs) await tab.close();

    // Node 3 is new, so it learns the first commands from a snapshot that one of the others has stored.
    const tabs = [await openTab(1, false), await openTab(2, false), await openTab(3, true)];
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
