// A local job that reports its first run.
import { startJob } from "../../mod.ts";

await startJob({ local: "reports", closeOnSignal: true }, () => console.log("working")).stopped;
