// The build of the viewer.
import { assert, assertEquals } from "@std/assert";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { currentFile } from "./current_page.ts";

const NAMES = ["page.html", "page.css", "page.js", "worker.js"];

landingTest("the viewer's build runs in a browser, at full speed", async () => {
  for (const name of NAMES) {
    const built = await Deno.readTextFile(await currentFile(name));
    assertEquals(/Dynamic require|"node:(?!zlib)/.exec(built)?.[0], undefined, `${name} must run in a browser`);
    const getter = /get: ?\(\) ?=> ?\w+\[\w+\]/.exec(built);
    assertEquals(getter, null, `${name} imports by getters, which cost the reducer half of its speed`);
  }
});

// Any change in `core/` changes the build, so two pull requests that both committed it would conflict.
releaseTest("the committed viewer build matches its sources", async () => {
  for (const name of NAMES) {
    const shipped = await Deno.readTextFile(new URL(`../../../effects/debugger/viewer/built/${name}`, import.meta.url));
    const isSame = shipped === await Deno.readTextFile(await currentFile(name));
    assert(isSame, `${name} is out of date: run "deno run -A effects/debugger/viewer/build.ts"`);
  }
});
