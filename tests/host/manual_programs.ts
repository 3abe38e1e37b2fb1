// Bundles the manual's programs for other runtimes than Deno.
import { cpSync } from "node:fs";
import { fileURLToPath, pathToFileURL } from "node:url";
import { bundle } from "../../effects/debugger/viewer/bundle.ts";
import { ROOT } from "../examples/manual.ts";
import { tempDirectory } from "../support/directory.ts";

/** The JavaScript and TypeScript blocks in one section of a page. */
export function codeBlocksOf(page: string, heading: string): readonly string[] {
  const section = Deno.readTextFileSync(new URL(page, ROOT)).split(/^## /m).find((text) => text.startsWith(heading));
  return Array.from(section?.matchAll(/^```[jt]s(?: ignore)?\n(.*?)^```$/gms) ?? [], ([, code]) => code);
}

/** Bundles a program that may import raftfold, fp-ts and the example's directory `host/`. */
export function bundleSource(source: string, ...flags: readonly string[]): Promise<string> {
  const directory = tempDirectory();
  cpSync(new URL("docs/examples/host", ROOT), `${directory}/host`, { recursive: true });
  Deno.writeTextFileSync(`${directory}/main.mts`, source);
  const config = fileURLToPath(new URL("deno.json", ROOT));
  return bundle(pathToFileURL(`${directory}/`), "main.mts", `--config=${config}`, ...flags);
}
