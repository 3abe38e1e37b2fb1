// A command that lacks a permission names the flag and exits with 2. Exit code 1 would mean that it has found a problem.
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { main } from "../../effects/cli.ts";
import { tempDirectory } from "../support/directory.ts";
import { freeAddresses } from "../support/ports.ts";
import { type ProcessResult, runDeno } from "../support/process.ts";
import { releaseTest } from "../support/tiers.ts";
import { CapturedOutput } from "./captured_output.ts";

const CLI = fileURLToPath(new URL("../../effects/cli.ts", import.meta.url));

/** For each command, its arguments and the sets of flags that are not enough. `ADDRESS` stands for a free address. */
const COMMANDS: Readonly<Record<string, readonly [args: string, ...flags: string[]]>> = {
  replay: ["log.jsonl"],
  explain: ["log.jsonl"],
  diff: ["log.jsonl log.jsonl"],
  fork: ["log.jsonl --at 1 --drop 2 --out forked.jsonl", "-R"],
  shrink: ["log.jsonl"],
  export: ["log.jsonl --out exported.jsonl", "-R"],
  view: ["log.jsonl --port 0", "-R"],
  demo: ["--port 0", "-R", "-RWN"],
  fuzz: ["--seeds 1 -- true", "-R", "-RE"],
  start: ["--nodes 1 --data data --port PORT", "-R", "-RWN"],
  serve: ["--id 1 --cluster 1=ADDRESS --data data --http 127.0.0.1:0 --resp 127.0.0.1:0", "-R", "-RW"],
  "tie-breaker": ["--id 3 --cluster 127.0.0.1:1,127.0.0.1:2,ADDRESS --data data", "-R", "-RW"],
  status: ["ADDRESS", "-R"],
  doctor: ["ADDRESS", "-R"],
  members: ["--http ADDRESS", "-R"],
  release: ["--http ADDRESS", "-R"],
  erase: ["--http ADDRESS", "-R"],
  repair: ["--from 1 --http ADDRESS", "-R"],
  backup: ["new.backup --http ADDRESS", "-RW"],
  restore: ["log.jsonl --new-cluster --id 1 --cluster 1=ADDRESS --data data", "-R"],
  recover: ["--force-new-cluster --id 1 --data data"],
  simulate: [""],
  explore: [""],
};

function run(flags: string, command: string): Promise<ProcessResult> {
  const cwd = tempDirectory();
  writeFileSync(`${cwd}/log.jsonl`, '{"nodes":[1]}\n{"type":"Campaign"}\n');
  const [address] = freeAddresses(1);
  const args = COMMANDS[command][0].replace("ADDRESS", address).replace("PORT", address.split(":")[1]);
  const words = ["run", "--quiet", "--no-prompt", flags, CLI, command, ...args.split(" ")];
  return runDeno(words.filter((word) => word !== ""), { cwd });
}

releaseTest("the table of missing permissions has every command", async () => {
  const output = new CapturedOutput();
  await main(["--help"], output);
  const listed = Array.from(output.lines.join("\n").matchAll(/^ {2}([a-z][a-z-]*) \[options\]/gm), ([, name]) => name);
  assertEquals(listed.sort(), Object.keys(COMMANDS).sort());
});

for (const [command, [, ...insufficient]] of Object.entries(COMMANDS)) {
  releaseTest(`${command} names a missing permission`, async () => {
    for (const flags of ["", ...insufficient]) {
      const { code, stderr } = await run(flags, command);
      assertNotMatch(stderr, /Uncaught|^ +at /m);
      assertMatch(stderr, /--allow-\w+/);
      assertEquals(code, 2, `with the flags "${flags}": ${stderr}`);
    }
  });
}

for (const command of ["status", "doctor", "backup", "members", "release"]) {
  releaseTest(`${command} asks the node without a token if it may not read the environment`, async () => {
    assertMatch((await run("-RWN", command)).stderr, /^error: (No node|Cannot reach)/m);
  });
}
