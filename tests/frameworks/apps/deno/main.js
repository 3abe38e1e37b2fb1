import { startJob } from "@raftfold/raftfold";
import { sendReports } from "./report.cjs";

startJob({ local: "reports", closeOnSignal: true }, sendReports);
export default { fetch: () => new Response("Hello") };

setTimeout(() => console.log("loaded"));
