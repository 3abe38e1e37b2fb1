/** Publishes the package to a loopback registry and uses it through `jsr:` imports from an empty directory. */
import { assert, assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import { cpSync, existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { VERSION } from "../../effects/base/version.ts";
import { freeAddresses } from "../support/ports.ts";
import { readExamples, ROOT } from "../examples/manual.ts";
import { LANDING, RELEASE, runsLongTests } from "../support/tiers.ts";
import { readReference, type Reference } from "./reference.ts";
import { startRegistry } from "./registry.ts";
import { tempDirectory } from "../support/directory.ts";
import { spawnProcess } from "../support/process.ts";
import { waitFor } from "../support/wait.ts";
import { readFragments } from "../examples/fragments.ts";
import { readLessons } from "../examples/lessons.ts";
import { saveServiceGuide } from "../examples/service_guide.ts";
import { followLesson, relocation } from "../examples/terminal.ts";
import { afterAll, afterEach, beforeAll, describe, it } from "../support/bdd.ts";

const CLI = ["run", "-A", "jsr:@raftfold/raftfold/cli"];

describe("the package from JSR", LANDING, () => {
  const examples = runsLongTests ? readExamples() : [];
  const lessons = runsLongTests ? readLessons() : [];
  const started: ReturnType<typeof spawn>[] = [];
  let reference: Reference;
  let directory: string, project: string, registry: Deno.HttpServer<Deno.NetAddr>;

  const environment = () => ({ JSR_URL: `http://127.0.0.1:${registry.addr.port}/`, DENO_DIR: `${directory}/cache` });

  /** A page may import the files of an earlier one. */
  function saveLessons(cwd: string, edit = (code: string): string => code): void {
    Deno.mkdirSync(cwd);
    for (const [name, code] of lessons.flatMap(({ files }) => Object.entries(files))) {
      Deno.writeTextFileSync(`${cwd}/${name}`, edit(code));
    }
  }

  function spawn(args: string[], cwd = project) {
    const child = spawnProcess(Deno.execPath(), args, { cwd, env: environment(), stdout: "piped", stderr: "piped" });
    const seen = { stdout: "", stderr: "", exited: false };
    const collect = async (name: "stdout" | "stderr") => {
      for await (const text of child[name].pipeThrough(new TextDecoderStream())) seen[name] += text;
    };
    const status = child.status.finally(() => seen.exited = true);
    const done = Promise.all([status, collect("stdout"), collect("stderr")]).then(([{ code }]) => code);
    const kill = () => {
      if (!seen.exited) child.kill("SIGKILL");
      return done;
    };
    return { seen, done, kill };
  }

  async function run(args: string[], cwd = project) {
    const { seen, done } = spawn(args, cwd);
    assertEquals(await done, 0, `deno ${args.join(" ")}\n${seen.stdout}${seen.stderr}`);
    return seen.stdout;
  }

  async function until(condition: () => boolean | Promise<boolean>) {
    await waitFor(`${condition}`, condition, { details: () => JSON.stringify(started.map(({ seen }) => seen)) });
  }

  /** Runs a program twice, as in two terminals: one works, and the other takes over when that one is killed. */
  async function assertTakeover(cwd: string): Promise<void> {
    started.push(spawn(["run", "-A", "main.ts"], cwd), spawn(["run", "-A", "main.ts"], cwd));
    const working = () => started.filter(({ seen }) => seen.stdout !== "");
    // Three lines give the other process time to show that it wrongly works too.
    await until(() => started.some(({ seen }) => seen.stdout.split("\n").length > 3));
    assertEquals(working().length, 1);
    await working()[0].kill();
    await until(() => working().length === 2);
  }

  beforeAll(async () => {
    directory = tempDirectory();
    registry = startRegistry(directory);
    await Deno.mkdir(project = `${directory}/project`);
    await run(["publish", "--token=none", "--no-provenance", "--no-check", "--allow-dirty"], fileURLToPath(ROOT));
    // A copy, because mapping any path inside the checkout makes Deno link the checkout instead of using the registry.
    cpSync(new URL("tests/std/assert", ROOT), `${project}/std/assert`, { recursive: true });
    const imports = { "@std/assert": "./std/assert/mod.ts" };
    await Deno.writeTextFile(`${project}/deno.json`, JSON.stringify({ imports }));
    // The version is new, so this also tests the guide's way around Deno's minimum dependency age.
    await run(["add", "--min-dep-age=0", "jsr:@raftfold/raftfold", "npm:fp-ts@2.16.11", "npm:io-ts@2.2.22"]);
    await run(["add", "npm:croner@11.2.0"]);
    for (const [i, { code }] of examples.entries()) {
      await Deno.mkdir(`${project}/${i}`);
      await Deno.writeTextFile(`${project}/${i}/main.ts`, code);
    }
    for (const { code, name } of readFragments()) await Deno.writeTextFile(`${project}/${name}`, code);
    cpSync(new URL("docs/deploy/app", ROOT), `${project}/app`, { recursive: true });
    copyExampleHost(project);
    cpSync(saveServiceGuide(), `${project}/service`, { recursive: true });
    saveLessons(`${project}/lessons`);
    reference = await readReference();
    await Deno.mkdir(`${project}/reference`);
    for (const { code, name } of reference.examples) await Deno.writeTextFile(`${project}/reference/${name}.ts`, code);
  });

  afterEach(async () => void await Promise.all(started.splice(0).map(({ kill }) => kill())));

  afterAll(async () => {
    await registry.shutdown();
  });

  it("loads the modules from the registry", async () => {
    assertStringIncludes(
      await run(["info", "jsr:@raftfold/raftfold/core"]),
      `127.0.0.1:${registry.addr.port}/@raftfold`,
    );
  });

  it("type-checks every program that users copy from the manual or a doc comment", async () =>
    void await run(["check", "."]));

  it("runs the examples of public doc comments", RELEASE, async () => {
    const imports = reference.examples.filter(({ runsAlone }) => runsAlone).map(({ name }) =>
      `await import("./${name}.ts");`
    );
    assertGreater(imports.length, 20);
    await Deno.writeTextFile(`${project}/reference/all_test.js`, imports.join("\n"));
    await run(["test", "--no-check", "reference/all_test.js"]);
  });

  for (const [i, { place, kind }] of examples.entries()) {
    if (place.startsWith("README.md")) continue; // they share files, and `shown_output_test.ts` runs them in order
    it(`runs the example at ${place}`, RELEASE, async () => {
      const cwd = `${project}/${i}`;
      if (kind === "workers") return await assertTakeover(cwd);
      if (kind !== "cluster") return void await run([kind === "test" ? "test" : "run", "-A", "main.ts"], cwd);
      started.push(...["1", "2", "3"].map((id) => spawn(["run", "-A", "main.ts", id], cwd)));
      await until(() => started.some(({ seen }) => seen.stdout !== ""));
      for (const { seen, done } of started) if (seen.exited) assertEquals(await done, 0, seen.stderr);
    });
  }

  for (const lesson of lessons) {
    it(`prints what the page "${lesson.title}" shows`, async () => {
      const [cwd, relocate] = [`${project}/${lesson.name}`, relocation(lesson)];
      saveLessons(cwd, relocate);
      await followLesson(lesson, relocate, cwd, environment());
    });
  }

  it("passes the manual's failing tests after the fixes that it names", RELEASE, async () => {
    const cwd = `${project}/fixed`;
    saveLessons(
      cwd,
      (code) =>
        code.replace(/inner\.write\(.*the bug/, "inner.write(write),").replace(/null; \/\/ the bug: it should be /, ""),
    );
    await run(["test", "storage_test.ts", "election_test.ts"], cwd);
    await run(["run", "-W", "record.ts"], cwd);
    await run([...CLI, "replay", "--strict", "run.jsonl"], cwd);
  });

  it("checks and runs ordinary fp-ts code with the manual's deno.json", RELEASE, async () => {
    const guide = await Deno.readTextFile(new URL("docs/reference/package.md", ROOT));
    const cwd = `${directory}/fp-ts`;
    await Deno.mkdir(cwd);
    await Deno.writeTextFile(`${cwd}/deno.json`, /^```json\r?\n(\{\s+"nodeModulesDir".*?)^```/ms.exec(guide)![1]);
    cpSync(new URL("tests/installing/fp_ts_program.txt", ROOT), `${cwd}/main.ts`);
    copyExampleHost(cwd);
    await run(["add", "--min-dep-age=0", "jsr:@raftfold/raftfold"], cwd);
    await run(["check", "."], cwd);
    assertEquals(await run(["run", "main.ts"], cwd), "2 nodes, no leader; unknown message type\n");
  });

  it("suggests commands that need no clone", async () => {
    const help = await run([...CLI, "replay", "--help"]);
    assertStringIncludes(help, `deno run -R jsr:@raftfold/raftfold@${VERSION}/cli replay log.jsonl`);
    assertEquals(help.match(/deno task|effects\/cli\.ts/g), null);
  });

  it("replays a message log", async () => {
    const vote = { type: "RequestVoteResponse", from: 2, to: 1, term: 1, granted: true };
    const lines = [{ nodes: [1, 2, 3] }, { node: 1, type: "Campaign" }, vote];
    await Deno.writeTextFile(`${project}/log.jsonl`, lines.map((line) => JSON.stringify(line)).join("\n"));
    assertStringIncludes(await run([...CLI, "replay", "log.jsonl"]), "becomes leader in term 1");
  });

  it("keeps a write on SQLite when the leader of three nodes is killed", RELEASE, async () => {
    const addresses = freeAddresses(6);
    const cluster = [1, 2, 3].map((id) => `${id}=${addresses[id + 2]}`).join(",");
    const request = async (i: number, path: string, init?: RequestInit) => {
      const response = await fetch(`http://${addresses[i]}${path}`, init);
      return { ok: response.ok, text: await response.text() };
    };
    for (const i of [0, 1, 2]) {
      const options = [`--id=${i + 1}`, `--cluster=${cluster}`, `--data=data/${i}`, `--http=${addresses[i]}`];
      started.push(spawn([...CLI, "serve", ...options]));
    }
    await until(() => started.every(({ seen }) => seen.stdout.includes('"ready":true')));
    await until(async () => (await request(0, "/raw/default/a", { method: "PUT", body: "hello" })).ok);
    assert(existsSync(`${project}/data/0/kv`), "the SQLite store's directory is missing");

    let leader = -1;
    await until(async () => {
      const roles = await Promise.all([0, 1, 2].map(async (i) => JSON.parse((await request(i, "/status")).text).role));
      return (leader = roles.indexOf("leader")) >= 0;
    });
    await started[leader].kill();
    await until(async () => (await request((leader + 1) % 3, "/raw/default/a")).text === "hello");
  });
});

function copyExampleHost(directory: string): void {
  for (const name of ["host.ts", "host"]) {
    cpSync(new URL(`docs/examples/${name}`, ROOT), `${directory}/${name}`, { recursive: true });
  }
}
