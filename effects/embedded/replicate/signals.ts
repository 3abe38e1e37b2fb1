// Implements `closeOnSignal`: SIGINT and SIGTERM close a member, or cancel its start.
//
// The hard part is to coexist with the program's own listeners, and with frameworks and exit hooks. These often end the
// process by removing their listener and sending the signal again, which would cut a member's graceful close short. So
// while members are closing, such a repeated signal is postponed, and delivered once they have closed.
import process from "node:process";
import { clearTimeout, setTimeout } from "node:timers";
import { type Clock, systemClock, wait } from "../../base/clock/clock.ts";
import { threadState } from "../../base/platform/thread_state.ts";
import { reportEarlyExit } from "./early_exit.ts";
import { DUPLICATE_SIGNAL_MS } from "../../base/platform/duplicate_signal.ts";

/** The signals, and the exit code that a shell reports for each. */
const EXIT_CODES = { SIGINT: 130, SIGTERM: 143 } as const;

type Signal = keyof typeof EXIT_CODES;

const SIGNALS: readonly Signal[] = ["SIGINT", "SIGTERM"];

/** How long the program's own cleanup may run after a signal, before this module does anything that could end it. */
const CLEANUP_MS = 2_000;

/** The same for the cleanup after one member's `stopped`, if the signal has also cancelled the start of another. */
const CLEANUP_BESIDE_START_MS = 5_000;

/** `deno run --watch` calls the listeners of SIGTERM without a signal, and restarts the program after this time. */
const WATCH_RESTART_MS = 500;

/** How long a signal may take from the runtime's handler to a listener. */
const DELIVERY_MS = 100;

/** The listeners that are not the program's own. */
const OWN_LISTENERS = threadState("signalListeners", new WeakSet<object>());

/** One promise for each running member of this process that a signal is closing. */
const CLOSING = threadState("closingOnSignal", new Set<Promise<void>>());

/** For each recent signal, the function that stops catching its duplicates. */
const CATCHING = threadState("caughtSignals", new Map<Signal, () => void>());

/** Has `unwatch` while `watchRepeats` is in effect. */
const REPEATS = threadState<{ unwatch?: () => void }>("repeatedSignals", {});

/** Listens for the first signal on behalf of one member. A later one has its default effect. */
export class SignalWatch {
  readonly #close: () => void;
  /** An earlier `once` listener has run and removed itself by the time a signal reaches this one. */
  readonly #handledAtStart = SIGNALS.filter(hasProgramListener);
  /** Deno's own listeners run before this one even during the start, and may remove themselves. */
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
    if (signal !== undefined && CATCHING.has(signal) && !hasProgramListener(signal)) {
      // Removing the last listener would drop a repeat that is still in flight, and the program would never end.
      await wait(DELIVERY_MS, clock);
    }
    CLOSING.delete(this.#ended);
    // Programs rely on having their signals back once `stopped` settles.
    if (CLOSING.size === 0) {
      SIGNALS.forEach(stopCatching);
      REPEATS.unwatch?.();
    }
    this.#resolveEnded();
  }

  /** Call before a cancelled start settles. A rejection that the program does not catch would end its cleanup. */
  async waitForCleanup(): Promise<void> {
    await Promise.all([...CLOSING, this.#exiting]);
    await wait(CLEANUP_MS, systemClock);
  }

  #receive(signal: Signal): void {
    const hasListener = hasProgramListener(signal);
    if (!this.#isStarting) {
      CLOSING.add(this.#ended);
      const isHandledByProgram = hasListener || this.#handledAtStart.includes(signal);
      if (isHandledByProgram) {
        this.#repeatable = signal;
        watchRepeats(signal);
      }
      // An exit hook that has yet to run acts only if it is the sole listener.
      if (hasListener) queueMicrotask(() => catchDuplicates(signal, { isHandledByProgram: true }));
      else catchDuplicates(signal, { isHandledByProgram });
    } else if (!hasListener && !this.#handledByDeno.includes(signal)) {
      this.#exiting = Promise.resolve(signal).then(exitAfterClosing); // the other members get the signal first
    }
    this.#unlisten();
    this.#close();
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

/** An exit hook such as `signal-exit` ends the process only if it is the sole listener, so this one must go first. */
function listenFirst(signal: Signal, listener: () => void): void {
  if (!("Deno" in globalThis)) {
    process.prependListener(signal, listener);
    return;
  }
  // Deno always calls listeners in the order of their registration.
  const others = process.rawListeners(signal) as (() => void)[];
  process.on(signal, listener);
  for (const other of others) moveToEnd(signal, other);
}

function moveToEnd(signal: Signal, listener: () => void): void {
  // Removing a sole listener would drop a signal that is pending.
  if (process.listenerCount(signal) > 1) process.off(signal, listener).on(signal, listener);
}

function hasProgramListener(signal: Signal): boolean {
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

/**
 * Keeps an immediate duplicate from ending the process while it closes. But a program's own listener may repeat the signal
 * in order to end. A duplicate that may be of that kind is only postponed.
 */
function catchDuplicates(signal: Signal, { isHandledByProgram }: { readonly isHandledByProgram: boolean }): void {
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
function watchRepeats(signal: Signal): void {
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

function afterCleanup(end: () => void): void {
  void Promise.all(CLOSING).then(() => setTimeout(end, CLEANUP_MS).unref());
}

function stopCatching(signal: Signal): void {
  CATCHING.get(signal)?.();
  CATCHING.delete(signal);
}

/** Ends the process by the signal, or passes it to a listener that the program has added meanwhile. */
function raise(signal: Signal): void {
  stopCatching(signal);
  // The kernel gives no signal a default effect in PID 1.
  if (process.pid === 1 && !hasProgramListener(signal)) process.exit(EXIT_CODES[signal]);
  try {
    process.kill(process.pid, signal);
  } catch {
    process.exit(EXIT_CODES[signal]); // the runtime demands a permission for it
  }
}
