// Shutdown requests: Ctrl-C, SIGTERM, or the exit of the supervising process.
import { DUPLICATE_SIGNAL_MS } from "../../base/platform/duplicate_signal.ts";
import { watchSupervisor } from "./watch_supervisor.ts";

export interface Signals {
  /** Resolves with the first signal. */
  readonly first: Promise<Deno.Signal>;
  /** Restores the default signal handling. */
  readonly close: () => void;
}

const SIGNALS: readonly Deno.Signal[] = ["SIGINT", "SIGTERM"];

/**
 * Listens for Ctrl-C and SIGTERM, and calls `onRepeat` when the same signal is repeated. Neither another signal nor an
 * immediate duplicate counts, because a parent process may forward a signal that this process has also received.
 */
export function listenForSignals(onRepeat: () => void = () => {}): Signals {
  const first = Promise.withResolvers<Deno.Signal>();
  const removers = SIGNALS.map((signal) => {
    let firstAt: number | undefined;
    const listener = (): void => {
      firstAt ??= performance.now();
      if (performance.now() - firstAt >= DUPLICATE_SIGNAL_MS) return onRepeat();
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
      removers.forEach((remove) => remove());
    },
  };
}
