/** The viewer of a live cluster. */
import { assert, assertEquals, assertNotMatch } from "@std/assert";
import { fileURLToPath } from "node:url";
import { freeAddresses } from "../../support/ports.ts";
import { inBrowser } from "./browser.ts";
import { useCurrentBuild } from "./current_page.ts";
import { spawnProcess } from "../../support/process.ts";
import { inFolder } from "../../support/directory.ts";

const CLI = fileURLToPath(new URL("../../../effects/cli.ts", import.meta.url));

/** The output of `start --json`. */
interface Started {
  readonly viewer: string;
  readonly nodes: readonly { readonly http: string }[];
}

/** Runs `start` in its own process group, as a terminal would. */
class Cluster {
  readonly #child: Deno.ChildProcess;

  constructor(data: string, port: number) {
    const commandLine = [
      "run",
      "--allow-all",
      "--no-check",
      CLI,
      "start",
      "--data",
      data,
      "--port",
      `${port}`,
      "--json",
    ];
    this.#child = spawnProcess(Deno.execPath(), commandLine, { stdout: "piped", stderr: "null", detached: true });
  }

  /** Starts a cluster at `port` or a free port. Retries, because it needs consecutive ports. */
  static async start(data: string, port?: number): Promise<readonly [Cluster, Started, number]> {
    for (let tries = 0; tries < 10; tries++) {
      const first = port ?? Number(freeAddresses(1)[0].split(":")[1]);
      const cluster = new Cluster(data, first);
      const started = await cluster.#ready();
      if (started !== null) return [cluster, started, first];
      await cluster.#child.status;
    }
    throw new Error("No cluster has started.");
  }

