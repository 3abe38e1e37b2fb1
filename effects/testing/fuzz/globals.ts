// Implements the fuzzer's option `globals`: while a run is in progress, the global timers, clocks and `Math.random` use the
// simulated time and randomness of the node that is running. It also catches unhandled rejections during a run.
import { dateWithClock } from "../sim/simulated_host/simulated_date.ts";
import type { RaftHost } from "./host.ts";

/** An arbitrary date, because code may take a time of 0 for "never". */
const START_DATE = 1_700_000_000_000;

/** Node's `Timeout`, on simulated time. */
interface Timer extends Disposable {
  refresh(): Timer;
  close(): Timer;
  ref(): Timer;
  unref(): Timer;
  hasRef(): boolean;
  [Symbol.toPrimitive](): number;
}

/** Private fields would not work in a proxy, or in the copy that a node stores with the rest of its state. */
function startTimer(start: () => number, cancel: (id: number) => void): Timer {
  const firstId = start();
  let id: number | null = firstId;
  let hasRef = true;
  const setRef = (value: boolean): Timer => {
    hasRef = value;
    return timer;
  };
  const timer: Timer = {
    refresh() {
      if (id === null) return timer;
      cancel(id);
      id = start();
      return timer;
    },
    close() {
      if (id !== null) cancel(id);
      id = null;
      return timer;
    },
    ref: () => setRef(true),
    unref: () => setRef(false),
    hasRef: () => hasRef,
    [Symbol.toPrimitive]: () => firstId,
    [Symbol.dispose]: () => void timer.close(),
  };
  return timer;
}

/** The timers of each node by their numbers, which can also clear them. */
const TIMERS = new WeakMap<RaftHost["clock"], Map<number, Timer>>();

/** Points the global timers, clocks and `Math.random` at the running node. Returns a function that restores them. */
export function replaceGlobals(runningHost: () => RaftHost): () => void {
  const timer =
    (kind: "setTimeout" | "setInterval") =>
    (callback: (...args: unknown[]) => unknown, ms?: number, ...args: unknown[]): object => {
      const { clock } = runningHost();
      const start = (): number => clock[kind](() => callback(...args), ms);
      const handle = startTimer(start, clock.clearTimeout);
      TIMERS.set(clock, (TIMERS.get(clock) ?? new Map()).set(Number(handle), handle));
      return handle;
    };
  const clear = (handle: unknown): void => {
    const { clock } = runningHost();
    const known = TIMERS.get(clock)?.get(Number(handle));
    if (known === undefined) clock.clearTimeout(Number(handle));
    else known.close();
  };
  const now = (): number => START_DATE + runningHost().clock.now();
  const date = dateWithClock(now);
  const restorers = [
    replace(globalThis, "setTimeout", timer("setTimeout")),
    replace(globalThis, "setInterval", timer("setInterval")),
    replace(
      globalThis,
      "setImmediate",
      (callback: () => unknown, ...args: unknown[]) => timer("setTimeout")(callback, 0, ...args),
    ),
    ...["clearTimeout", "clearInterval", "clearImmediate"].map((name) => replace(globalThis, name, clear)),
    replace(Date, "now", now),
    replace(Date.prototype, "constructor", date),
    replace(globalThis, "Date", date),
    replace(performance, "now", () => runningHost().clock.now()),
    replace(Math, "random", () => runningHost().random()),
  ];
  return () => restorers.forEach((restore) => restore());
}

function replace(owner: object, name: string, value: unknown): () => void {
  const original = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { value, configurable: true, writable: true });
  return () =>
    original === undefined ? Reflect.deleteProperty(owner, name) : Object.defineProperty(owner, name, original);
}

/** An error in a promise that nobody awaits would end the process without naming the seed. */
export function catchRejections(report: (error: unknown) => void): () => void {
  if (!("Deno" in globalThis) && "process" in globalThis) return catchProcessRejections(report);
  const listener = (event: Event): void => {
    event.preventDefault();
    report(Reflect.get(event, "reason"));
  };
  globalThis.addEventListener?.("unhandledrejection", listener);
  return () => globalThis.removeEventListener?.("unhandledrejection", listener);
}

/** The listeners of the runs in progress. */
const OWN_LISTENERS = new WeakSet<object>();

/** In Node and Bun, a listener cannot mark the event as handled, so that of a test runner is suspended. */
function catchProcessRejections(report: (error: unknown) => void): () => void {
  const { process } = globalThis;
  const suspended = process.listeners("unhandledRejection").filter((listener) => !OWN_LISTENERS.has(listener));
  for (const listener of suspended) process.off("unhandledRejection", listener);
  OWN_LISTENERS.add(report);
  process.on("unhandledRejection", report);
  return () => {
    process.off("unhandledRejection", report);
    for (const listener of suspended) process.on("unhandledRejection", listener);
  };
}
