import cluster from "node:cluster";
import { startJob } from "@raftfold/raftfold";
import fastify from "fastify";
import { sendReports } from "./report.cjs";

const app = fastify().get("/", () => "Hello");

const job = startJob({ local: "reports" }, sendReports);
job.stopped.catch(() => process.exit(1));
app.addHook("onClose", () => job.close());
cluster.worker?.on("disconnect", () => job.close());

await app.listen({ host: "127.0.0.1", port: Number(process.env.PORT) });
console.log("loaded");
