// A machine in SQLite in Node and Bun. The test of the npm package needs `TARBALL`, or a full run, which builds it.
import { assertEquals } from "@std/assert";
import fs from "node:fs";
import { fileURLToPath } from "node:url";
import { seededRandom } from "../../../effects/mod.ts";
import { filesIn } from "../../examples/lessons.ts";
import { SQLITE_GUIDE } from "../../examples/manual.ts";
import { CONFIG, succeed } from "../../examples/service_cluster.ts";
import { install, runIn } from "../../frameworks/install.ts";
import { tempDirectory } from "../../support/directory.ts";
import { runProcess } from "../../support/process.ts";
import { isFullRun, times } from "../../support/times.ts";
import { MEMBER, Processes, runFaults } from "./processes.ts";
import { differenceOf, type Run } from "./run_generated.ts";

const IS_CURRENT = 'if (!("serialize" in require("node:sqlite").DatabaseSync.prototype)) process.exit(1)';

async function isCurrent(runtime: string): Promise<boolean> {
  return await runProcess(runtime, ["-e", IS_CURRENT]).then(({ success }) => success, () => false);
}

const hasRuntimes = await isCurrent("node") && await isCurrent("bun");
if (!hasRuntimes) {
  console.error("WARNING: the tests of SQLite in other runtimes are skipped. They need Node 24.16 and Bun.");
}

const DENO = [Deno.execPath(), "run", "-A"];
const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));

async function bundle(cwd: string, source: string, output: string): Promise<string> {
  await succeed(cwd, Deno.execPath(), "bundle", CONFIG, "--platform=deno", `--output=${output}`, source);
  fs.writeFileSync(`${cwd}/package.json`, '{ "type": "module" }');
  return `${cwd}/${output}`;
}

Deno.test("Node and Bun accept and refuse the same SQL as Deno", { ignore: !hasRuntimes }, async () => {
  const cwd = tempDirectory();
  await bundle(cwd, pathOf("sql_cases.ts"), "cases.js");
  fs.writeFileSync(
    `${cwd}/main.js`,
    'import { SQL_CASES } from "./cases.js"; for (const run of Object.values(SQL_CASES)) run();',
  );
  for (const runtime of ["node", "bun"]) await succeed(cwd, runtime, "main.js");
});

Deno.test(
  "generated SQL gives the same rows and outcomes in Deno, Node and Bun",
  { ignore: !hasRuntimes },
  async () => {
    const cwd = tempDirectory();
    const program = await bundle(cwd, pathOf("generated_main.ts"), "generated.js");
    const runsIn = async ([command, ...args]: readonly string[]): Promise<readonly (Run | null)[]> =>
      (await succeed(cwd, command, ...args, program, "1", `${times(300, 20)}`)).trim().split("\n").map((line) =>
        JSON.parse(line)
      );
    const expected = await runsIn(DENO);
    for (const runtime of ["node", "bun"]) {
      for (const [i, run] of (await runsIn([runtime])).entries()) {
        assertEquals(run?.fault ?? differenceOf(expected[i], run), null, `seed ${i + 1} in ${runtime}`);
      }
    }
  },
);

Deno.test("a bundled cluster of Deno, Node and Bun in three time zones stays equal under faults", {
  ignore: !hasRuntimes,
}, async () => {
  const cwd = tempDirectory();
  const program = await bundle(cwd, MEMBER, "member.js");
  await bundle(cwd, pathOf("../../../effects/machine/sqlite/file/machine_worker.ts"), "machine_worker.js");
  await using processes = new Processes(cwd, (id) => [...[DENO, ["node"], ["bun"]][id - 1], program]);
  await runFaults(processes, seededRandom(2), 6);
  assertEquals(processes.lines.filter((line) => line.includes("on the main thread")), []);
});

Deno.test("the guide's tests and its part on Drizzle run from the npm package", {
  ignore: !hasRuntimes || !(isFullRun || Deno.env.has("TARBALL")),
}, async () => {
  const cwd = await install("sqlite");
  for (const [name, code] of Object.entries(filesIn(SQLITE_GUIDE))) fs.writeFileSync(`${cwd}/${name}`, code);
  await runIn(cwd, "npx drizzle-kit generate --dialect sqlite --schema schema1.ts --name notes".split(" "));
  fs.copyFileSync(pathOf("drizzle_program.txt"), `${cwd}/drizzle.ts`);
  fs.writeFileSync(
    `${cwd}/main.ts`,
    `import * as raft from "@raftfold/raftfold";
    import { queriesOf, sqliteMachineOf } from "@raftfold/raftfold/sqlite";
    import { notebook } from "./notebook1.ts";
    const directory = crypto.randomUUID();
    const stateMachine = sqliteMachineOf(notebook, directory + "/sqlite");
    const transport = raft.memoryNetwork(raft.systemClock, raft.seededRandom(1)).transport("n1");
    const storage = raft.fileStorage(directory + "/raft");
    const node = await raft.startNode({ id: 1, cluster: { 1: "n1" }, storage, transport, stateMachine });
    await node.propose({ text: " hello" }, { timeoutMs: 60_000 });
    const notes = await queriesOf(notebook, node).first(1);
    const text: string | false = notes._tag === "Right" && notes.right[0].text;
    console.log(JSON.stringify([text, await stateMachine.report(node, "select text from notes")]));
    await node.close();`,
  );
  await runIn(cwd, [Deno.execPath(), "check", "main.ts", "drizzle.ts", "server.ts"]);
  for (const runtime of [DENO, ["node"], ["bun"]]) {
    const expected = ["hello", { _tag: "Right", right: [{ text: "hello" }] }];
    assertEquals(JSON.parse(await runIn(cwd, [...runtime, "main.ts"])), expected);
    await runIn(cwd, [...runtime, "drizzle.ts"]);
  }
  for (const runner of [["node", "--test"], ["bun", "test"]]) await runIn(cwd, [...runner, "./ledger_test.ts"]);
});
