// Each command that prints the address of a page is run as a process, and a browser opens exactly that address.
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import { ROOT } from "../../examples/manual.ts";
import { tempDirectory } from "../../support/directory.ts";
import { freePortsForStart } from "../../support/ports.ts";
import { spawnProcess } from "../../support/process.ts";
import { waitFor } from "../../support/wait.ts";
import { inBrowser } from "./browser.ts";

/** Runs a command, and opens the address that it prints on a line which matches `announcement`. */
async function openPrinted(
  page: Page,
  args: readonly string[],
  announcement: RegExp,
  check: () => Promise<void>,
): Promise<void> {
  const options = { cwd: fileURLToPath(ROOT), stdout: "piped", stderr: "null" } as const;
  const child = spawnProcess(Deno.execPath(), ["run", "-A", "effects/cli.ts", ...args], options);
  let printed = "";
  const drained = child.stdout.pipeThrough(new TextDecoderStream())
    .pipeTo(new WritableStream({ write: (text) => void (printed += text) }));
  try {
    const pattern = new RegExp(`${announcement.source}.*?(http://\\S+).*\n`);
    const [, address] = await waitFor("the address", () => pattern.exec(printed), { details: () => printed });
    await page.goto(address);
    await check();
    await page.goto("about:blank");
  } finally {
    child.kill("SIGTERM");
    await Promise.all([child.status, drained]);
  }
}

Deno.test(
  inBrowser(
    "the address of demo opens the playground, and its other tab the run",
    (page) =>
      openPrinted(page, ["demo", "--no-open", "--port=0"], /Serving/, async () => {
        await page.getByRole("group", { name: "Scenario" }).waitFor();
        await page.getByRole("button", { name: "Replay", exact: true }).click();
        await page.getByText(/steps of 3 nodes/).waitFor();
      }),
  ),
);

Deno.test(
  inBrowser(
    "the address of view opens the log",
    (page) =>
      openPrinted(page, ["view", "docs/examples/failover.jsonl", "--port=0"], /Serving/, async () => {
        await page.getByText(/steps of 3 nodes/).waitFor();
      }),
  ),
);

const startArgs = (): readonly string[] => ["start", `--port=${freePortsForStart()}`, `--data=${tempDirectory()}`];

Deno.test(inBrowser(
  "the address of start's status page shows the leader",
  (page) => openPrinted(page, startArgs(), /Status page/, () => page.getByText(/leader/i).first().waitFor()),
  { opensViewer: false },
));

Deno.test(inBrowser(
  "the address of start's live view shows its nodes",
  (page) => openPrinted(page, startArgs(), /Live view/, () => page.getByText(/of 3 nodes, live/).waitFor()),
));
