// `readHistory`, against what real nodes have applied.
import { assert, assertEquals, assertGreater, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { cpSync } from "node:fs";
import { fileURLToPath, pathToFileURL } from "node:url";
import { checkMachine } from "../../effects/logs/public.ts";
import * as raft from "../../mod.ts";
import { withStored } from "../compat/archive.ts";
import { ROOT } from "../examples/manual.ts";
import { find } from "../examples/programs.ts";
import { captureWarnings } from "../host/sole_host.ts";
import { tempDirectory } from "../support/directory.ts";
import { right } from "../support/either.ts";
import { runProcess } from "../support/process.ts";
import { releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { type Applied, JOURNAL, type Observed, seededRun, withTime } from "./seeded_run.ts";

const parse = (data: Uint8Array) => JSON.parse(new TextDecoder().decode(data));

/** The state of `JOURNAL` after the whole history. */
function stateOf({ commands, snapshot }: raft.NodeHistory): Applied[] {
  const later = commands.map(({ data, index, time }): Applied => [index, time, parse(data)]);
  return [...snapshot === null ? [] : parse(snapshot.data), ...later];
}

function save(files: Observed["files"], directory: string): string {
  const path = Deno.makeTempDirSync({ dir: directory });
  for (const [name, bytes] of files) Deno.writeFileSync(`${path}/${name}`, bytes);
  return path;
}

/** Flips a bit in one file, truncates it or deletes it. */
function damage(files: Observed["files"], random: raft.Random): Observed["files"] {
  const below = (limit: number): number => Math.floor(random.next() * limit);
  const candidates = [...files].filter(([name]) => /\.(seg|snap)$/.test(name));
  const [name, original] = candidates[below(candidates.length)];
  const [damaged, bytes] = [new Map(files), original.slice()];
  const at = below(bytes.findLastIndex((byte) => byte !== 0) + 1);
  const kind = below(4);
  bytes[at] ^= 1 << below(8);
  if (kind === 0) damaged.delete(name);
  else damaged.set(name, kind === 1 ? original.subarray(0, at) : bytes);
  return damaged;
}

Deno.test("a history gives the node's state at its applied index, and a prefix of that after damage", async () => {
  const counts: Record<string, number> = {};
  const count = (name: string, happened = true) => happened && (counts[name] = (counts[name] ?? 0) + 1);
  const directory = tempDirectory();
  using warnings = captureWarnings();
  for (let seed = 1; seed <= times(20, 3); seed++) {
    const random = raft.seededRandom(seed);
    for (const [step, { applied, files, options, state }] of (await seededRun(seed, 40, counts)).entries()) {
      const [label, path] = [`seed ${seed}, step ${step}`, save(files, directory)];
      const history = await raft.readHistory(path, options);
      const whole = stateOf(history);
      assertEquals(warnings.splice(0), [], label);
      assertEquals(whole.filter(([index]) => index <= applied), state, label);
      count("uncommitted tail", whole.at(-1)?.[2] === "uncommitted" && whole.length > state.length);
      count("received snapshot", [...files.keys()].some((name) => name.startsWith("received")));
      const unskipped = await raft.readHistory(path, { ...options, skipEntries: undefined });
      count("needs skipEntries", unskipped.commands.length !== history.commands.length);
      const withDefaults = await raft.readHistory(path, { ...options, sessions: undefined });
      assertEquals(withDefaults.commands, history.commands, `${label}: the log has the limits of its sessions`);

      const damaged = await raft.readHistory(save(damage(files, random), directory), options).catch((error) => error);
      if (damaged instanceof Error) {
        assert(damaged instanceof raft.BadInput, `${label}: ${damaged.stack}`);
        count("refused");
        continue;
      }
      // Damage may hide the record that has replaced an uncommitted entry.
      const prefix = stateOf(damaged).filter((one, i) => one[2] !== "uncommitted" || whole[i]?.[0] === one[0]);
      assertEquals(prefix, whole.slice(0, prefix.length), label);
      const hasWarned = warnings.splice(0).length === 1;
      assert(hasWarned || prefix.length === whole.length, label);
      count("prefix", prefix.length < whole.length);
    }
  }
  const kinds = ["retry", "session", "expire", "compact", "restart", "changeMembers", "restore", "uncommitted tail"];
  for (const kind of [...kinds, "received snapshot", "needs skipEntries", "refused", "prefix"]) {
    assertGreater(counts[kind] ?? 0, 0, kind);
  }
});

function startSole(path: string, apply = JOURNAL.apply) {
  return raft.startNode({
    id: 1,
    cluster: { 1: "one" },
    storage: raft.fileStorage(path, { segmentBytes: 1024 }),
    transport: raft.memoryNetwork(raft.systemClock, raft.seededRandom(1)).transport("one"),
    stateMachine: raft.stateMachineOf({ ...JOURNAL, apply }, { withTime }),
    compaction: { entries: 30, keep: 0 },
    logger: raft.silentLogger,
  });
}

const commandsIn = (history: raft.NodeHistory): string[] => stateOf(history).map(([, , command]) => command);
const PATIENT = { timeoutMs: 60_000 };

Deno.test("a history has the command on which apply has thrown", async () => {
  const directory = tempDirectory();
  const apply: typeof JOURNAL.apply = (list, command, index) =>
    command.endsWith("poison") ? JSON.parse("") : JOURNAL.apply(list, command, index);
  const node = await startSole(`${directory}/log`, apply);
  for (const command of ["first", "poison"]) await node.propose(command, PATIENT);
  assertEquals((await node.stopped).type, "StateMachineFailed");
  for (const path of [directory, `${directory}/log/`, pathToFileURL(directory), pathToFileURL(directory).href]) {
    const history = await raft.readHistory(path);
    assertEquals(commandsIn(history), ["first", "poison"]);
    const error = await assertRejects(async () => await checkMachine({ ...JOURNAL, apply }, { history, withTime }));
    assertMatch(String(error), new RegExp(`at entry ${history.commands[1].index}, "\\d+ poison"`));
  }
});

Deno.test("readHistory reads a running node and its backup, and does not disturb it", async () => {
  const directory = tempDirectory();
  const node = await startSole(`${directory}/raft`);
  using _warnings = captureWarnings();
  const proposed = Array.from({ length: 100 }, (_, i) => `c${i}`);
  for (const [i, command] of proposed.entries()) {
    const [history] = await Promise.all([raft.readHistory(directory), node.propose(command, PATIENT).then(right)]);
    assertEquals(commandsIn(history).slice(0, i), proposed.slice(0, i));
  }
  const backup = right(await node.backup());
  const bytes = new Uint8Array(backup.size);
  backup.read(bytes, 0);
  backup.close();
  await node.close();
  Deno.writeFileSync(`${directory}/backup`, bytes);
  const history = await raft.readHistory(`${directory}/backup`);
  assertEquals([history.commands, commandsIn(history)], [[], proposed]);
  Deno.writeFileSync(`${directory}/backup`, bytes.subarray(0, -1));
  await assertRejects(
    () => raft.readHistory(`${directory}/backup`),
    raft.BadInput,
    "the end of the snapshot is damaged",
  );
});

releaseTest(
  "readHistory needs only permission to read, in Deno, Node and Bun",
  () =>
    withStored("396d303d/service-adapted.tar.br", async (folder) => {
      const cwd = tempDirectory();
      const path = `${folder}/json/2`;
      const contents = async () =>
        (await runProcess("sh", ["-c", `find . -type f | sort | xargs cksum`], { cwd: path })).stdout;
      const before = await contents();
      const { commands, snapshot } = await raft.readHistory(path);
      assertGreater(commands.length, 0);
      Deno.writeTextFileSync(
        `${cwd}/main.ts`,
        `import { readHistory } from "@raftfold/raftfold/effects";
      const { commands, snapshot } = await readHistory(${JSON.stringify(path)});
      console.log(JSON.stringify([commands.length, snapshot?.index]));
      await readHistory(${JSON.stringify(`${path}/none`)}).catch(({ message }) => console.log(message));`,
      );
      const config = `--config=${fileURLToPath(new URL("deno.json", ROOT))}`;
      await runProcess(Deno.execPath(), ["bundle", config, "--platform=deno", "--output=main.mjs", "main.ts"], { cwd });
      const others = (await Promise.all([find(["node"]), find(["bun"])])).flatMap((name) => name ? [[name]] : []);
      for (const [program, ...args] of [[Deno.execPath(), "run", "--no-prompt", `-R=${path}`], ...others]) {
        const { stderr, stdout } = await runProcess(program, [...args, "main.mjs"], { cwd });
        assertEquals(stdout.split("\n")[0], JSON.stringify([commands.length, snapshot?.index]), stderr);
        assertStringIncludes(stdout, "it does not exist");
      }
      assertEquals(await contents(), before);
    }),
);

/** For archives of 0.6.0, the paths in them and what the error must say. */
const OTHER_DATA: Readonly<Record<string, Readonly<Record<string, RegExp>>>> = {
  "sqlite-killed": {
    "": /further down, in .*1.raft, .*3.raft and .*4.raft/,
    "1": /RaftKV/,
    "1/raft": /RaftKV/,
    "1/kv": /RaftKV/,
  },
  "memory-killed": { "1": /RaftKV/ },
  "backup": { "": /which is a backup/, "backup": /RaftKV/ },
  "job-grown": { "1": /replicate or runOnLeader/ },
  "job-store": { "1": /replicate or runOnLeader/ },
  "recordings-early": { "binary": /a recording/, "binary/1": /a recording/ },
  "message-logs": { "by-hand.jsonl": /option log/, "expected.json": /not a backup/, "none": /does not exist/ },
};

Deno.test("readHistory says what it has found instead of a history, and what to pass", async () => {
  for (const [archive, paths] of Object.entries(OTHER_DATA)) {
    await withStored(`215da8bc/${archive}.tar.br`, async (folder) => {
      for (const [path, found] of Object.entries(paths)) {
        const { message } = await assertRejects(() => raft.readHistory(`${folder}/${path}`), raft.BadInput);
        assertMatch(message, found);
        assertStringIncludes(message, "Pass the directory of one node's fileStorage");
      }
    });
  }
  const directory = tempDirectory();
  await assertRejects(() => raft.readHistory(directory), raft.BadInput, "the directory is empty");
  Deno.writeFileSync(`${directory}/copy.tgz`, Uint8Array.of(0x1f, 0x8b, 8));
  await assertRejects(() => raft.readHistory(`${directory}/copy.tgz`), raft.BadInput, "Unpack it first");
});

Deno.test("readHistory does not silently read an old copy into which a new one was copied", () =>
  withStored("396d303d/service-adapted.tar.br", async (folder) => {
    using warnings = captureWarnings();
    cpSync(`${folder}/json/2`, `${folder}/copy/raft`, { recursive: true });
    cpSync(`${folder}/json/3`, `${folder}/copy/1/raft`, { recursive: true });
    await assertRejects(() => raft.readHistory(`${folder}/copy`), raft.BadInput, "several logs further down");
    await raft.readHistory(`${folder}/copy/raft`);
    assertEquals([...warnings], []);
    cpSync(`${folder}/json/3`, `${folder}/copy/raft/raft`, { recursive: true });
    await raft.readHistory(`${folder}/copy/raft`);
    assertMatch(warnings.join(), /not the other log in .*raft.raft/);
  }));

Deno.test("readHistory refuses invalid arguments", async () => {
  const refusals: readonly (readonly [unknown, unknown, string])[] = [
    [undefined, {}, "The path must be a string"],
    ["data", { skip: [1] }, "Unknown option `skip`"],
    ["data", { skipEntries: 7 }, "`skipEntries` must be an array"],
    ["data", { sessions: { max: "9" } }, "`sessions.max` must be a non-negative number"],
  ];
  for (const [path, options, message] of refusals) {
    await assertRejects(() => raft.readHistory(path as string, options as object), TypeError, message);
  }
});
