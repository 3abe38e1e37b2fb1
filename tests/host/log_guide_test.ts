/** The way from a log to a test, and the reference's tests from logs, in a project that has copied the example. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { cpSync } from "node:fs";
import { type KeyValueHost, keyValueMachine } from "../../docs/examples/host/machine.ts";
import { type HostStorage, startHost } from "../../effects/host/mod.ts";
import { recordLog } from "../../effects/logs/public.ts";
import { SimulatedClock } from "../../effects/base/clock/simulated_clock.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import { ROOT } from "../cli/replay/command_line.ts";
import { assertShows } from "../logs/shown_output.ts";
import { tempDirectory } from "../support/directory.ts";
import { releaseTest } from "../support/tiers.ts";
import { runDeno } from "../support/process.ts";
import { codeBlocksOf } from "./manual_programs.ts";

const FAULTY_STORAGE = `import type { HostStorage } from "@raftfold/raftfold/host";
  import { openFileStorage } from "@raftfold/raftfold/host/file";

  export async function openFile(path: string, options: { isNew: boolean }): Promise<HostStorage> {
    const file = await openFileStorage(path, options);
    return { ...file, write: (write) => file.write({ ...write, hardState: { ...write.hardState, vote: null } }) };
  }`;

const STORAGE_TEST = `import { checkStorage } from "@raftfold/raftfold/host";
  import { openFile } from "./host/file_storage.ts";

  Deno.test("the storage keeps its writes", async () => {
    const directory = await Deno.makeTempDir();
    await checkStorage((name, options) => openFile(directory + "/" + name, options), { large: true });
  });`;

/** Starts and restarts three nodes, with the project's storage. Time is simulated, and pauses during a write. */
async function recordNodes(project: string, commands: readonly string[] = []): Promise<void> {
  const source = Deno.readTextFileSync(`${project}/host/file_storage.ts`)
    .replace(/"(@raftfold\/[^"]+)"/g, (_, name) => JSON.stringify(import.meta.resolve(name)));
  const { openFile } = await import(`data:application/typescript,${encodeURIComponent(source)}`);
  const [clock, data, random, voters] = [new SimulatedClock(), tempDirectory(), seededRandom(1), [1, 2, 3]];
  let disk: Promise<unknown> = Promise.resolve();
  const run = async (ms: number): Promise<void> => {
    for (let elapsed = 0; elapsed < ms; elapsed += 10) await clock.advance(10).then(() => disk);
  };
  Deno.mkdirSync(`${project}/logs`);
  for (const isNew of [true, false]) {
    const hosts: KeyValueHost[] = [];
    for (const id of voters) {
      const file: HostStorage = await openFile(`${data}/${id}`, { isNew });
      const storage: HostStorage = {
        ...file,
        write(one) {
          disk = disk.then(() => file.write(one));
          return new Promise<void>((resolve) => clock.after(20, resolve));
        },
      };
      const write = (line: string) =>
        Deno.writeTextFileSync(`${project}/logs/node-${id}.jsonl`, `${line}\n`, { append: true });
      const { step } = recordLog({ numbered: true, now: () => clock.date(), write });
      const send = (to: number, json: unknown): void => void clock.after(10, () => hosts[to - 1].receive(json));
      hosts.push(await startHost({ clock, id, machine: keyValueMachine, random, send, step, storage, voters }));
    }
    await run(4_000);
    for (const command of commands) {
      const leader = hosts.find(({ node }) => node.role === "leader")!;
      await Promise.all([leader.propose(command).then(() => leader.takeSnapshot()), run(500)]);
    }
    await Promise.all([...hosts.map((host) => host.close()), run(100)]);
  }
}

