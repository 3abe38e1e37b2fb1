// Orders a process's listeners of SIGINT and SIGTERM, and finds out whether the program has any of its own. Deno
// differs from Node and Bun in both.
import process from "node:process";
import { threadState } from "../../base/platform/thread_state.ts";

/** The signals, and the exit code that a shell reports for each. */
export const EXIT_CODES = { SIGINT: 130, SIGTERM: 143 } as const;

export type Signal = keyof typeof EXIT_CODES;

export const SIGNALS: readonly Signal[] = ["SIGINT", "SIGTERM"];

/** The listeners that are not the program's own. */
export const OWN_LISTENERS = threadState("signalListeners", new WeakSet<object>());

/** Adds `listener` before all others. It can then remove itself before an exit hook checks whether it is alone. */
export function listenFirst(signal: Signal, listener: () => void): void {
  if (!("Deno" in globalThis)) {
    process.prependListener(signal, listener);
    return;
  }
  // Deno always calls listeners in the order of their registration.
  const others = process.rawListeners(signal) as (() => void)[];
  process.on(signal, listener);
  for (const other of others) moveToEnd(signal, other);
}

export function moveToEnd(signal: Signal, listener: () => void): void {
  // Removing a sole listener would drop a signal that is pending.
  if (process.listenerCount(signal) > 1) process.off(signal, listener).on(signal, listener);
}

export function hasProgramListener(signal: Signal): boolean {
  const listeners = process.listeners(signal);
  return listeners.length === 0 ? hasDenoListener(signal) : listeners.some((listener) => !OWN_LISTENERS.has(listener));
}

/**
 * Nothing lists the listeners of `Deno.addSignalListener`, but only the first one opens a resource. Without Deno's
 * undocumented list of resources, such a listener goes unnoticed, and `raise` calls it a second time.
 */
function hasDenoListener(signal: Signal): boolean {
  const deno = Object(Reflect.get(globalThis, "Deno"));
  const countBound = (): number =>
    Object.values(deno[deno.internal]?.core?.resources?.() ?? {}).filter((name) => name === "signal").length;
  const before = countBound();
  if (before === 0) return false;
  const probe = (): void => {};
  process.on(signal, probe);
  const wasBound = countBound() === before;
  process.off(signal, probe);
  return wasBound;
}
