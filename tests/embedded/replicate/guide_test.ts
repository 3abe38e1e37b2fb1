/** Runs the manual's jobs and stores, and some recipes, as real processes. */
import { assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import { fileURLToPath } from "node:url";
import { readLessons } from "../../examples/lessons.ts";
import { freeAddresses } from "../../support/ports.ts";
import { releaseTest } from "../../support/tiers.ts";
import { tempDirectory } from "../../support/directory.ts";
import { spawnProcess } from "../../support/process.ts";
import { waitFor } from "../../support/wait.ts";

const ROOT = new URL("../../../", import.meta.url);

/** `name` is a file of the numbered pages or of `docs/examples/recipes/`, or a heading in the recipes. */
function sourceOf(name: string): string {
  const read = (path: string): string => Deno.readTextFileSync(new URL(path, ROOT));
  if (!name.endsWith(".ts")) return /```ts\n([^]*?)```/.exec(read("docs/guides/recipes.md").split(`## ${name}`)[1])![1];
  return readLessons().find(({ files }) => name in files)?.files[name] ?? read(`docs/examples/recipes/${name}`);
}

async function example(name: string, edit = (source: string): string => source) {
  const source = edit(sourceOf(name));
  const cwd = tempDirectory();
  await Deno.writeTextFile(
    `${cwd}/main.ts`,
    source.replace(/\["127.*\]/, (list) => JSON.stringify(freeAddresses(JSON.parse(list).length)))
      .replace("@raftfold/raftfold", `${ROOT}mod.ts`)
      .replace('"croner"', '"npm:croner@11.2.0"'),
  );
  const kills: (() => Promise<unknown>)[] = [];
  return {
    start(id: number) {
      const args = ["run", "-A", "--config", fileURLToPath(new URL("deno.json", ROOT)), "main.ts", `${id}`];
      const env = { NO_COLOR: "1" };
      const child = spawnProcess(Deno.execPath(), args, { cwd, env, stdout: "piped", stderr: "piped" });
      let isRunning = true;
      const exited = child.status.finally(() => isRunning = false);
      const stop = () => (isRunning && child.kill("SIGKILL"), exited);
      const process = { output: "", errors: "", child, kill: () => Promise.all([stop(), drained]) };
      const collect = (stream: typeof child.stdout, field: "output" | "errors"): Promise<void> =>
        stream.pipeThrough(new TextDecoderStream()).pipeTo(
          new WritableStream({ write: (text) => void (process[field] += text) }),
        );
      const drained: Promise<unknown> = Promise.all([collect(child.stdout, "output"), collect(child.stderr, "errors")]);
      kills.push(process.kill);
      return process;
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(kills.map((kill) => kill()));
    },
  };
}

function eventually<A>(find: () => A | undefined | false): Promise<A> {
  return waitFor(`${find}`, () => find() || undefined);
}

releaseTest("the manual's job moves to another process with a higher fence", async () => {
  await using program = await example("leader.ts");
  const processes = [1, 2, 3].map(program.start);
  const fence = ({ output }: { output: string }): number => Number(/leading (\d+)/.exec(output)?.[1]);
  const first = await eventually(() => processes.find(fence));
  await first.kill();
  assertGreater(
    fence(await eventually(() => processes.find((other) => other !== first && fence(other)))),
    fence(first),
  );
  const [second, third] = processes.filter((other) => other !== first);
  second.child.kill("SIGINT");
  third.child.kill("SIGTERM");
  assertEquals([(await second.child.status).code, (await third.child.status).code], [0, 0]);
});

releaseTest("the manual's store keeps its state when every process is killed", async () => {
  await using program = await example("todos.ts");
  // Only the subscriber's output counts: the result of a concurrent read may be older and still be printed later.
  const latest = ({ output }: { output: string }): string[] =>
    output.split("changed").at(-1)?.split("]")[0].match(/(?<=from )\d/g) ?? [];
  const processes = [1, 2, 3].map(program.start);
  await eventually(() => processes.every((process) => latest(process).length === 3));
  await Promise.all(processes.map(({ kill }) => kill()));
  const [restarted] = [1, 2].map(program.start);
  await eventually(() => latest(restarted).length === 5);
  assertEquals(latest(restarted).sort(), ["1", "1", "2", "2", "3"]);
});

releaseTest("the manual's job with a store continues after the last saved invoice in another process", async () => {
  await using program = await example("invoices.ts");
  const processes = [1, 2, 3].map(program.start);
  const invoices = ({ output }: { output: string }): number[] => output.match(/(?<=invoice )\d+/g)?.map(Number) ?? [];
  const first = await eventually(() => processes.find((process) => invoices(process).includes(2)));
  await first.kill();
  const next = await eventually(() => processes.find((other) => other !== first && invoices(other).length > 0));
  assertGreater(invoices(next)[0], 1);
});

releaseTest("a store that was killed resumes with the last state that it showed, without a quorum", async () => {
  await using program = await example(
    "todos.ts",
    (source) => source.replace("store.subscribe", "console.log(store.state);$&"),
  );
  const processes = [1, 2, 3].map(program.start);
  const count = (text: string): number => new Set(text.match(/from \d/g)).size;
  await eventually(() => processes.every(({ output }) => count(output) === 3));
  await Promise.all(processes.map(({ kill }) => kill()));
  const restarted = program.start(1);
  assertEquals(count(await eventually(() => /^[^]*?\]/.exec(restarted.output)?.[0])), 3);
});

releaseTest("a job refuses a reordered cluster instead of starting with an empty directory", async () => {
  const swap = "cluster: process.argv[2] === '2' ? cluster.toReversed().slice(1) : cluster.slice(0, 1),";
  await using program = await example("leader.ts", (source) => source.replace("cluster, close", `${swap} close`));
  const first = program.start(1);
  await eventually(() => first.output.includes("leading"));
  await first.kill();
  const second = program.start(2);
  assertEquals((await second.child.status).code, 1);
  await second.kill();
  assertStringIncludes(second.errors, "belongs to node 1");
});

releaseTest("the migration recipe runs no step again after a restart", async () => {
  await using program = await example("migration.ts");
  for (const expected of [2, 0]) {
    const processes = [1, 2, 3].map(program.start);
    await eventually(() => processes.every(({ output }) => output.includes("serving")));
    await Promise.all(processes.map(({ kill }) => kill()));
    assertEquals(new Set(processes.flatMap(({ output }) => output.match(/CREATE \w+/g) ?? [])).size, expected);
  }
});

releaseTest("the migration recipe starts no further step after its abort", async () => {
  // Like most database drivers, this one ignores the signal.
  const slow = (source: string): string =>
    source.replace(/(const execute =).*/, "$1 (sql: string, _: unknown) => (console.log(sql), delay(1_500));")
      .replace(/\["127.*\]/, '["127.0.0.1:1"]');
  await using program = await example("migration.ts", slow);
  const process = program.start(1);
  await eventually(() => process.output.includes("CREATE TABLE"));
  process.child.kill("SIGTERM");
  await process.child.status;
  await process.kill();
  assertEquals(process.output.match(/CREATE \w+/g), ["CREATE TABLE"]);
});

for (const [form, count] of [["local", 2], ["cluster", 3]] as const) {
  releaseTest(`with ${form}, a task that throws disturbs no other, and close waits for a step`, async () => {
    const tasks = `
      const sendMail: LeaderJob = () => Promise.reject(new Error("no stamp"));
      const sendReport: LeaderJob = async (signal, fence) => {
        console.log("began", Date.now(), fence);
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        await delay(${form === "cluster" ? 5_500 : 300});
        console.log("ended", Date.now(), fence);
      };
      const cluster = ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"];`;
    const place = form === "local" ? "$&" : "cluster, address: cluster[Number(process.argv[2]) - 1]";
    await using program = await example(
      "Several tasks in one job",
      (source) =>
        source.replace(/const sendMail.*\n.*/, tasks).replace("30 2,14 * * *", "* * * * * *")
          .replace('local: "tasks"', place),
    );
    const processes = [1, 2, 3].slice(0, count).map(program.start);
    const timeOf = (event: string, { output }: { output: string }): number =>
      Number(output.split(`${event} `)[1]?.split(" ")[0]);
    const first = await eventually(() =>
      processes.find((one) => timeOf("began", one) && /stamp[^]*stamp/.test(one.errors))
    );
    first.child.kill("SIGTERM");
    assertEquals((await first.child.status).code, 0, first.errors);
    await first.kill();
    const next = await eventually(() => processes.find((one) => one !== first && timeOf("began", one)));
    assertEquals(first.output.match(/began|ended/g), ["began", "ended"]);
    assertGreater(timeOf("began", next), timeOf("ended", first));
    assertEquals(first.errors.match(/leader job/g), null);
  });
}

releaseTest("the reload recipe keeps its store, and runs the new reducer and work", async () => {
  const reload = `
    console.log("sum", await (await getStore()).dispatch(1));
    if (import.meta.main) {
      const source = Deno.readTextFileSync("main.ts");
      Deno.writeTextFileSync("edited.ts", source.replace("+ add", "+ 10 * add").replace("working", "edited"));
      await import(import.meta.resolve("./edited.ts"));
    }`;
  await using program = await example("reloaded_module.ts", (source) => source + reload);
  const process = program.start(1);
  await eventually(() => /sum 11.*edited/s.test(process.output));
  assertEquals(process.errors, "");
});

releaseTest("the unit test recipe works while the global timers are frozen, and keeps no state", async () => {
  const tests = `
    const { replicate } = await import("${ROOT}mod.ts");
    Object.assign(globalThis, { setTimeout() {}, setInterval() {}, setImmediate() {} });
    Date.now = performance.now = () => 7;
    for (const name of ["first", "second"]) {
      await using store = await replicate(testOptions(), (sum) => sum + Date.now(), 0);
      console.log(name, await store.dispatch(null));
    }`;
  await using program = await example("test_options.ts", (source) => source + tests);
  const process = program.start(1);
  const { code } = await process.child.status;
  await process.kill();
  assertEquals([code, process.output], [0, "first 7\nsecond 7\n"], process.errors);
});
