import { startJob } from "@raftfold/raftfold";
import { sendReports } from "./report.cjs";

const job = startJob({ local: "reports", dataDir: process.env.DATA_DIR }, sendReports);
job.stopped.catch(() => process.exit(1));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => job.close().then(() => process.exit()));
