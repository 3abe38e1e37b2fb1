import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { inBrowser } from "../../replay/viewer/browser.ts";
import { servedJob } from "./served_job.ts";
import { servedKv, TOKEN } from "./served_kv.ts";

for (const [width, colorScheme] of [[1440, "light"], [390, "dark"]] as const) {
  Deno.test(inBrowser(`the status page signs in, refreshes and fits ${width} pixels`, async (page) => {
    await using kv = await servedKv();
    assertEquals((await page.goto(kv.url(2)))?.status(), 401);
    for (const [token, expected] of [["wrong", "The token was not accepted."], [TOKEN, "Tolerates 1 more failure."]]) {
      await page.getByLabel("Enter the token").fill(token);
      await page.keyboard.press("Enter");
      await page.getByText(expected).waitFor();
    }
    assertEquals(await page.locator("[data-label=Role]").allTextContents(), ["leader", "follower", "follower"]);

    await kv.stop(3);
    const markup = `<i>${"x".repeat(200)}</i>`;
    kv.nodes[0].journal.recordOngoing({ type: "Alert", peer: 1, what: markup });
    await page.getByText(markup).waitFor();
    assertEquals(await page.locator("h1").textContent(), "Degraded");
    assertEquals(await page.evaluate("document.documentElement.scrollWidth"), width);
    await page.evaluate((await import("axe-core")).default.source);
    assertEquals(await page.evaluate("axe.run().then(({ violations }) => violations.map(({ id }) => id))"), []);

    await page.route("**/*", (route) => route.abort());
    await page.getByText(/^This node is not responding\. Last updated at [\d:]{8} UTC/).waitFor();
    await page.close();
  }, { viewport: { width, height: 900 }, colorScheme }));
}

Deno.test(inBrowser("the status page shows a healthy, a failing and an absent job", async (page) => {
  await using served = await servedJob();
  const shown = async (headline: string): Promise<string> => {
    await page.goto(`http://${served.addresses[0]}`);
    assertEquals(await page.locator("h1").textContent(), headline);
    return await page.locator(".summary").innerText();
  };
  assertMatch(await shown("Healthy"), /running on node \d since .* UTC/);

  await served.failWith(new Error("<b>fetch</b> failed", { cause: new Error("certificate has expired") }));
  assertMatch(await shown("The job is failing. The cluster is healthy."), /<b>fetch<\/b> failed: certificate has/);

  await served.stop(3);
  assertNotMatch(await shown("The job is failing. The cluster is degraded."), /`|RAFT MEMBER/);
  assertEquals(await page.locator("code").allTextContents(), ["node.changeMembers({ remove: [3] })"]);

  await served.stop(2);
  const absent = await shown("The job is not running on any reachable node. The cluster is unavailable.");
  assertMatch(absent, /node 1 is not in contact with a leader/);
  await page.close();
}));
