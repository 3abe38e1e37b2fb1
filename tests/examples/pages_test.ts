/**
 * The programs in README and `docs/` do what they assert. They are loaded like all test files, as one: `deno test --doc`
 * compiles everything that they import for each of them.
 *
 * @module
 */
import { readdirSync } from "node:fs";
import { systemClock } from "../../effects/runtime/clock/clock.ts";
import { isGranted } from "../permissions.ts";

const ROOT = new URL("../../", import.meta.url);
const PAGES = isGranted("read", "write", "net")
  ? ["README.md", ...readdirSync(new URL("docs", ROOT), { recursive: true }).map((name) => `docs/${name}`).sort()]
    .filter((name) => name.endsWith(".md"))
  : [];

for (const page of PAGES) {
  const text = Deno.readTextFileSync(new URL(page, ROOT));
  for (const { 1: code, index } of text.matchAll(/^```ts\n(.*?)^```$/gms)) {
    const load = () => import(`data:application/typescript,${encodeURIComponent(withWholePaths(code, page))}`);
    const line = text.slice(0, index).split("\n").length;
    if (/^Deno\.test\(/m.test(code)) await load();
    else {
      Deno.test(`the program in line ${line} of ${page} does what it asserts`, async () => {
        await load();
        // Closed nodes may have sent messages; a timer that is set now is the last to ring.
        await new Promise<void>((resolve) => systemClock.after(20, resolve));
      });
    }
  }
}

/** Such a module has no place of its own, from which others could be found. */
function withWholePaths(code: string, page: string): string {
  return code.replace(/(?<= from ")\.[^"]*/g, (path) => new URL(path, new URL(page, ROOT)).href);
}
