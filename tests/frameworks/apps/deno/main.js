import { startJob } from "@raftfold/raftfold";
import { sendReports } from "./report.cjs";

const job = startJob({ local: "reports", closeOnSignal: true }, sendReports);
job.stopped.catch(() => process.exit(1));
export default { fetch: () => new Response("Hello") };

setTimeout(() => console.log("loaded"));
