// Runs callbacks when the process exits. They share one listener, because Node warns about more than ten.
import process from "node:process";
import { threadState } from "./thread_state.ts";

const { callbacks, runAll } = threadState("exitCallbacks", { callbacks: new Set<() => void>(), runAll: runCallbacks });

function runCallbacks(): void {
  for (const callback of callbacks) callback();
}

/** Returns a function that cancels the call. */
export function atExit(callback: () => void): () => void {
  if (callbacks.size === 0) process.on("exit", runAll);
  callbacks.add(callback);
  return () => {
    callbacks.delete(callback);
    if (callbacks.size === 0) process.off("exit", runAll);
  };
}
