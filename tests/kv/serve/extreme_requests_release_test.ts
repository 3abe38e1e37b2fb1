// Valid requests that would exhaust a node, against a process with the smallest memory budget.
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Redis } from "ioredis";
import { fileURLToPath } from "node:url";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { freeAddresses } from "../../support/ports.ts";
import { releaseTest } from "../../support/tiers.ts";
import { tempDirectory } from "../../support/directory.ts";
import { runProcess, spawnProcess } from "../../support/process.ts";
import { DENSE_SHAPES, type DenseShape, denseSource } from "../lua/dense_sources.ts";

const BUDGET_MIB = 256;
/** The container that docs/guides/memory.md recommends for this budget. Peaks vary with garbage collection, far below it. */
const CONTAINER_MIB = 384;
/** Nearly the longest source that a write may compile with this budget. */
const MAX_SOURCE_BYTES = 830_000;
const SEED = Number(Deno.env.get("RAFTFOLD_SEED") ?? 1);
const CLI = fileURLToPath(new URL("../../../effects/cli.ts", import.meta.url));

const LUA_VALUES = [
  ...["{}", "{ i + 0.5, next = t[i - 1] }", "i .. ''", "function() return i end", "coroutine.wrap(type)"],
  ...[
    "('x'):rep(SIZE):upper()",
    "cjson.decode('[' .. ('{\"a\":1},'):rep(SIZE) .. '1]')",
    "loadstring(('a=b '):rep(SIZE))",
  ],
  ...[
    "redis.call('lrange', 'list', 0, SIZE)",
    "redis.call('copy', 'wide', 'copy' .. i)",
    "redis.call('hset', i, i, i)",
  ],
  "redis.call('set', 'key' .. i, ('x'):rep(SIZE))",
];

/** Fills the rest of a script's memory with strings, which take as much as they are charged. */
const FILL = "local s, t = ('x'):rep(5e4), {} for i = 1, 1e9 do t[i] = s:upper() end";
const KEEP_COMPILING = "local t = {} for i = 1, 1e9 do t[i] = assert(loadstring(ARGV[1])) end";

type Request = readonly [string, ...(string | number)[]];

const random = seededRandom(SEED);

function pick<A>(choices: readonly A[]): A {
  return choices[Math.floor(random.next() * choices.length)];
}

function* extremeRequests(): Generator<Request> {
  for (;;) {
    const size = Math.floor(10 ** (2 + 4 * random.next()));
    const script = `local t = {} for i = 1, 1e9 do t[i] = ${pick(LUA_VALUES).replace("SIZE", `${size}`)} end`;
    yield ["eval", script, 0];
    yield pick<Request>([
      ["copy", pick(["list", "wide", "set"]), "copy", "replace"],
      ["sort", pick(["list", "wide"]), "alpha", "get", "#", "get", "#", "store", "sorted"],
      [pick(["sunionstore", "sinterstore"]), "combined", "set", "set"],
      ["zunionstore", "scored", 1, "set"],
      ["srandmember", "set", -size],
      ["lrange", pick(["list", "wide"]), 0, size],
      ["setrange", "string", 16 * size, "x"],
    ]);
  }
}

/** Nested functions take far longer to compile as the other shapes, so they get less source. */
function dense(shape: DenseShape, bytes: number): string {
  return denseSource(shape, shape === "nested functions" ? bytes / 16 : bytes);
}

/** The default is the heap of a container as small as the budget. */
function startNode(data: string, [peer, resp]: readonly string[], heapMib: number = BUDGET_MIB / 2) {
  const node = spawnProcess(
    Deno.execPath(),
    ["run", "-A", `--v8-flags=--max-heap-size=${heapMib}`, CLI, "serve", "--id", "1"]
      .concat(["--cluster", `1=${peer}`, "--resp", resp, "--data", data])
      .concat(["--memory-mib", `${BUDGET_MIB}`, "--timeout-ms", "600000"]),
    { stdout: "null", stderr: "null" },
  );
  const client = new Redis(`redis://${resp}`, { maxRetriesPerRequest: null }).on("error", () => {});
  void node.status.then(() => client.status === "end" || client.disconnect());
  return {
    client,
    async assertFitsContainer(): Promise<void> {
      if (Deno.build.os !== "linux") return;
      // The test command hides /proc from this process.
      const { stdout } = await runProcess("cat", [`/proc/${node.pid}/status`]);
      const peakMib = Math.ceil(Number(/VmHWM:\s*(\d+)/.exec(stdout)?.[1]) / 1024);
      console.log(`seed ${SEED}: the node peaked at ${peakMib} MiB`);
      assert(peakMib <= CONTAINER_MIB, `seed ${SEED}: the node took ${peakMib} MiB`);
    },
    /** Kills the node, so that the next one replays the log. */
    async [Symbol.asyncDispose](): Promise<void> {
      client.disconnect();
      try {
        node.kill("SIGKILL");
      } catch {
        // The node has crashed, which the test reports.
      }
      await node.status;
    },
  };
}

