// Reports a process that exits before its members have closed, as frameworks do on SIGTERM.
import process from "node:process";
import type { Logger } from "../../base/logging/logger.ts";
import { threadState } from "../../base/platform/thread_state.ts";

const EARLY_EXIT = "The process is exiting before `close` has finished. Its job is cut short, and an ephemeral " +
  "member remains as a dead voter, which can cost the cluster its majority.";

const REMEDY = "Await `close` before the process exits: in NestJS in `onModuleDestroy`, in Next.js in your own " +
  "signal listener with NEXT_MANUAL_SIG_HANDLE=true, and elsewhere in the framework's shutdown hook.";

/** The members that have yet to close, and the one exit listener for all of them. */
const PENDING = threadState("pendingCloses", { members: new Set<{ logger: Logger }>(), onExit: reportEarlyExit });

/** Logs an error if the process exits before `stopped` settles. */
export function expectClose(stopped: Promise<unknown>, logger: Logger): void {
  const { members, onExit } = PENDING;
  const member = { logger };
  if (members.size === 0) process.on("exit", onExit);
  members.add(member);
  const forget = (): void => {
    members.delete(member);
    if (members.size === 0) process.off("exit", onExit);
  };
  stopped.then(forget, forget);
}

/** Call when the process is about to end. It logs at most one error, however many members are closing. */
export function reportEarlyExit(): void {
  const [first] = PENDING.members;
  PENDING.members.clear();
  first?.logger.log("error", EARLY_EXIT, { remedy: REMEDY });
}
