// A browser with the viewer in it, for tests.
import type { Browser, Page } from "playwright-core";
import { findRecordings } from "../../../effects/debugger/open/find_recordings.ts";
import { serveViewer } from "../../../effects/debugger/viewer/server.ts";
import { find } from "../../examples/programs.ts";
import { isGranted } from "../../support/permissions.ts";
import { useCurrentBuild } from "./current_page.ts";
import { runsLongTests } from "../../support/tiers.ts";

const USUAL_PATHS = [
  "/usr/bin/chromium-headless-shell", // opens a page with much less CPU time than the full browser
  "/usr/bin/chromium",
  "/usr/bin/chromium-browser",
  "/usr/bin/google-chrome",
  "/snap/bin/chromium",
  "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
  "/Applications/Chromium.app/Contents/MacOS/Chromium",
];

/** The path of the tests' browser. Undefined outside long runs, without permissions or without a browser. */
const BROWSER_PATH = runsLongTests && isGranted("read", "write", "run", "env", "net") &&
    Deno.permissions.querySync({ name: "sys" }).state === "granted"
  ? await find(USUAL_PATHS)
  : undefined;

/** Keeps the browser from making connections of its own. */
const OFFLINE_FLAGS = [
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

/** Starts the browser. */
export async function launch(): Promise<Browser> {
  // A benchmark belongs to no tier, so nothing has looked for its browser yet.
  const executablePath = BROWSER_PATH ?? await find(USUAL_PATHS);
  if (executablePath === undefined) throw new Error("There is no browser on this machine: install chromium.");
  const { chromium } = await import("playwright-core");
  return await chromium.launch({
    executablePath,
    args: ["--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", ...OFFLINE_FLAGS],
  });
}

/** The browser of all tests of a file. */
let sharedBrowser: Promise<Browser> | null = null;
let cleans = false;

export interface PageOptions {
  readonly viewport?: { readonly width: number; readonly height: number };
  readonly colorScheme?: "light" | "dark";
  /** Whether the test opens the viewer, which is then built from its sources. Defaults to true. */
  readonly opensViewer?: boolean;
}

/** Defines a browser test, which is ignored with a warning if there is no browser. */
export function inBrowser(
  name: string,
  test: (page: Page) => Promise<void>,
  { opensViewer = true, ...options }: PageOptions = {},
): Deno.TestDefinition {
  if (!cleans) Deno.test.afterAll(async () => await (await sharedBrowser)?.close());
  cleans = true;
  if (BROWSER_PATH === undefined && runsLongTests) {
    console.warn(`SKIPPED: "${name}", because there is no browser, or it may not be run.`);
  }
  return {
    name,
    ignore: BROWSER_PATH === undefined,
    // The browser is a separate process that Playwright manages.
    sanitizeOps: false,
    sanitizeResources: false,
    async fn() {
      const page = await (await (sharedBrowser ??= launch())).newPage({
        viewport: { width: 1280, height: 900 },
        ...options,
      });
      page.setDefaultTimeout(20_000);
      const errors: string[] = [];
      page.on("pageerror", ({ message }) => errors.push(message));
      try {
        if (opensViewer) await useCurrentBuild(page);
        await test(page);
        if (errors.length > 0) throw new Error(`The page has failed: ${errors.join("; ")}`);
      } finally {
        await page.close();
      }
    },
  };
}

/** Serves the recordings at `paths` during `work`. `run` selects a run of an etcd-io/raft recording. */
export async function serving(
  paths: readonly string[],
  work: (url: string) => Promise<void>,
  run?: string,
): Promise<void> {
  const found = await findRecordings(paths, run);
  const server = serveViewer({ live: false, port: 0, sources: () => Promise.resolve(found) });
  try {
    await work(server.url);
  } finally {
    await server.close();
  }
}