/** The request may exceed a limit, but the node must answer it. */
async function assertAnswered(client: Redis, request: Request, what: string = request.join(" ")): Promise<void> {
  const failure = await client.call(...request).then(() => "", ({ message }) => message);
  assertMatch(failure, /^$|nothing was changed$/, `seed ${SEED}: ${what}: ${failure}`);
}

async function fillStore(client: Redis): Promise<void> {
  for (let at = 0; at < 100_000; at += 5_000) {
    const numbers = Array.from({ length: 5_000 }, (_, i) => at + i);
    await client.rpush("list", ...numbers);
    await client.sadd("set", ...numbers);
    await client.rpush("wide", ...Array(100).fill("x".repeat(10_000)));
  }
}

releaseTest("extreme requests do not exhaust a node with a budget of 256 MiB, also when it restarts", async () => {
  const [data, addresses] = [tempDirectory(), freeAddresses(2)];
  const [loaded, evaluated, compiled] = [pick(DENSE_SHAPES), pick(DENSE_SHAPES), pick(DENSE_SHAPES)];
  let sha: string;
  {
    await using node = startNode(data, addresses);
    const { client } = node;
    // This heap lowers the default limit, but only strings need that.
    await client.config("SET", "request-max-memory", "64mb");
    await fillStore(client);
    for (const request of extremeRequests().take(Number(Deno.env.get("RAFTFOLD_RUNS") ?? 12))) {
      await assertAnswered(client, request);
    }
    const chunk = dense(compiled, pick([20_000, 200_000, 700_000]));
    await assertAnswered(client, ["eval", KEEP_COMPILING, 0, chunk], `loadstring of ${compiled}`);
    await assertAnswered(client, ["eval", dense(evaluated, MAX_SOURCE_BYTES), 0], `EVAL of ${evaluated}`);
    sha = `${await client.script("LOAD", `${dense(loaded, MAX_SOURCE_BYTES)} return redis.call('get', 'ran')`)}`;
    // The restarted node finds that script in its snapshot, and the following ones in its log.
    await client.call("raft", "snapshot");
    for (const batch of [client.multi(), client.pipeline()]) {
      for (let i = 0; i < 4; i++) batch.eval(`${dense(pick(DENSE_SHAPES), 40_000)} return ${i}`, 0);
      assertEquals(await batch.exec(), [0, 1, 2, 3].map((i) => [null, i]), `seed ${SEED}`);
    }
    const densest = `${dense("comparisons", MAX_SOURCE_BYTES)} return redis.call('incr', 'ran')`;
    assertEquals(await client.eval(densest, 0), 1);
    await node.assertFitsContainer();
  }
  await using node = startNode(data, addresses);
  assertEquals(await node.client.evalsha(sha, 0), "1");
  assertEquals(await node.client.llen("list"), 100_000);
  await node.assertFitsContainer();
});

releaseTest("scripts that fill their memory with strings fit the heap and the container of the manual", async () => {
  await using node = startNode(tempDirectory(), freeAddresses(2), BUDGET_MIB);
  const { client } = node;
  await fillStore(client);
  await assertAnswered(client, ["sort", "list", "alpha", "store", "sorted"]); // fills the caches
  const script = dense(pick(DENSE_SHAPES), 400_000) + FILL;
  await assertRejects(() => client.eval(script, 0), Error, "more than 64 MiB of memory");
  await assertRejects(() => client.eval_ro(script, 0), Error, "more than 96 MiB of memory");
  await node.assertFitsContainer();
});

releaseTest("scripts that fill their memory with strings fit the default heap of a container", async () => {
  await using node = startNode(tempDirectory(), freeAddresses(2));
  const { client } = node;
  await fillStore(client);
  await assertAnswered(client, ["sort", "list", "alpha", "store", "sorted"]); // fills the caches
  const script = dense(pick(DENSE_SHAPES), 400_000) + FILL;
  await assertRejects(() => client.eval(script, 0), Error, "more than 32 MiB of memory");
  await assertRejects(() => client.eval_ro(script, 0), Error, "more than 32 MiB of memory");
});
