// Reports a process that exits before its members have closed, as frameworks do on SIGTERM.
import type { Logger } from "../../base/logging/logger.ts";
import { atExit } from "../../base/platform/at_exit.ts";
import { threadState } from "../../base/platform/thread_state.ts";

const EARLY_EXIT = "The process is exiting before `close` has finished. Its job is cut short, and an ephemeral " +
  "member remains as a dead voter, which can cost the cluster its majority.";

const REMEDY = "Await `close` before the process exits: in NestJS in `onModuleDestroy`, in Next.js in your own " +
  "signal listener with NEXT_MANUAL_SIG_HANDLE=true, and elsewhere in the framework's shutdown hook.";

/** The members that have yet to close. */
const PENDING = threadState("closingMembers", { members: new Set<{ logger: Logger }>() });

/** Logs an error if the process exits before `stopped` settles. */
export function expectClose(stopped: Promise<unknown>, logger: Logger): void {
  const { members } = PENDING;
  const member = { logger };
  const cancel = atExit(() => reportEarlyExit());
  members.add(member);
  const forget = (): void => {
    members.delete(member);
    cancel();
  };
  stopped.then(forget, forget);
}

/** Call when the process is about to end. It logs at most one error, however many members are closing. */
export function reportEarlyExit(): void {
  const [first] = PENDING.members;
  PENDING.members.clear();
  first?.logger.log("error", EARLY_EXIT, { remedy: REMEDY });
}
