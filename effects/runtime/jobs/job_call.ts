// Distinguishes a hot reload of `startJob` from a second job that displaces the first by mistake. No runtime says which it
// is, so the result only decides whether an error is logged.
//
// The second call looks like a different job if it has another address or function name, if it follows the first call
// synchronously, or if it comes from another place in a file that has not changed.
import * as O from "fp-ts/lib/Option.js";
import fs from "node:fs";
import { fileURLToPath } from "node:url";
import { mayRead } from "../../base/platform/permissions.ts";
import type { LeaderJob } from "../replicate/run_on_leader.ts";
import type { JobSettings } from "./start_job_options.ts";

/** A call of `startJob`. Copies of the package share these, so a new form needs a new name in `threadState`. */
export interface JobCall {
  readonly job: LeaderJob;
  /** The member's id and addresses. */
  readonly placement: string;
  /** The caller's `file:line:column`, if the stack shows it. */
  readonly site: string | undefined;
  /** Unix milliseconds. */
  readonly at: number;
  /** Whether the synchronous code that made the call is still running. */
  isInTurn: boolean;
}

/** `entry` is the function whose caller is recorded. */
export function recordCall(
  entry: (...args: never[]) => unknown,
  { address, id, listen }: JobSettings,
  job: LeaderJob,
): JobCall {
  const site = O.toUndefined(O.tryCatch(() => callerOf(entry)));
  const call = { job, placement: JSON.stringify([id, address, listen]), site, at: Date.now(), isInTurn: true };
  void Promise.resolve().then(() => call.isInTurn = false);
  return call;
}

/** This runs the program's hook for stack traces, if it has one. The hook expects an `Error`, and may throw. */
function callerOf(entry: (...args: never[]) => unknown): string | undefined {
  const trace = new Error();
  Error.captureStackTrace(trace, entry);
  return /^\s+at (?:.*? \()?(.+:\d+:\d+)\)?$/m.exec(`${trace.stack}`)?.[1];
}

/** Whether `next` is known to be a different job from `previous`, which has the same directory and is still open. */
export function isSecondJob(previous: JobCall, next: JobCall, isLocal: boolean): boolean {
  // A job may be a proxy or a mock, whose name or source text cannot be read.
  return O.exists(Boolean)(O.tryCatch(() => differs(previous, next, isLocal)));
}

function differs(previous: JobCall, next: JobCall, isLocal: boolean): boolean {
  if (previous.placement !== next.placement) return true;
  if (previous.job === next.job) return false;
  if (previous.job.name && next.job.name && previous.job.name !== next.job.name) return true;
  // A local job has a name, so equal code means the same job.
  if (isLocal && `${previous.job}` === `${next.job}`) return false;
  if (previous.isInTurn) return true; // no reload is that quick
  if (previous.site === undefined || next.site === undefined) return false;
  // A reload repeats the call at the same place, unless the calling file was edited.
  return withoutQuery(previous.site) !== withoutQuery(next.site) && isUnchangedSince(next.site, previous.at);
}

/** Development servers append a query or a fragment, so that the runtime loads a module again. */
function withoutQuery(site: string): string {
  return site.replace(/[?#].*(?=:\d+:\d+$)/, "");
}

/** False if it is unknown, as for a bundler's virtual file. */
function isUnchangedSince(site: string, at: number): boolean {
  return O.exists((modifiedAt: number) => modifiedAt < at)(O.tryCatch(() => {
    const file = withoutQuery(site).replace(/:\d+:\d+$/, "");
    const path = file.startsWith("file:") ? fileURLToPath(file) : file;
    return mayRead(path) ? fs.statSync(path).mtimeMs : Infinity;
  }));
}
