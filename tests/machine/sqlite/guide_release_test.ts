// Follows docs/guides/sqlite.md as a reader would. `runtimes_release_test.ts` has its part on Drizzle.
import fs from "node:fs";
import { fileURLToPath } from "node:url";
import { commandsIn, filesIn } from "../../examples/lessons.ts";
import { ROOT, SQLITE_GUIDE } from "../../examples/manual.ts";
import { CONFIG, succeed } from "../../examples/service_cluster.ts";
import { followLesson, relocation } from "../../examples/terminal.ts";
import { tempDirectory } from "../../support/directory.ts";
import { releaseTest } from "../../support/tiers.ts";

const FILES = Object.entries(filesIn(SQLITE_GUIDE)).filter(([, code]) => !code.includes("drizzle-orm"));

function save(edit: (code: string) => string): string {
  const cwd = tempDirectory();
  for (const [name, code] of FILES) fs.writeFileSync(`${cwd}/${name}`, edit(code));
  return cwd;
}

releaseTest("the programs of the SQLite guide are strict TypeScript, and its tests pass", async () => {
  await succeed(save((code) => code), Deno.execPath(), "test", "-A", CONFIG, "ledger_test.ts");
  await succeed(save((code) => code), Deno.execPath(), "check", CONFIG, ...FILES.map(([name]) => name));
});

releaseTest("the SQLite guide prints what it shows, and erases a customer from every file", async () => {
  const text = fs.readFileSync(fileURLToPath(new URL(SQLITE_GUIDE, ROOT)), "utf8");
  const lesson = { title: SQLITE_GUIDE, name: SQLITE_GUIDE, text, files: {}, commands: commandsIn(text) };
  const move = relocation(lesson);
  const cli = `deno run -A "${fileURLToPath(new URL("effects/cli.ts", ROOT))}" `;
  const relocate = (source: string): string =>
    move(source).replace(/^raftfold /, cli).replace(/deno (run|test) -A/, `$& ${CONFIG}`);
  await followLesson(lesson, relocate, save(relocate), {});
});
