// The viewer as built from the current sources. The committed build may be older, except in a release.
import { pathToFileURL } from "node:url";
import type { Page } from "playwright-core";
import { buildPage } from "../../../effects/debugger/viewer/build.ts";
import { sharedDirectory } from "../../support/directory.ts";

const FILES: ReadonlyMap<string, string> = new Map([
  ["/", "page.html"],
  ["/page.css", "page.css"],
  ["/page.js", "page.js"],
  ["/worker.js", "worker.js"],
]);

let build: Promise<string> | undefined;

/** The URL of a file of the build, which all tests of a test file share. */
export async function currentFile(name: string): Promise<URL> {
  const folder = await (build ??= buildInNewDirectory());
  return pathToFileURL(`${folder}/${name}`);
}

async function buildInNewDirectory(): Promise<string> {
  const folder = sharedDirectory();
  await buildPage(folder);
  return folder;
}

/** Gives the browser the current build in place of the files that a viewer's server sends. The headers are kept. */
export async function useCurrentBuild(page: Page): Promise<void> {
  await currentFile("page.html"); // a build must not count against the timeout of a navigation
  await page.route(({ pathname, protocol }) => protocol === "http:" && FILES.has(pathname), async (route) => {
    const url = new URL(route.request().url());
    const response = await fetch(url, { method: "HEAD" }).catch(() => null);
    if (response?.ok !== true) return await route.continue();
    const body = await Deno.readTextFile(await currentFile(FILES.get(url.pathname)!));
    const headers = [...response.headers].filter(([name]) => name !== "content-length");
    await route.fulfill({ headers: Object.fromEntries(headers), body });
  });
}
