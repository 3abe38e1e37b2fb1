/**
 * Bundles `page/` into `built/`: `deno run -A effects/replay/viewer/build.ts`. The output is committed, so that the
 * viewer needs no build step or network. A test checks that it is current.
 *
 * @module
 */
import { bundle } from "./bundle.ts";

const HERE = new URL("./", import.meta.url);

/** Bundles the page into `folder`. */
export async function buildPage(folder: string): Promise<void> {
  await Deno.mkdir(folder, { recursive: true });
  for (const [entry, name] of [["page/main.tsx", "page.js"], ["page/worker.ts", "worker.js"]]) {
    await Deno.writeTextFile(`${folder}/${name}`, await bundle(HERE, entry, "--platform=browser", "--minify"));
  }
  for (const name of ["page.html", "page.css"]) await Deno.copyFile(new URL(`page/${name}`, HERE), `${folder}/${name}`);
}

if (import.meta.main) await buildPage(decodeURIComponent(new URL("built", HERE).pathname));
