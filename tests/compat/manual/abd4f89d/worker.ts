// Calls `startJob` with the options in its argument. Prints "called", then each run. Closes when its input ends.
import { startJob } from "../../../../mod.ts";

const job = startJob(JSON.parse(Deno.args[0]), (signal, fence) => {
  console.log(JSON.stringify({ fence }));
  return new Promise((resolve) => signal.addEventListener("abort", resolve));
});
console.log(JSON.stringify({ isCalled: true }));
await new Response(Deno.stdin.readable).text();
await job.close();
