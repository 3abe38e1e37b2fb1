// Bundles `page/` into `built/`: `deno run -A effects/debugger/viewer/build.ts`. The output is committed, so that the
// viewer needs no build step or network. Only a release must commit a current one, because tests build their own.
import { fileURLToPath } from "node:url";
import { bundle } from "./bundle.ts";

const HERE = new URL("./", import.meta.url);

/** Bundles the page into `folder`. */
export async function buildPage(folder: string): Promise<void> {
  await Deno.mkdir(folder, { recursive: true });
  // Classic scripts, because browsers do not load modules from file: URLs.
  for (const [entry, name] of [["page/main.tsx", "page.js"], ["page/worker.ts", "worker.js"]]) {
    await Deno.writeTextFile(
      `${folder}/${name}`,
      await bundle(HERE, entry, "--platform=browser", "--format=iife", "--minify"),
    );
  }
  const styles = ["page/page.css", "page/playground/playground.css"].map((path) =>
    Deno.readTextFile(new URL(path, HERE))
  );
  await Deno.writeTextFile(`${folder}/page.css`, (await Promise.all(styles)).join(""));
  await Deno.copyFile(new URL("page/page.html", HERE), `${folder}/page.html`);
}

if (import.meta.main) await buildPage(fileURLToPath(new URL("built", HERE)));
