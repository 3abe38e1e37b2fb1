// Keeps a second SIGINT or SIGTERM from ending the process while its members close gracefully. There are two kinds:
// - A *duplicate* is the same signal again within moments, as when a terminal and a wrapper process both send it.
// - A *repeat* is sent by the program to itself, after it has removed its listener, in order to end. It is postponed
//   until the members have closed.
//
// The state is shared by all members of a thread, even if this module is loaded twice.
import process from "node:process";
import { clearTimeout, setTimeout } from "node:timers";
import { threadState } from "../../base/platform/thread_state.ts";
import { reportEarlyExit } from "./early_exit.ts";
import { DUPLICATE_SIGNAL_MS } from "../../base/platform/duplicate_signal.ts";
import { EXIT_CODES, hasProgramListener, OWN_LISTENERS, type Signal, SIGNALS } from "./signal_listeners.ts";

/** How long the program's own cleanup may run after a signal, before this module does anything that could end it. */
export const CLEANUP_MS = 2_000;

/** One promise for each running member of this process that a signal is closing. */
export const CLOSING = threadState("closingOnSignal", new Set<Promise<void>>());

/** For each recent signal, the function that stops catching its duplicates. */
const CATCHING = threadState("caughtSignals", new Map<Signal, () => void>());

/** Has `unwatch` while `watchRepeats` is in effect. */
const REPEATS = threadState<{ unwatch?: () => void }>("repeatedSignals", {});

/**
 * Keeps an immediate duplicate from ending the process while it closes. But a program's own listener may repeat the signal
 * in order to end. A duplicate that may be of that kind is only postponed.
 */
export function catchDuplicates(
  signal: Signal,
  { isHandledByProgram }: { readonly isHandledByProgram: boolean },
): void {
  if (CATCHING.has(signal)) return;
  // Deno passes the current signal even to a listener that is added meanwhile.
  let isFirstDelivered = false;
  queueMicrotask(() => isFirstDelivered = true);
  const listener = (): void => {
    if (!isFirstDelivered || !isHandledByProgram || hasProgramListener(signal)) return;
    afterCleanup(() => {
      if (!hasProgramListener(signal)) raise(signal);
    });
  };
  OWN_LISTENERS.add(listener);
  process.on(signal, listener);
  const timer = setTimeout(() => stopCatching(signal), DUPLICATE_SIGNAL_MS).unref();
  CATCHING.set(signal, () => {
    clearTimeout(timer);
    process.off(signal, listener);
  });
}

/**
 * An exit hook or a framework ends the process by removing its listener and repeating the signal. No listener can catch
 * that in time, and no exit event follows, so `process.kill` is wrapped until the members have closed. A prompt repeat is
 * postponed like any duplicate. A later one may be the program's deadline, and is only reported.
 */
export function watchRepeats(signal: Signal): void {
  if (REPEATS.unwatch !== undefined) return;
  const { kill } = process;
  let isFirstDelivered = false;
  queueMicrotask(() => isFirstDelivered = true);
  const wrapper: typeof kill = (pid, sent = "SIGTERM") => {
    const isEnding = pid === process.pid && sent === signal && !hasProgramListener(signal);
    if (isEnding && (!isFirstDelivered || CATCHING.has(signal))) {
      afterCleanup(() => raise(signal));
      return true;
    }
    if (isEnding) reportEarlyExit();
    return kill.call(process, pid, sent);
  };
  Reflect.set(process, "kill", wrapper);
  REPEATS.unwatch = () => {
    delete REPEATS.unwatch;
    if (process.kill === wrapper) process.kill = kill;
  };
}

export function isCatching(signal: Signal): boolean {
  return CATCHING.has(signal);
}

/** Undoes `catchDuplicates` and `watchRepeats`. */
export function stopPostponing(): void {
  SIGNALS.forEach(stopCatching);
  REPEATS.unwatch?.();
}

/** Calls `end` once the members have closed, and the program has had time for its own cleanup. */
function afterCleanup(end: () => void): void {
  void Promise.all(CLOSING).then(() => setTimeout(end, CLEANUP_MS).unref());
}

function stopCatching(signal: Signal): void {
  CATCHING.get(signal)?.();
  CATCHING.delete(signal);
}

/** Ends the process by the signal, or passes it to a listener that the program has added meanwhile. */
export function raise(signal: Signal): void {
  stopCatching(signal);
  // The kernel gives no signal a default effect in PID 1.
  if (process.pid === 1 && !hasProgramListener(signal)) process.exit(EXIT_CODES[signal]);
  try {
    process.kill(process.pid, signal);
  } catch {
    process.exit(EXIT_CODES[signal]); // the runtime demands a permission for it
  }
}