  /** The startup report, or null if the process exits first. */
  async #ready(): Promise<Started | null> {
    let text = "";
    for await (const chunk of this.#child.stdout.pipeThrough(new TextDecoderStream())) {
      text += chunk;
      if (text.includes("\n")) return JSON.parse(text);
    }
    return null;
  }

  signal(signal: "SIGSTOP" | "SIGCONT"): void {
    Deno.kill(-this.#child.pid, signal);
  }

  /** Ends all processes of the group at once. */
  async kill(): Promise<void> {
    Deno.kill(-this.#child.pid, "SIGKILL");
    await this.#child.status;
  }
}

/** Writes a key, retrying until there is a leader. */
async function write({ nodes }: Started, key: string): Promise<void> {
  for (;;) {
    const response = await fetch(`http://${nodes[0].http}/raw/default/${key}`, { method: "PUT", body: "value" });
    await response.body?.cancel();
    if (response.ok) return;
  }
}

/** Clicks while an update waits for the worker, and resolves when the worker has answered. */
const CLICK_FIRST_STEP_DURING_UPDATE = `new Promise((resolve) => {
  const post = Worker.prototype.postMessage;
  Worker.prototype.postMessage = function (message) {
    post.call(this, message);
    if (message.request.type !== "locate") return;
    Worker.prototype.postMessage = post;
    document.querySelector('[aria-label="First step"]').click();
    this.addEventListener("message", ({ data }) => data.id === message.id && resolve());
  };
})`;

Deno.test(inBrowser(
  "the page shows committed writes and resumes after a cluster restart",
  (page) =>
    inFolder(async (folder) => {
      const [first, started, port] = await Cluster.start(folder);
      let second: Cluster | null = null;
      try {
        await page.goto(started.viewer);
        await page.getByRole("banner").getByText(/3 nodes, live$/).waitFor();
        assert(await page.getByRole("checkbox", { name: "follow" }).isChecked(), "the page does not follow");
        await write(started, "one");
        // The first entry of a leader is empty; the write is the second one.
        await page.locator(".logs td.committed[title^='2 of term']").first().waitFor();
        // Messages in flight at the end must not be shown as lost.
        assertEquals(await page.locator(".step b.bad").count(), 0);

        first.signal("SIGSTOP");
        await page.getByRole("banner").getByText(/3 nodes, not updating$/).waitFor();
        first.signal("SIGCONT");
        await page.getByRole("banner").getByText(/3 nodes, live$/).waitFor();
        await page.getByText("Times are UTC.").waitFor();

        await page.evaluate(CLICK_FIRST_STEP_DURING_UPDATE);
        await page.getByRole("heading", { name: "Before the first step" }).waitFor();
        assertEquals(
          await page.getByRole("checkbox", { name: "follow" }).isChecked(),
          false,
          "navigating back stops following",
        );
        await first.kill();
        await page.getByRole("status").getByText("The cluster is not responding.").waitFor();
        assert(await page.getByRole("heading", { name: "Before the first step" }).isVisible(), "the selection moved");
        let again: Started;
        [second, again] = await Cluster.start(folder, port);
        assertEquals(again.viewer, started.viewer);
        await write(again, "two");
        await page.getByRole("status").waitFor({ state: "detached" });
        await page.getByRole("checkbox", { name: "follow" }).check();
        await page.getByRole("heading", { name: /^Step .*: node \d.*of run [2-9]/ }).waitFor();
      } finally {
        await (second ?? first).kill();
      }
    }),
));

/** Runs `start` without `--json`, and collects all that it prints. */
function startInTerminal(data: string): { next(pattern: RegExp): Promise<RegExpExecArray> } & AsyncDisposable {
  const port = freeAddresses(1)[0].split(":")[1];
  const commandLine = ["run", "--allow-all", "--no-check", CLI, "start", "--data", data, "--port", port];
  const child = spawnProcess(Deno.execPath(), commandLine, { stdout: "piped", stderr: "piped", detached: true });
  let text = "";
  const reading = Promise.all([child.stdout, child.stderr].map(async (stream) => {
    for await (const chunk of stream.pipeThrough(new TextDecoderStream())) text += chunk;
  }));
  return {
    async next(pattern) {
      for (let tries = 0; tries < 600 && !pattern.test(text); tries++) await new Promise((go) => setTimeout(go, 100));
      const match = pattern.exec(text);
      assert(match !== null, text);
      text = text.replace(match[0], "");
      return match;
    },
    async [Symbol.asyncDispose]() {
      Deno.kill(-child.pid, "SIGKILL");
      await Promise.all([child.status, reading]);
    },
  };
}

Deno.test(inBrowser(
  "start leads to the status page, and both pages report three killed leaders and no lost quorum",
  (page) =>
    inFolder(async (folder) => {
      await using terminal = startInTerminal(folder);
      const [, status] = await terminal.next(/Status page: +(\S+)/);
      const [, viewer] = await terminal.next(/Live view: +(\S+)/);
      const pids = new Map<string, number>();
      let leader = "";
      for (const _ of [1, 2, 3]) {
        const [, id, pid, leads] = await terminal.next(/node (\d) .* pid (\d+)( +\(leads\))?/);
        pids.set(id, Number(pid));
        if (leads !== undefined) leader = id;
      }
      for (const _ of [1, 2, 3]) {
        Deno.kill(pids.get(leader)!, "SIGKILL");
        const [, id, pid] = await terminal.next(/Node (\d) is running again, with pid (\d+)/);
        pids.set(id, Number(pid));
        [, leader] = await terminal.next(/Node (\d) leads now/);
        await page.goto(status);
        await page.getByText("3 of 3 voters up").waitFor();
        assertNotMatch(await page.locator("main").innerText(), /not storing/);
      }
      await page.locator(".recent li", { hasText: /crashed/ }).first().waitFor();
      await page.getByRole("link", { name: "node 3" }).click();
      await page.getByRole("heading", { name: "Recent elections and outages" }).waitFor();

      await useCurrentBuild(page);
      await page.goto(viewer);
      await page.getByRole("banner").getByText(/3 nodes, live$/).waitFor();
      // The list renders only the rows near the visible ones.
      await page.getByRole("button", { name: "elections", exact: true }).click();
      await page.getByText(/crashes/).nth(2).waitFor({ state: "attached" });
      assertNotMatch(await page.locator("body").innerText(), /No quorum|no leader (since|from)|stalled/i);
    }),
  { opensViewer: false },
));
