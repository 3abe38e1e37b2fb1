/** Output paths of the replay commands. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { testsThatNeed } from "../../support/permissions.ts";
import { inFolder, run } from "./command_line.ts";
import { landingTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

landingTest("no command overwrites its input", async () => {
  await inFolder(async (folder) => {
    const [cut, path] = [`${folder}/cut`, `${folder}/cut/3.jsonl`];
    await Deno.copyFile(path, `${folder}/found-3.jsonl`);
    // Windows needs a privilege for symlinks, so another spelling of the path stands in there.
    const alias = Deno.build.os === "windows" ? path.replaceAll("/", "\\") : `${folder}/link.jsonl`;
    if (Deno.build.os !== "windows") await Deno.symlink(path, alias);
    const before = await Deno.readTextFile(path);
    const check = ["--check", `${folder}/check.js`, "--out"];
    for (
      const args of [
        ["fork", path, "--at", "3", "--out", path],
        ["fork", path, "--at", "3", "--out", alias],
        ["fork", cut, "--at", "3", "--out", cut],
        ["export", path, "--out", path],
        ["export", path, "--out", alias],
        ["export", cut, "--out", `${folder}/nowhere/../cut`],
        ["shrink", path, ...check, `${cut}/3`],
        ["shrink", `${folder}/found-3.jsonl`, ...check, `${folder}/found`],
      ]
    ) {
      const { code, err } = await run(...args);
      assertEquals(code, 2, args.join(" "));
      assertStringIncludes(err, "Choose another name with --out.");
      assertEquals(await Deno.readTextFile(path), before, args.join(" "));
    }
  });
});

landingTest("an unusable output path is reported before a long search starts", async () => {
  await inFolder(async (folder) => {
    const [cut, path, file] = [`${folder}/cut`, `${folder}/cut/3.jsonl`, `${folder}/check.js`];
    const isFile = "cannot create the directory, because a file is in the way. Choose another name with --out.";
    const isFolder = "this is a directory. Pass a file name to --out.";
    for (
      const [args, message] of [
        [["fork", cut, "--at", "3", "--out", file], isFile],
        [["fork", cut, "--at", "3", "--out", `${file}/in`], isFile],
        [["fork", path, "--at", "3", "--out", `${file}/one.jsonl`], isFile],
        [["fork", path, "--at", "3", "--out", folder], isFolder],
        [["export", cut, "--out", file], isFile],
        [["export", path, "--out", folder], isFolder],
        [["export", cut, "--to", "mermaid", "--out", folder], isFolder],
        [["export", cut, "--to", "mermaid", "--out", `${folder}/new/`], isFolder],
        [["shrink", path, "--check", file, "--out", `${file}/found`], isFile],
        [["shrink", path, "--check", file, "--out", `${folder}/`], `Add a file name prefix, as in ${folder}/found.`],
      ] as const
    ) {
      const { code, err } = await run(...args);
      assertEquals(code, 2, args.join(" "));
      assertStringIncludes(err, message);
    }
  });
});

test("export --json prints a diagram as one object", async () => {
  await inFolder(async (folder) => {
    const args = ["export", `${folder}/cut`, "--to", "mermaid", "--from", "65", "--to-step", "75"];
    const { diagram } = JSON.parse((await run(...args, "--json")).out);
    assertEquals(diagram, (await run(...args)).out);
  });
});

test("inconsistent step ranges are usage errors", async () => {
  await inFolder(async (folder) => {
    const path = `${folder}/cut/3.jsonl`;
    for (
      const [args, message] of [
        [["export", path, "--to", "mermaid", "--from", "5", "--to-step", "3"], "step 3 is before step 5"],
        [["export", path, "--to", "mermaid", "--from", "0"], '--from: "0" is not an integer above 0'],
        [["export", path, "--to", "mermaid", "--from", "9999"], "these recordings contain steps 1 to "],
        [
          ["shrink", path, "--check", `${folder}/check.js`, "--tries", "0"],
          '--tries: "0" is not an integer above 0',
        ],
        [["shrink", path, "--check", `${folder}/check.js`, "--tries", "x"], '"x" is not an integer'],
      ] as const
    ) {
      const { code, err } = await run(...args);
      assertEquals(code, 2, args.join(" "));
      assertStringIncludes(err, message);
    }
  });
});
