// Follows docs/guides/archive.md as a reader would. The runs from the npm package need `TARBALL`, or a full run, which builds it.
import fs from "node:fs";
import { fileURLToPath } from "node:url";
import { commandsIn, filesIn } from "../examples/lessons.ts";
import { ARCHIVE_GUIDE, ROOT, SQLITE_GUIDE } from "../examples/manual.ts";
import { CONFIG, succeed } from "../examples/service_cluster.ts";
import { followLesson, relocation } from "../examples/terminal.ts";
import { install } from "../frameworks/install.ts";
import { tempDirectory } from "../support/directory.ts";
import { isFullRun, RELEASE, releaseTest, testsIf } from "../support/tiers.ts";
import { hasRuntime, succeeds } from "./runtimes.ts";

const { "ledger.ts": ledger, "server.ts": server } = filesIn(SQLITE_GUIDE);
const FILES = { "ledger.ts": ledger, "server.ts": server, ...filesIn(ARCHIVE_GUIDE) };

const text = fs.readFileSync(new URL(ARCHIVE_GUIDE, ROOT), "utf8");
const LESSON = { title: ARCHIVE_GUIDE, name: ARCHIVE_GUIDE, text, files: {}, commands: commandsIn(text) };

const hasTools = await succeeds("rclone", "version") && await succeeds("sqlite3", "-version");
if (!hasTools) console.error("WARNING: the archive's guide is not followed, because it needs rclone and sqlite3.");

/** `run` and `raftfold` replace the page's commands for a program, and for the command. */
async function follow(cwd: string, run: string, raftfold: string): Promise<void> {
  const move = relocation(LESSON);
  for (const [name, code] of Object.entries(FILES)) fs.writeFileSync(`${cwd}/${name}`, move(code));
  const relocate = (command: string): string =>
    move(command).replaceAll("deno run -A", run).replace("raftfold restore", `${raftfold} restore`);
  await followLesson(LESSON, relocate, cwd, {});
}

releaseTest("the programs of the archive's guide are strict TypeScript", async () => {
  const cwd = tempDirectory();
  for (const [name, code] of Object.entries(FILES)) fs.writeFileSync(`${cwd}/${name}`, code);
  await succeed(cwd, Deno.execPath(), "check", CONFIG, ...Object.keys(FILES));
});

testsIf(hasTools, RELEASE)("the archive's guide prints what it shows", async () => {
  const run = `deno run -A ${CONFIG}`;
  await follow(tempDirectory(), run, `${run} "${fileURLToPath(new URL("effects/cli.ts", ROOT))}"`);
});

for (const [name, run] of Object.entries({ Deno: "deno run -A", Node: "node", Bun: "bun" })) {
  const canRun = hasTools && (isFullRun || Deno.env.has("TARBALL")) && await hasRuntime(name);
  testsIf(canRun, RELEASE)(`the archive's guide works in ${name}, from the npm package`, async () => {
    await follow(await install("archive"), run, `${run} node_modules/@raftfold/raftfold/npm/raftfold.js`);
  });
}
