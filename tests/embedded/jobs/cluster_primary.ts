// A primary of `node:cluster` with a worker for each address. It disconnects them once the job runs, and ends with them.
import cluster from "node:cluster";
import process from "node:process";
import { startJob } from "../../../mod.ts";

const addresses = process.argv.slice(2);
if (cluster.isPrimary) {
  for (const ADDRESS of addresses) cluster.fork({ ADDRESS });
  cluster.once("message", () => cluster.disconnect());
} else {
  const options = { address: process.env.ADDRESS ?? "", cluster: addresses };
  const job = startJob(options, () => process.connected && process.send?.("running"));
  cluster.worker?.on("disconnect", () => job.close().then(() => console.log("closed")));
}
