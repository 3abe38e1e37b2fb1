// Implements `closeOnSignal`: SIGINT and SIGTERM close a member, or cancel its start.
//
// The hard part is to coexist with the program's own listeners, and with exit hooks such as `signal-exit`. An exit hook
// ends the process if it is the only listener, by removing itself and sending the signal again. That must happen during
// a start, but must not interrupt a graceful close. `signal_listeners.ts` orders and detects the listeners, and
// `repeated_signals.ts` postpones a second signal.
import process from "node:process";
import { type Clock, systemClock, wait } from "../../base/clock/clock.ts";
import { hasProgramListener, listenFirst, moveToEnd, OWN_LISTENERS, type Signal, SIGNALS } from "./signal_listeners.ts";
import {
  catchDuplicates,
  CLEANUP_MS,
  CLOSING,
  isCatching,
  raise,
  stopPostponing,
  watchRepeats,
} from "./repeated_signals.ts";

/** How long the program may clean up after one member has stopped, if the signal has cancelled the start of another. */
const CLEANUP_BESIDE_START_MS = 5_000;

/** `deno run --watch` calls the listeners of SIGTERM without a signal, and restarts the program after this time. */
const WATCH_RESTART_MS = 500;

/** How long a signal may take from the runtime's handler to a listener. */
const DELIVERY_MS = 100;

/** Listens for the first signal on behalf of one member. A later one has its default effect. */
export class SignalWatch {
  readonly #close: () => void;
  /** The signals that the program handled at the start. A `once` listener is gone before a signal reaches this one. */
  readonly #handledAtStart = SIGNALS.filter(hasProgramListener);
  /** Those of them that have only a `Deno.addSignalListener`. It runs before this one, and may remove itself. */
  readonly #handledByDeno = this.#handledAtStart.filter((signal) => process.listenerCount(signal) === 0);
  #isStarting = true;
  /** Resolves if the process outlives a signal that has cancelled the start. */
  #exiting: Promise<void> | undefined;
  /** The received signal, if the program's own listener has got it too and may repeat it. */
  #repeatable: Signal | undefined;
  #resolveEnded: () => void = () => {};
  readonly #ended = new Promise<void>((resolve) => this.#resolveEnded = resolve);
  // Not every runtime passes the signal's name to a listener.
  readonly #listeners = new Map(SIGNALS.map((signal) => [signal, (): void => this.#receive(signal)]));

  constructor(close: () => void) {
    this.#close = close;
    for (const [signal, listener] of this.#listeners) {
      OWN_LISTENERS.add(listener);
      listenFirst(signal, listener);
    }
  }

  /** Call when the member runs. It then listens last, so that the program's exit hooks leave the signal to it. */
  started(): void {
    this.#isStarting = false;
    for (const [signal, listener] of this.#listeners) moveToEnd(signal, listener);
  }

  /** Call when the member has stopped, or its start has failed. */
  async end(clock: Clock = systemClock): Promise<void> {
    this.#unlisten();
    const signal = this.#repeatable;
    if (signal !== undefined && isCatching(signal) && !hasProgramListener(signal)) {
      // Removing the last listener would drop a repeat that is still in flight, and the program would never end.
      await wait(DELIVERY_MS, clock);
    }
    CLOSING.delete(this.#ended);
    // Programs rely on having their signals back once `stopped` settles.
    if (CLOSING.size === 0) stopPostponing();
    this.#resolveEnded();
  }

  /** Call before a cancelled start settles. A rejection that the program does not catch would end its cleanup. */
  async waitForCleanup(): Promise<void> {
    await Promise.all([...CLOSING, this.#exiting]);
    await wait(CLEANUP_MS, systemClock);
  }

  #receive(signal: Signal): void {
    if (this.#isStarting) this.#receiveWhileStarting(signal);
    else this.#receiveWhileRunning(signal);
    this.#unlisten();
    this.#close();
  }

  #receiveWhileStarting(signal: Signal): void {
    if (hasProgramListener(signal) || this.#handledByDeno.includes(signal)) return;
    this.#exiting = Promise.resolve(signal).then(exitAfterClosing); // the other members get the signal first
  }

  /** Protects the close that follows from a second delivery of the signal. */
  #receiveWhileRunning(signal: Signal): void {
    const hasListener = hasProgramListener(signal);
    CLOSING.add(this.#ended);
    const isHandledByProgram = hasListener || this.#handledAtStart.includes(signal);
    if (isHandledByProgram) {
      this.#repeatable = signal;
      watchRepeats(signal);
    }
    // An exit hook that has yet to run acts only if it is the sole listener, so the new listener is added after it.
    if (hasListener) queueMicrotask(() => catchDuplicates(signal, { isHandledByProgram }));
    else catchDuplicates(signal, { isHandledByProgram });
  }

  #unlisten(): void {
    for (const [signal, listener] of this.#listeners) process.off(signal, listener);
  }
}

/** A program that is still starting cannot await `stopped`, so a signal that it does not handle ends the process. */
async function exitAfterClosing(signal: Signal): Promise<void> {
  const hasRunningMembers = CLOSING.size > 0;
  await Promise.all(CLOSING);
  if (hasProgramListener(signal)) return;
  if (hasRunningMembers) {
    await wait(CLEANUP_BESIDE_START_MS, systemClock);
  } else if ("Deno" in globalThis && signal === "SIGTERM") {
    // A real signal would end the watcher too. With two timers, the restart comes first even if the thread was blocked.
    await wait(WATCH_RESTART_MS, systemClock);
    await wait(DELIVERY_MS, systemClock);
  }
  raise(signal);
}
