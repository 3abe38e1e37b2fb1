// Measures scripts, BullMQ and large collections on an empty RaftKV or Redis server at a loopback port.
//
// ```sh
// deno run -A tests/kv/apps/throughput.ts PORT [scripts] [bullmq] [collections]
// ```
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";

const [port, ...parts] = Deno.args;
if (parts.length === 0) {
  console.error("Usage: throughput.ts PORT [scripts] [bullmq] [collections]");
  Deno.exit(2);
}
const clients = Array.from({ length: 48 }, () => new Redis(Number(port), "127.0.0.1", { maxRetriesPerRequest: null }));
const [connection] = clients;

/** V8 needs several seconds to optimize the interpreter and the commands. */
const [WARM_UP_MS, MEASURED_MS] = [10_000, 10_000];

/** Runs 48 closed loops, and reports their rate after the warm-up. */
async function measure(name: string, request: (client: Redis, loop: number) => Promise<unknown>): Promise<void> {
  const start = performance.now() + WARM_UP_MS;
  let [done, failed] = [0, 0];
  await Promise.all(clients.map(async (client, loop) => {
    while (performance.now() < start + MEASURED_MS) {
      await request(client, loop).then(() => performance.now() > start && done++, () => failed++);
    }
  }));
  console.log(`${name}: ${Math.round(1_000 * done / (performance.now() - start))}/s, ${failed} errors`);
}

if (parts.includes("scripts")) {
  await measure("undeclared hot key", (client) => client.eval("return redis.call('incr', 'hot')", 0));
  await measure("one connection", (_, loop) => connection.eval("return redis.call('incr', KEYS[1])", 1, `key${loop}`));
}

if (parts.includes("bullmq")) {
  const queue = new Queue("throughput", { connection });
  const started: (() => void)[] = [];
  const worker = new Worker("throughput", ({ data }) => Promise.resolve(started[data]()), {
    connection: clients[1],
    concurrency: 48,
  });
  await measure("BullMQ jobs", (_, loop) =>
    new Promise<void>((resolve, reject) => {
      started[loop] = resolve;
      queue.add("job", loop).catch(reject);
    }));
  await Promise.all([worker.close(), queue.close()]);
}

for (const size of parts.includes("collections") ? [1_000, 1_000_000] : []) {
  const any = (): number => Math.floor(Math.random() * size);
  for (let at = 0; at < size; at += 1_000) {
    await connection.zadd(
      "large",
      ...Array.from({ length: 2_000 }, (_, i) => at + (i >> 1)),
    );
  }
  await measure(`ZRANK in ${size}`, (client) => client.zrank("large", any()));
  await measure(`ZADD in ${size}`, (client) => client.zadd("large", any(), any()));
  const start = performance.now();
  await connection.del("large");
  console.log(`DEL of ${size}: ${Math.round(performance.now() - start)} ms`);
}

for (const client of clients) client.disconnect();
