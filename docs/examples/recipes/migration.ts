// A database migration that runs once. The job runs the steps, and stores how many of them are complete. Every process
// waits for all of its steps before it serves requests. Run it three times, with the arguments 1, 2 and 3.
//
// - If the process crashes after a step but before the `dispatch` that records it, the step runs again. Make each step
//   idempotent, or record it in the same database transaction.
// - `execSync` and synchronous database drivers need a long timeout, or another process starts the same step after about
//   a second: docs/reference/leadership.md#blocking-work
// - Keep the processes running after the migration. Each one is a voter, and the cluster needs a majority of its voters.
import { setTimeout as delay } from "node:timers/promises";
import { replicate } from "@raftfold/raftfold";

const steps = ["CREATE TABLE IF NOT EXISTS users (id int)", "CREATE INDEX IF NOT EXISTS by_id ON users (id)"];
const execute = (sql: string, signal: AbortSignal) => delay(100, sql, { signal }).then(console.log); // your database

const cluster = ["127.0.0.1:7091", "127.0.0.1:7092", "127.0.0.1:7093"];
const address = cluster[Number(process.argv[2]) - 1];
// The priority moves the job to the release with the most steps.
const options = { address, cluster, closeOnSignal: true, leaderPriority: steps.length };
const schema = await replicate(options, (_, count: number) => count, 0, async (signal, _fence, done) => {
  for (let step = done.state; step < steps.length && !signal.aborted; step++) {
    await execute(steps[step], signal);
    await done.dispatch(step + 1);
  }
});
while (await schema.read() < steps.length) await delay(200);
console.log("serving");
await schema.stopped;
