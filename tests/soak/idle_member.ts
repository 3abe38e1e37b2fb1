// An idle member with default timers, for `dead_peer.ts`. It answers each line of input with its resource use.
import process from "node:process";
import { replicate, silentLogger } from "../../mod.ts";

const store = await replicate({ ...JSON.parse(process.argv[2]), logger: silentLogger }, (sum: number) => sum, 0);
await store.read({ timeoutMs: 300_000 });
process.stdin.on("end", () => process.exit()).on("data", () => {
  const { system, user } = process.cpuUsage();
  const residentMib = process.memoryUsage().rss / 2 ** 20;
  console.log(JSON.stringify({ isLeader: store.isLeader, cpuMs: (system + user) / 1_000, residentMib }));
});
