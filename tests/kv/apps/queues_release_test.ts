// Job queues lose no acknowledged job while the leader is killed three times.
import { assertEquals, assertGreaterOrEqual } from "@std/assert";
import { fileURLToPath } from "node:url";
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import { RELEASE, releaseTest, runsReleaseTests, testsIf } from "../../support/tiers.ts";
import { isGranted } from "../../support/permissions.ts";
import { run } from "../redis/real_clients.ts";
import { duringOutages, withRaftKv } from "./outages.ts";
import { spawnProcess } from "../../support/process.ts";
import { waitFor } from "../../support/wait.ts";

const hasPython = runsReleaseTests && isGranted("run") &&
  await run("python3", ["-c", "import celery, rq"]).then(({ code }) => code === 0, () => false);
const pythonTest = testsIf(hasPython, RELEASE);

/** Waits until every acknowledged job is done. BullMQ takes about a minute to requeue a job whose worker never got it. */
async function assertAllDone(acknowledged: readonly number[], done: () => readonly number[]): Promise<void> {
  const missing = (): number[] => [...new Set(acknowledged).difference(new Set(done()))];
  await waitFor("the acknowledged jobs", () => missing().length === 0, { details: () => `Missing: ${missing()}` });
}

async function bullMq(port: number, scope: AsyncDisposableStack) {
  const [{ Queue, Worker }, { Redis }] = await Promise.all([import("bullmq"), import("ioredis")]);
  const connection = new Redis(port, "127.0.0.1", { maxRetriesPerRequest: null }).on("error", () => {});
  const queue = new Queue("jobs", { connection }).on("error", () => {});
  scope.defer(() => wait(2_500, systemClock)); // Closed ioredis clients leave timers behind.
  scope.defer(() => queue.close().then(() => connection.disconnect()));
  const work = (done: number[]): void => {
    const worker = new Worker(
      "jobs",
      ({ attemptsMade, data, opts: { attempts = 0 } }) =>
        attemptsMade + 1 < attempts ? Promise.reject(new Error("retry")) : Promise.resolve(done.push(data)),
      { connection },
    );
    worker.on("error", () => {});
    scope.defer(() => worker.close());
  };
  return { queue, work };
}

releaseTest("BullMQ honors priorities, delays and retries", () =>
  withRaftKv(async ({ ports }) => {
    await using scope = new AsyncDisposableStack();
    const [{ queue }, { work }, done] = [await bullMq(ports[0], scope), await bullMq(ports[1], scope), [] as number[]];
    const began = systemClock.now();
    await queue.add("job", 5, { delay: 4_000, priority: 9 });
    for (const priority of [3, 1, 2]) await queue.add("job", priority, { priority });
    await queue.add("job", 4, { priority: 4, attempts: 3 });
    work(done);
    await assertAllDone([5], () => done);
    assertEquals(done, [1, 2, 3, 4, 5]);
    assertGreaterOrEqual(systemClock.now() - began, 4_000);
  }));

releaseTest(
  "BullMQ loses no acknowledged job, with a producer and a worker on every node",
  () =>
    withRaftKv(async (store) => {
      await using scope = new AsyncDisposableStack();
      const [acknowledged, done]: number[][] = [[], []];
      const clients = await Promise.all(store.ports.map((port) => bullMq(port, scope)));
      let next = 0;
      for (const { work } of clients) work(done);
      await duringOutages(
        clients.map(({ queue }) => async () => {
          const job = next++;
          await queue.add("job", job, [{}, { delay: 50 }, { priority: 1 }, { attempts: 2 }][job % 4]);
          acknowledged.push(job);
          await wait(50, systemClock);
        }),
        store,
      );
      await assertAllDone(acknowledged, () => done);
    }),
);

/** Starts a producer and a worker. `add` enqueues one job. */
function pythonQueue(name: string, producerPort: number, workerPort: number, scope: AsyncDisposableStack) {
  const [program, file] = [fileURLToPath(new URL("queues.py", import.meta.url)), Deno.makeTempFileSync()];
  scope.defer(() => Deno.remove(file));
  const spawn = (role: string, port: number, io: "null" | "piped"): Deno.ChildProcess =>
    scope.use(
      spawnProcess("python3", ["-B", program, name, role, `${port}`, file], { stdin: io, stdout: io }),
    );
  spawn("work", workerPort, "null");
  const producer = spawn("add", producerPort, "piped");
  const [input, output] = [producer.stdin.getWriter(), producer.stdout.getReader()];
  scope.defer(() => input.close().then(() => output.cancel()));
  const acknowledged: number[] = [];
  let next = 0;
  return {
    async add(): Promise<void> {
      await input.write(new TextEncoder().encode(`${++next}\n`));
      assertEquals(new TextDecoder().decode((await output.read()).value).trim(), "ok");
      acknowledged.push(next);
    },
    assertDone: () => assertAllDone(acknowledged, () => Deno.readTextFileSync(file).split("\n").map(Number)),
  };
}

// Celery takes jobs with BRPOP, so a job is lost with any server that dies between the pop and its reply.
pythonTest("Celery loses no acknowledged job while its worker's node survives", () =>
  withRaftKv(async (store) => {
    await using scope = new AsyncDisposableStack();
    const { add, assertDone } = pythonQueue("celery", store.ports[0], store.ports[2], scope);
    await add().then(assertDone);
    await duringOutages([() => add().then(() => wait(30, systemClock))], store);
    await assertDone();
  }, { spared: 3 }));

pythonTest("RQ runs jobs", () =>
  withRaftKv(async ({ ports }) => {
    await using scope = new AsyncDisposableStack();
    const { add, assertDone } = pythonQueue("rq", ports[0], ports[1], scope);
    for (let i = 0; i < 5; i++) await add();
    await assertDone();
  }));
