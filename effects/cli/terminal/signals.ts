// Shutdown requests: Ctrl-C, SIGTERM, or the exit of the supervising process.
import { watchSupervisor } from "./watch_supervisor.ts";

export interface Signals {
  /** Resolves with the first signal. */
  readonly first: Promise<Deno.Signal>;
  /** Restores the default signal handling. */
  readonly close: () => void;
}

const SIGNALS: readonly Deno.Signal[] = ["SIGINT", "SIGTERM"];

/**
 * Listens for Ctrl-C and SIGTERM, and calls `again` when the same signal arrives twice. Two different signals do not
 * count as a repeat, because a parent process may forward a Ctrl-C that this process has also received.
 */
export function listenForSignals(again: () => void = () => {}): Signals {
  const first = Promise.withResolvers<Deno.Signal>();
  const listeners = SIGNALS.map((signal) => {
    let isRepeated = false;
    const listener = (): void => {
      if (isRepeated) return again();
      isRepeated = true;
      first.resolve(signal);
    };
    Deno.addSignalListener(signal, listener);
    return () => Deno.removeSignalListener(signal, listener);
  });
  const unwatch = watchSupervisor(() => first.resolve("SIGTERM"));
  return {
    first: first.promise,
    close() {
      unwatch();
      listeners.forEach((remove) => remove());
    },
  };
}
