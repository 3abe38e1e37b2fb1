// The work of every application. All workers append to one file, whose order shows whether two runs overlapped.
const { appendFileSync } = require("node:fs");
const { setTimeout: delay } = require("node:timers/promises");

// Threads share a process id.
const worker = crypto.randomUUID();

exports.sendReport = (fence) => {
  const report = { instance: Number(process.env.INSTANCE), pid: process.pid, worker, fence };
  appendFileSync(process.env.REPORTS, `${JSON.stringify(report)}\n`);
};

exports.sendReports = async (signal, fence) => {
  for (; !signal.aborted; await delay(50)) exports.sendReport(fence);
};
