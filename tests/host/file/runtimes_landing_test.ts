// Processes of Deno, Node and Bun share the file storage and its lock.
import { assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import { bundle } from "../../../effects/debugger/viewer/bundle.ts";
import { find } from "../../examples/programs.ts";
import { tempDirectory } from "../../support/directory.ts";
import { runProcess, spawnProcess } from "../../support/process.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { waitFor } from "../../support/wait.ts";

type Command = (directory: string, mode: "new" | "old" | "check") => [program: string, args: string[]];

/** A command for each installed runtime. Deno may use only the storage's directory. */
async function commands(): Promise<readonly Command[]> {
  const script = `${tempDirectory()}/program.mjs`;
  Deno.writeTextFileSync(script, await bundle(new URL("./", import.meta.url), "program.ts"));
  const inDeno: Command = (directory, mode) => [
    Deno.execPath(),
    ["run", "--no-config", `-R=${directory}`, `-W=${directory}`, script, directory, mode],
  ];
  const others = [await find(["node"]), await find(["bun"])].filter((program) => program !== undefined);
  return [inDeno, ...others.map((program): Command => (directory, mode) => [program, [script, directory, mode]])];
}

landingTest("a running node excludes a second process, and a killed one leaves its writes to the next", async () => {
  const all = await commands();
  for (const [i, first] of all.entries()) {
    const [directory, second] = [tempDirectory(), all[(i + 1) % all.length]];
    const child = spawnProcess(...first(directory, "new"), { stdout: "piped" });
    let counts = "";
    const reading = child.stdout.pipeThrough(new TextDecoderStream())
      .pipeTo(new WritableStream({ write: (text) => void (counts += text) }));
    await waitFor("snapshots", () => counts.includes("\n10\n"));
    assertStringIncludes((await runProcess(...second(directory, "old"))).stderr, "node.jsonl is in use");

    child.kill("SIGKILL");
    await Promise.all([child.status, reading]);
    const { code, stderr, stdout } = await runProcess(...second(directory, "old"));
    assertEquals([code, stderr], [0, ""]);
    assertGreater(Number(stdout), Number(counts.split("\n").at(-2)));

    Deno.writeTextFileSync(`${directory}/node.jsonl`, "\n");
    assertStringIncludes((await runProcess(...first(directory, "old"))).stderr, "node.jsonl was emptied");
  }
});

landingTest("a worker thread of Bun refuses an emptied file", async () => {
  const bun = await find(["bun"]);
  if (bun === undefined) return;
  const directory = tempDirectory();
  const script = `${directory}/program.mjs`;
  Deno.writeTextFileSync(script, await bundle(new URL("./", import.meta.url), "program.ts"));
  const inWorker = `const { Worker } = require("node:worker_threads");
    new Worker(${JSON.stringify(script)}, { argv: [${JSON.stringify(directory)}, "old"] })
      .on("error", (error) => console.error(error.message));`;
  Deno.writeTextFileSync(`${directory}/main.cjs`, inWorker);
  Deno.writeTextFileSync(`${directory}/node.jsonl`, "\n");
  assertEquals((await runProcess(bun, [`${directory}/main.cjs`])).stdout, "1\n");
  Deno.writeTextFileSync(`${directory}/node.jsonl`, "\n");
  assertStringIncludes((await runProcess(bun, [`${directory}/main.cjs`])).stderr, "node.jsonl was emptied");
});

releaseTest("the file storage passes checkStorage in each runtime", async () => {
  for (const command of await commands()) {
    const { stderr, stdout } = await runProcess(...command(tempDirectory(), "check"));
    assertEquals([stdout, stderr], ["passes\n", ""]);
  }
});
