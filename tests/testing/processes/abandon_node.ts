// Starts a fake node, prints its address and waits to be killed.
import { ProcessCluster } from "../../tools/processes/cluster.ts";
import { fakeCluster } from "./fake.ts";

const folder = await Deno.makeTempDir({ prefix: "raftfold-test-" });
const cluster = new ProcessCluster(fakeCluster(folder, 1));
await cluster.startAll();
await Deno.remove(folder, { recursive: true });
console.log(cluster.locationOf(1).resp);
setInterval(() => {}, 60_000);
