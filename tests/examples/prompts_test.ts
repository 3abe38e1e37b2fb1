// On a terminal, a program that has only the permissions for its own directory and addresses meets no prompt. With
// `--no-prompt`, the same request would only throw, and might be caught unseen.
import { assertEquals, assertStringIncludes } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { mkdirSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { tempDirectory } from "../support/directory.ts";
import { releaseTest } from "../support/tiers.ts";
import { freeAddresses } from "../support/ports.ts";
import { spawnProcess } from "../support/process.ts";
import { ROOT } from "./manual.ts";

const path = (name: string): string => fileURLToPath(new URL(name, ROOT));

const FILES = [`--allow-read=data/app,${path(".")}`, "--allow-write=data/app"];
const NETWORK = "--allow-net=127.0.0.1";

/** Runs Deno on a terminal until it prints `success` or prompts. `script` provides the terminal. */
async function assertNoPrompt(cwd: string, args: readonly string[], success: string): Promise<void> {
  const words = [Deno.execPath(), "run", "--quiet", `--config=${path("deno.json")}`, ...args];
  const command = words.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(" ");
  const child = spawnProcess("script", ["-qec", `unset DENO_NO_PROMPT; echo $$; exec ${command}`, "/dev/null"], {
    cwd,
    stdin: "piped",
    stdout: "piped",
  });
  let [output, isKilled] = ["", false];
  for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
    output += text;
    if (isKilled || !(output.includes(success) || output.includes("Allow?"))) continue;
    isKilled = true;
    // A prompt blocks the handlers of signals. The first line is the id of the process, which may have ended.
    O.tryCatch(() => Deno.kill(parseInt(output), "SIGKILL"));
  }
  await Promise.all([child.status, child.stdin.close().catch(() => {})]);
  assertEquals(output.match(/Deno requests.*/g), null);
  assertStringIncludes(output, success);
}

/** The directories that exist before the start. */
function prepare(directory: string): string {
  const cwd = tempDirectory();
  mkdirSync(`${cwd}/${directory}`, { recursive: true });
  return cwd;
}

// The options of `script` differ on other systems.
if (Deno.build.os === "linux") {
  const program = path("tests/examples/confined.ts");

  releaseTest(
    "a local job does not prompt, whether its dataDir is new, exists, or has been used without flock",
    async () => {
      const withFallback = prepare("data/app/local-reports");
      writeFileSync(`${withFallback}/data/app/local-reports/holder.db`, "");
      for (const cwd of [prepare("data"), prepare("data/app"), withFallback]) {
        await assertNoPrompt(cwd, [...FILES, program, "local"], "done");
      }
    },
  );

  for (const use of ["cluster", "runOnLeader", "replicate", "startNode"]) {
    releaseTest(
      `the use "${use}" of the library does not prompt`,
      () => assertNoPrompt(prepare("data"), [...FILES, NETWORK, program, use, ...freeAddresses(1)], "done"),
    );
  }

  releaseTest("serve does not prompt if it may read only its own variables", () => {
    const [peer, http, resp] = freeAddresses(3);
    const options = [`--cluster=1=${peer}`, `--http=${http}`, `--resp=${resp}`, "--data=data/app", "--store=memory"];
    const flags = [...FILES, NETWORK, "--allow-env=RAFTFOLD_*"];
    return assertNoPrompt(
      prepare("data"),
      [...flags, path("effects/cli.ts"), "serve", "--id=1", "--json", ...options],
      '"ready":true',
    );
  });

  releaseTest("replay does not prompt if it may read only its log", () => {
    const cwd = prepare("data/app");
    writeFileSync(`${cwd}/data/app/log.jsonl`, '{"nodes":[1]}\n{"type":"Campaign"}');
    return assertNoPrompt(
      cwd,
      [FILES[0], path("effects/cli.ts"), "replay", "data/app/log.jsonl"],
      "becomes leader in term 1",
    );
  });
}
