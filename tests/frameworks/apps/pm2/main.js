const { createServer } = require("node:http");
const { startJob } = require("@raftfold/raftfold");
const { sendReports } = require("./report.cjs");

const server = createServer((_, response) => response.end("Hello")).listen(process.env.PORT, "127.0.0.1");

const job = startJob({ local: "reports" }, sendReports);
job.stopped.catch(() => process.exit(1));
process.on("SIGINT", async () => {
  await job.close();
  server.close(() => process.exit());
});
