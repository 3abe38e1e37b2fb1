// Preloaded into an unmodified node to inject a slow disk, a wrong clock or invalid heartbeats. A file beside the
// node's data directory controls the faults.
import fs from "node:fs";
import { parseArgs } from "node:util";
import { OpenTcpTransport } from "../../../effects/runtime/transport/tcp/open_tcp_transport.ts";
import { faultsFilePath, type MachineFaults, NO_FAULTS } from "./machine_faults.ts";

const POLL_INTERVAL_MS = 20;

// The other options belong to `serve`.
const { values } = parseArgs({ args: Deno.args, options: { data: { type: "string" } }, strict: false });
const path = faultsFilePath(String(values.data));

function readFaults(): MachineFaults {
  return fs.existsSync(path) ? JSON.parse(fs.readFileSync(path, "utf8")) : NO_FAULTS;
}

/** Waits until the injected delay has passed or the fault is cleared. */
async function waitForDiskDelay(began: number): Promise<void> {
  while (performance.now() < began + readFaults().syncMs) {
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
}

// A sync takes only the injected time. The real disk is shared with other programs, so its delays would be incidents that
// nobody injected. No incident cuts the power, so no data is lost.
fs.fdatasync = Object.assign((_file: number, done: fs.NoParamCallback): void => {
  const began = performance.now();
  setTimeout(() => void waitForDiskDelay(began).then(() => done(null)));
}, { __promisify__: fs.fdatasync.__promisify__ });

const { clockMs } = readFaults();
const RealDate = Date;
globalThis.Date = class extends RealDate {
  // deno-lint-ignore no-explicit-any -- whatever a date can be made of
  constructor(...given: any[]) {
    super(...(given.length === 0 ? [RealDate.now() + clockMs] : given) as [number]);
  }

  static override now(): number {
    return RealDate.now() + clockMs;
  }
} as DateConstructor;

const { send } = OpenTcpTransport.prototype;
OpenTcpTransport.prototype.send = function (message): void {
  const isWrong = message.type === "Heartbeat" && message.to === readFaults().misleads;
  send.call(this, isWrong ? { ...message, commit: message.commit + 1_000_000 } : message);
};
