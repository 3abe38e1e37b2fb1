import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { replicate } from "../../../effects/mod.ts";
import { freeAddresses } from "../../support/ports.ts";
import { whileAdvancing } from "../../support/time.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";
import { inBrowser } from "../../debugger/viewer/browser.ts";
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
    const others = await page.getByRole("alert").getByRole("link").evaluateAll((links) => links.map(String));
    assertEquals(others, [1, 3].map((id) => new URL(kv.url(id)).href));
    await page.close();
  }, { viewport: { width, height: 900 }, colorScheme, opensViewer: false }));
}

Deno.test(
  inBrowser("a refresh keeps the selection and the focus, and a frozen node turns grey in seconds", async (page) => {
    await using kv = await servedKv();
    await page.setExtraHTTPHeaders(kv.headers);
    await page.goto(kv.url(2));
    await page.getByRole("link", { name: "node 1" }).focus();
    await page.evaluate(`getSelection().selectAllChildren(document.querySelector('[data-label="Peer address"]'))`);
    const selected = await page.evaluate<string>("getSelection().toString()");
    assertMatch(selected, /\S/);
    await kv.stop(3);
    await page.getByRole("heading", { name: "Degraded" }).waitFor();
    assertEquals(await page.evaluate("getSelection().toString()"), selected);
    assertEquals(await page.evaluate("document.activeElement.textContent"), "node 1");
    const fresh = await page.evaluate<string>(`fetch(location.href).then((response) => response.text()).then((html) =>
    new DOMParser().parseFromString(html, "text/html").querySelector("main").innerHTML)`);
    assertEquals(await page.locator("main").innerHTML(), fresh);

    // A frozen process accepts connections, and answers nothing. A refresh alone waits for 15 s.
    await page.route("**/*", () => {});
    await page.locator("main.stale").waitFor({ timeout: 10_000 });
    await page.close();
  }, { opensViewer: false }),
);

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
}, { opensViewer: false }));

Deno.test(
  inBrowser("the page follows a process from its wait to its cluster, and shows errors as text", async (page) => {
    const { clock, options } = simulatedWorld(2);
    const [listen] = freeAddresses(1);
    const start = (id: number) => {
      const monitor = id === 1 ? { listen, token: TOKEN } : undefined;
      const settings = { ...options(id), id: undefined, cluster: ["n1:1", "n2:1"], address: `n${id}:1` };
      return replicate({ ...settings, appVersion: id, monitor }, (sum: number) => sum + 1, 0);
    };
    const first = start(1);
    const isOpen = (): Promise<boolean> =>
      fetch(`http://${listen}`).then((one) => one.text()).then(Boolean, () => false);
    while (!await isOpen()) await clock.advance(100);
    assertEquals((await page.goto(`http://${listen}`))?.status(), 401);
    assertNotMatch(await page.content(), /n2:1/);
    await page.getByLabel("Enter the token").fill(TOKEN);
    await page.keyboard.press("Enter");
    await page.getByText(/It waits because .*n2:1/).waitFor();

    const stores = await whileAdvancing(clock, () => Promise.all([first, start(2)]));
    await clock.advance(5_000);
    stores[0].subscribe(() => Promise.reject(new Error("<img src=x>")));
    for (let i = 0; i < 3; i++) await clock.waitFor(stores[0].dispatch(null), 5_000);
    await page.getByText(/\d times in the last .*<img src=x>/).waitFor();
    assertEquals(await page.locator("h1").textContent(), "Healthy");
    assertEquals(await page.locator('[data-label="App version"]').allTextContents(), ["1", "2"]);
    assertEquals(await page.evaluate("document.documentElement.scrollWidth"), 900);
    await page.close();
    await whileAdvancing(clock, () => Promise.all(stores.map((store) => store.close())));
  }, { viewport: { width: 900, height: 700 }, opensViewer: false }),
);
