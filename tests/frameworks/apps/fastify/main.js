import cluster from "node:cluster";

cluster.setupPrimary({ exec: "worker.js" });
let workers = [];

function replaceWorkers(count) {
  for (const worker of workers) worker.disconnect();
  workers = Array.from({ length: count }, () => cluster.fork());
}

process.on("SIGHUP", () => replaceWorkers(2));
process.on("SIGTERM", () => replaceWorkers(0));
replaceWorkers(2);
