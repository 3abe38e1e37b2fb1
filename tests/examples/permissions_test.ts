/** Runs each use in the permissions reference with exactly its flags, and again without each of them. */
import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { RELEASE } from "../support/tiers.ts";
import { ROOT } from "./manual.ts";
import { tempDirectory } from "../support/directory.ts";
import { spawnProcess } from "../support/process.ts";
import { describe, it } from "../support/bdd.ts";

const path = (name: string) => fileURLToPath(new URL(name, ROOT));
const ANY = "127.0.0.1:0";

/** The arguments of each use, and a text that it prints only if it works. */
const USES: Record<string, [args: string[], success: string]> = {
  "the reducer, test cluster, in-memory nodes": [[path("tests/examples/counter.ts")], "2 5 5"],
  "`startJob` with `local`": [[path("tests/examples/local_job.ts")], "working"],
  "a node with files and TCP": [[path("tests/installing/counter.mjs")], "[2,2]"],
  "`raftfold replay`": [[path("effects/cli.ts"), "replay", "log.jsonl"], "becomes leader in term 1"],
  "`raftfold serve`": [[
    path("effects/cli.ts"),
    "serve",
    "--id=1",
    `--cluster=1=${ANY}`,
    "--data=data",
    `--http=${ANY}`,
    `--resp=${ANY}`,
  ], '"ready":true'],
};

async function works([args, success]: typeof USES[string], flags: string[]) {
  const cwd = tempDirectory();
  await Deno.writeTextFile(`${cwd}/log.jsonl`, '{"nodes":[1]}\n{"type":"Campaign"}');
  const stop = new AbortController();
  const commandLine = ["run", "--no-prompt", `--config=${path("deno.json")}`, ...flags, ...args];
  const child = spawnProcess(Deno.execPath(), commandLine, {
    cwd,
    stdout: "piped",
    stderr: "null",
    signal: stop.signal,
  });
  let output = "";
  for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
    if ((output += text).includes(success)) stop.abort();
  }
  await child.status;
  return output.includes(success);
}

describe("the permissions reference", RELEASE, () => {
  for (const [name, use] of Object.entries(USES)) {
    it(`lists the sufficient and necessary flags for ${name}`, async () => {
      const page = await Deno.readTextFile(path("docs/reference/permissions.md"));
      const flags: string[] = page.split("\n").find((line) => line.startsWith(`| ${name}`))!.match(/--allow-\w+/g) ??
        [];
      assertEquals(await works(use, flags), true);
      for (const flag of flags) assertEquals(await works(use, flags.filter((other) => other !== flag)), false, flag);
    });
  }
});