releaseTest("the logs of the example lead to tests that fail until the fix", async () => {
  const cwd = tempDirectory();
  const { imports } = JSON.parse(Deno.readTextFileSync(`${ROOT}/import_map.json`));
  const packages = Object.entries(imports).filter(([, target]) => String(target).startsWith("npm:"));
  const config = {
    links: [ROOT],
    lock: false,
    imports: { ...Object.fromEntries(packages), "@std/assert": import.meta.resolve("@std/assert") },
  };
  Deno.writeTextFileSync(`${cwd}/deno.json`, JSON.stringify(config));
  cpSync(`${ROOT}/docs/examples/host`, `${cwd}/host`, { recursive: true });
  const run = async (command: string, expectedCode: number): Promise<readonly string[]> => {
    const env = { NO_COLOR: "1", TMPDIR: tempDirectory() };
    const { code, stderr, stdout } = await runDeno(command.split(" ").slice(1), { cwd, env });
    assertEquals(code, expectedCode, `${command}\n${stdout}${stderr}`);
    return stdout.trimEnd().replace(/ \(\d+m?s\)$/gm, "").split("\n");
  };

  const [hostTest] = codeBlocksOf("docs/reference/shells.md", "Test your shell");
  const [machineTest] = codeBlocksOf("docs/reference/start-host.md", "Test with a message log");
  Deno.writeTextFileSync(`${cwd}/storage_test.ts`, STORAGE_TEST);
  const correct = Deno.readTextFileSync(`${cwd}/host/file_storage.ts`);
  Deno.writeTextFileSync(`${cwd}/host/file_storage.ts`, FAULTY_STORAGE);
  await recordNodes(cwd);

  const replay = "deno run -R @raftfold/raftfold/cli replay --strict logs";
  assertShows([
    "…",
    "Hint (host-rule-2): node 1 restarts without the vote for node 1 that it had stored in term 1.",
    "…",
    "Verdict: failed: the host breaks its contract (host-rule-2).",
  ], await run(replay, 1));
  assertShows([
    "…",
    "  line 2: node 1 gets 10 ticks: role follower → pre-candidate",
    "…",
    "  line 10: node 1 restarts as a follower in term 1, with no vote, last entry 1/1, commit 0 and voters 1, 2 and 3",
    "…",
  ], await run("deno run -RW @raftfold/raftfold/cli shrink logs", 0));
  assertShows(["…", "the storage keeps its writes ... FAILED", "…"], await run("deno test -RW storage_test.ts", 1));
  Deno.writeTextFileSync(`${cwd}/host/file_storage.ts`, correct);
  await run("deno test -RW storage_test.ts", 0);

  Deno.removeSync(`${cwd}/logs`, { recursive: true });
  await recordNodes(cwd);
  await run(replay, 0);
  const page = Deno.readTextFileSync(`${ROOT}/docs/reference/shells.md`);
  const [exportLog, testWholeLog] = /^```sh\n([\s\S]*?)\n```$/m.exec(page)![1].split("\n");
  await run(exportLog, 0);
  Deno.writeTextFileSync(`${cwd}/host_test.ts`, hostTest);
  for (const command of ["deno test -R host_test.ts", testWholeLog]) await run(command, 0);
  const hasty = hostTest.replace(/(await delay.*\n.*\n)(.*forEach.*\n)/, "$2$1");
  Deno.writeTextFileSync(`${cwd}/host_test.ts`, hasty);
  assertStringIncludes((await run(testWholeLog.replace("-R", "-R --no-check"), 1)).join("\n"), "host-rule-2");

  Deno.removeSync(`${cwd}/logs`, { recursive: true });
  await recordNodes(cwd, ["colour=red"]);
  Deno.writeTextFileSync(`${cwd}/machine_test.ts`, machineTest);
  await run("deno test -R machine_test.ts", 0);
  const machine = Deno.readTextFileSync(`${cwd}/host/machine.ts`);
  Deno.writeTextFileSync(`${cwd}/host/machine.ts`, machine.replace("separator + 1", "separator"));
  assertStringIncludes(
    (await run("deno test -R --no-check machine_test.ts", 1)).join("\n"),
    'state.get("colour") is "=red"',
  );
});
