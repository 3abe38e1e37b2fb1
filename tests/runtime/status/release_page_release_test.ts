// What the status page and `doctor` say during the release of a machine.
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import type { Page } from "playwright-core";
import { asText } from "../../../effects/cli/cluster/doctor_report.ts";
import { SqlReplica } from "../../../effects/machine/sqlite/replica.ts";
import { diagnoseCollected } from "../../../effects/runtime/diagnosis/fetch_reports.ts";
import { reportJson } from "../../../effects/runtime/monitor/status.ts";
import { summarizeIfPossible } from "../../../effects/runtime/status/summarize.ts";
import { inBrowser } from "../../debugger/viewer/browser.ts";
import { Cluster } from "../../machine/sqlite/cluster.ts";
import { ACCOUNTS, scripted } from "../../machine/sqlite/scripted.ts";
import { freeAddresses } from "../../support/ports.ts";
import { waitFor } from "../../support/wait.ts";

const ADDRESSES = freeAddresses(3);
const MONITORED = (id: number) => ({ monitor: { listen: ADDRESSES[id - 1], advertise: ADDRESSES[id - 1] } });
const SECOND = scripted(ACCOUNTS, "create table notes (text)");

function doctorOf({ members }: Cluster): string {
  const reports = [...members.values()].map(({ node }) =>
    reportJson({ node, dataDir: undefined, stopped: () => undefined })
  );
  const answers = { reports, unanswered: [] };
  return asText(diagnoseCollected(answers), answers, summarizeIfPossible(answers));
}

/** Waits until the page of node `id` has all the `sentences`, and requires that `doctor` has them too. */
async function shows(page: Page, cluster: Cluster, id: number, ...sentences: readonly RegExp[]): Promise<void> {
  await page.goto(`http://${ADDRESSES[id - 1]}`);
  for (const sentence of sentences) await page.locator(".summary").getByText(sentence).waitFor();
  for (const sentence of sentences) assertMatch(doctorOf(cluster), sentence);
  assertNotMatch(await page.locator(".summary").innerText(), /Cause unknown/);
  assertNotMatch(await page.locator("main").innerText(), /app ?version|next version/i);
}

/** Makes each trial of a migration last until `end` is called. */
function slowTrials(): Disposable & { end(): void } {
  const { rehearse, trySwitch } = SqlReplica.prototype;
  let gate = Promise.withResolvers<void>();
  SqlReplica.prototype.rehearse = async function (...parameters) {
    await gate.promise;
    await rehearse.apply(this, parameters);
  };
  SqlReplica.prototype.trySwitch = async function (...parameters) {
    await gate.promise;
    await trySwitch.apply(this, parameters);
  };
  return {
    end() {
      gate.resolve();
      gate = Promise.withResolvers();
    },
    [Symbol.dispose]() {
      Object.assign(SqlReplica.prototype, { rehearse, trySwitch });
      gate.resolve();
    },
  };
}

Deno.test(
  inBrowser("the page names a slow trial, the switch, and the nodes that the release waits for", async (page) => {
    await using cluster = await Cluster.running(scripted(), MONITORED);
    {
      using trials = slowTrials();
      for (const id of [3, 2, 1]) {
        await cluster.deploy(SECOND, [id]);
        const outdated = [/Version 2 of the machine waits for nodes 1 and 2 to be upgraded/].filter(() => id === 3);
        await shows(
          page,
          cluster,
          id === 1 ? 2 : 1,
          new RegExp(`Node ${id} has been in a trial of version 2 of the machine since`),
          new RegExp(`Version 2 of the machine waits for node ${id} to pass the trial`),
          ...outdated,
        );
        trials.end();
      }
      const write = cluster.send([["select 1"]]);
      await shows(page, cluster, 1, /has been switching to version 2 of the machine since .*, which pauses writes/);
      assertEquals(await page.locator("h1").textContent(), "Degraded");
      trials.end();
      await write;
    }
    await page.getByRole("heading", { name: "Healthy" }).waitFor();
    await page.getByText(/Version 2 of the machine is in force/).waitFor();
    await page.locator(".recent").getByText(/switching to version 2 of the machine from/).waitFor();
    await page.close();
  }, { opensViewer: false }),
);

Deno.test(inBrowser("the page names a broken migration, and what to do", async (page) => {
  await using cluster = await Cluster.running(scripted(), MONITORED);
  await cluster.send([["insert into accounts values (1, 1)"]]);
  await cluster.deploy(scripted(ACCOUNTS, "insert into accounts values (1, 2)"), [3]);
  await waitFor("the failure", () => cluster.node(3).status().machine?.failure);
  await shows(
    page,
    cluster,
    1,
    /its trial of version 2 of the machine has failed.*UNIQUE/,
    /Version 2 of the machine waits for node 3 to pass the trial/,
    /Roll the release back on node 3/,
  );
  assertEquals(await page.locator('[data-label="Machine version"]').allTextContents(), ["1", "1", "2"]);
  await page.close();
}, { opensViewer: false }));

Deno.test(inBrowser("a selection survives changes of the footnotes around and within it", async (page) => {
  await using cluster = await Cluster.running(scripted(), MONITORED, [1]);
  await shows(page, cluster, 1);
  await page.evaluate(`{
    const text = [...document.querySelectorAll(".note")].at(-1).firstChild;
    getSelection().setBaseAndExtent(text, text.data.indexOf("commit"), text, text.data.indexOf("commit") + 12);
  }`);
  await page.route("**/", async (route) => {
    const html = await (await fetch(route.request().url())).text();
    const body = html.replace('<p class="note">', '<p class="note">A new note.</p>$&')
      .replace(/term \d+, commit index \d+/, "term 77, commit index 888");
    await route.fulfill({ contentType: "text/html", body });
  });
  await page.getByText("term 77").waitFor();
  assertEquals(await page.evaluate("getSelection().toString()"), "commit index");
  await page.close();
}, { opensViewer: false }));
