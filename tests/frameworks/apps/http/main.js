import { once } from "node:events";
import { createServer } from "node:http";
import { startJob } from "@raftfold/raftfold";
import { sendReports } from "./report.cjs";

const server = createServer((_, response) => response.end("Hello")).listen(process.env.PORT, process.env.HOST);
const job = startJob({ local: "reports" }, sendReports);
try {
  await Promise.race([once(process, "SIGINT"), once(process, "SIGTERM"), job.stopped]);
} finally {
  server.close();
  await job.close();
}
