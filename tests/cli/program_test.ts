import { assertEquals, assertStringIncludes } from "@std/assert";
import { landingTest } from "../support/tiers.ts";
import project from "../../deno.json" with { type: "json" };
import { main } from "../../effects/cli.ts";
import { testsThatNeed } from "../support/permissions.ts";
import { CapturedOutput } from "./captured_output.ts";

type End = readonly [code: number, out: string, err: string];

async function run(...args: readonly string[]): Promise<End> {
  const output = new CapturedOutput();
  const code = await main(args, output);
  return [code, output.lines.join("\n"), output.errors.join("\n")];
}

Deno.test("--help and --version exit with 0", async () => {
  assertEquals(await run("--version"), [0, project.version, ""]);
  const [code, help, err] = await run("--help");
  assertEquals([code, err], [0, ""]);
  assertStringIncludes(help, "Usage: raftfold [options] [command]");
  assertEquals(await run("help"), [0, help, ""]);
  assertEquals(await run("help", "backup"), await run("backup", "--help"));
});

testsThatNeed("read")("the manual's list of commands has those of --help", async () => {
  const [, help] = await run("--help");
  const page = await Deno.readTextFile(new URL("../../docs/reference/commands.md", import.meta.url));
  const listed = Array.from(page.slice(page.indexOf("| command")).matchAll(/`([a-z-]+)`/g), ([, name]) => name);
  assertEquals(listed, Array.from(help.matchAll(/^ {2}([a-z-]+) \[options\]/gm), ([, name]) => name));
});

Deno.test("a missing or unknown command exits with 2", async () => {
  const [code, out, err] = await run();
  assertEquals([code, out], [2, ""]);
  assertStringIncludes(err, "Usage: raftfold");
  assertEquals(await run("bakcup"), [2, "", "error: unknown command 'bakcup'\n(Did you mean backup?)"]);
});

landingTest("view --json prints nothing to stdout when it fails to start", async () => {
  const [code, out, err] = await run("view", "nowhere.jsonl", "--json");
  assertEquals([code, out], [2, ""]);
  assertStringIncludes(err, "nowhere.jsonl");
});
