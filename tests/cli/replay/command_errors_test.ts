/** With `--json`, a failing command prints one error object to standard output. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { testsThatNeed } from "../../support/permissions.ts";
import { corruptChecksum, inFolder, ROOT, run } from "./command_line.ts";
import { landingTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

/** The arguments to run every command on a recording. */
function commandsOn(path: string, folder: string): readonly (readonly string[])[] {
  return [
    ["replay", path],
    ["explain", path],
    ["diff", path, path],
    ["diff", path, "--with", `${ROOT}/core/mod.ts`],
    ["fork", path, "--at", "3", "--out", `${folder}/fork.jsonl`],
    ["shrink", path, "--check", `${folder}/check.js`, "--out", `${folder}/never`],
    ["export", path, "--to", "mermaid"],
    ["export", path, "--out", `${folder}/copy.jsonl`],
  ];
}

landingTest("every command reports a missing, empty or invalid file as a JSON error", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/here.jsonl`;
    for (
      const [text, message, kind] of [
        [null, "there is no such file", "BadInput"],
        ["", "the file is empty", "BadInput"],
        ["nothing", "no Raft messages found. Supported formats", "BadInput"],
        ['{"nodes":[1]', "no closing", "RecordingError"],
      ]
    ) {
      if (text !== null) await Deno.writeTextFile(path, text);
      for (const args of commandsOn(path, folder)) {
        const { code, err, out } = await run(...args, "--json");
        const { error } = JSON.parse(out);
        assertEquals([code, error.kind, err], [2, kind, `error: ${error.message}`], args[0]);
        assertStringIncludes(error.message, `${path}:`);
        assertStringIncludes(error.message, message ?? "");
      }
    }
  });
});

landingTest("a JSON error includes the position of the corruption", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/cut/1.jsonl`;
    const lines = (await Deno.readTextFile(path)).split("\n");
    await Deno.writeTextFile(path, lines.with(39, "{").join("\n"));
    for (const args of commandsOn(path, folder)) {
      const { code, err, out } = await run(...args, "--json");
      const { error } = JSON.parse(out);
      assertEquals(
        [code, error.kind, error.file, error.at, error.unit],
        [2, "RecordingError", path, 40, "line"],
        args[0],
      );
      assertEquals(err, `error: ${error.message}`);
      assertStringIncludes(error.message, `${path}:40: `);
    }
  });
});

test("a JSON error includes the position of a diverging step", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/cut/2.jsonl`;
    const at = await corruptChecksum(path);
    for (const args of [["explain", path], ["diff", path, path], ["fork", path, "--at", "3"]]) {
      const { code, out } = await run(...args, "--json");
      const { error } = JSON.parse(out);
      assertEquals([code, error.kind, error.file, error.unit], [1, "NotAsRecorded", path, "line"], args[0]);
      assert(error.at >= at + 1, `${error.at}`);
    }
  });
});

landingTest("a not-found JSON error has no position", async () => {
  await inFolder(async (folder) => {
    const notFound = await run("explain", `${folder}/cut`, "--term", "99", "--json");
    const { error } = JSON.parse(notFound.out);
    assertEquals([notFound.code, Object.keys(error), error.kind], [1, ["kind", "message"], "NotFound"]);
    await Deno.writeTextFile(`${folder}/holds.js`, "export default function check(_step) { return null; }");
    const holds = await run("shrink", `${folder}/cut/1.jsonl`, "--check", `${folder}/holds.js`, "--json");
    assertEquals([holds.code, JSON.parse(holds.out).error.kind], [1, "NotFound"]);
  });
});

test("without --json, standard output stays empty", async () => {
  await inFolder(async (folder) => {
    for (const args of commandsOn(`${folder}/nothing`, folder)) {
      const { code, err, out } = await run(...args);
      assertEquals([code, out], [2, ""], args[0]);
      assert(err.startsWith("error: "), err);
    }
  });
});

test("unknown options and missing values are usage errors", async () => {
  for (
    const args of [["diff", "--wiht", "x"], ["fork", "a.jsonl"], ["fork", "a.jsonl", "--at"], ["export"], ["shrink"]]
  ) {
    const { code, err } = await run(...args, "--json");
    assertEquals(code, 2, args.join(" "));
    assertStringIncludes(err, "error: ");
  }
});

test("an unknown option is reported without its value, which may be a secret", async () => {
  const { err } = await run("replay", "a.jsonl", "--token=s3cret");
  assertEquals([err.includes("unknown option '--token'"), err.includes("s3cret")], [true, false]);
});
