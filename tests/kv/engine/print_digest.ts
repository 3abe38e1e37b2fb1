// Prints the digest after the seeded workload. It runs in Deno, Node and Bun.
import { Replica } from "./replica.ts";
import { workload } from "./workload.ts";

const replica = new Replica();
for (const commands of workload(1, 600)) {
  replica.time += 10;
  await replica.apply(...commands);
}
console.log(await replica.ask("llen", "results"), await replica.machine.digest?.());
