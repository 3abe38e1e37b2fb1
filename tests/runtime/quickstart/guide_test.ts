/** Runs the programs of the quickstart guide as three processes, and kills one. */
import { assert, assertEquals, assertGreater } from "@std/assert";
import { fileURLToPath } from "node:url";
import { systemClock, wait } from "../../../effects/runtime/clock/clock.ts";
import { freeAddresses } from "../../ports.ts";
import { longTest } from "../../long.ts";

const ROOT = new URL("../../../", import.meta.url);

async function example(block: number) {
  const guide = await Deno.readTextFile(new URL("docs/guides/quickstart.md", ROOT));
  const source = [...guide.matchAll(/```ts.*\n([^]*?)```/g)][block][1];
  const cwd = await Deno.makeTempDir();
  await Deno.writeTextFile(
    `${cwd}/main.ts`,
    source.replace(/\["127.*\]/, JSON.stringify(freeAddresses(3))).replace("@raftfold/raftfold", `${ROOT}mod.ts`),
  );
  const kills: (() => Promise<unknown>)[] = [];
  return {
    start(id: number) {
      const args = ["run", "-A", "--config", fileURLToPath(new URL("deno.json", ROOT)), "main.ts", `${id}`];
      const child = new Deno.Command(Deno.execPath(), { args, cwd, stdout: "piped", env: { NO_COLOR: "1" } }).spawn();
      let isRunning = true;
      const exited = child.status.finally(() => isRunning = false);
      const stop = () => (isRunning && child.kill("SIGKILL"), exited);
      const process = { output: "", child, kill: () => Promise.all([stop(), drained]) };
      const drained: Promise<void> = child.stdout.pipeThrough(new TextDecoderStream()).pipeTo(
        new WritableStream({ write: (text) => void (process.output += text) }),
      );
      kills.push(process.kill);
      return process;
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(kills.map((kill) => kill()));
      await Deno.remove(cwd, { recursive: true });
    },
  };
}

async function eventually<A>(find: () => A | undefined | false): Promise<A> {
  for (let waitedMs = 0;; waitedMs += 100) {
    const found = find();
    if (found) return found;
    assert(waitedMs < 50_000, `timed out waiting for ${find}`);
    await wait(100, systemClock);
  }
}

longTest("the quickstart job moves to another process with a higher fence", async () => {
  await using program = await example(0);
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

longTest("the quickstart store keeps its state when every process is killed", async () => {
  await using program = await example(1);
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
