// Gives each copy of a machine in `checkMachine` another clock and other random numbers, as another node would have
// them. A machine whose results depend on either then differs between the copies.
//
// `withWrappedGlobals` replaces `Date.now`, `Math.random` and the like for the duration of the check. The wrappers
// return the values of an `Environment` only while `within` runs the machine's code, and record which of them it has
// called.
import { type Random, seededRandom } from "../../base/random/random.ts";

/** Which clock and which random sequence a copy of the machine sees. */
export interface Setting {
  readonly clock: keyof typeof CLOCKS;
  readonly random: "low" | "high";
}

/**
 * Every real deadline lies between the early and the late date, which also differ in every field. The present one, whose
 * start is the real time, is for a machine that accepts only commands with a recent time. Each reading adds `stepMs`.
 */
const CLOCKS = {
  early: { startMs: Date.UTC(1971, 0, 4, 1, 2, 3, 4), uptimeMs: 0, stepMs: 1 },
  late: { startMs: Date.UTC(2101, 7, 20, 20, 37, 48, 757), uptimeMs: 1e10, stepMs: 3_661_003 },
  present: { startMs: null, uptimeMs: 1_000, stepMs: 1 },
} as const;

/** One in this many random numbers is almost 0 or almost 1, so that even a rare branch is taken by only one copy. */
const EXTREME_EVERY = 16;
const EXTREME_RANGE = 1e-6;

/** The clock and the random numbers of one copy. Two with the same setting give the same values. */
export class Environment {
  /** The names of the functions that the copy has called. */
  readonly called: Record<keyof Setting, Set<string>> = { clock: new Set(), random: new Set() };
  readonly #setting: Setting;
  readonly #random: Random;
  readonly #startMs: number;
  #readings = 0;
  #draws = 0;

  constructor(setting: Setting) {
    this.#setting = setting;
    this.#startMs = CLOCKS[setting.clock].startMs ?? Date.now();
    this.#random = seededRandom(setting.random === "low" ? 1 : 2);
  }

  date(name: string): number {
    return this.#startMs + this.#elapsedMs(name);
  }

  uptimeMs(name: string): number {
    return CLOCKS[this.#setting.clock].uptimeMs + this.#elapsedMs(name);
  }

  fraction(name: string): number {
    this.called.random.add(name);
    const fraction = this.#random.next();
    if (this.#draws++ % EXTREME_EVERY !== 0) return fraction;
    return fraction * EXTREME_RANGE + (this.#setting.random === "low" ? 0 : 1 - EXTREME_RANGE);
  }

  bytes(name: string, length: number): Uint8Array {
    this.called.random.add(name);
    return this.#random.bytes(length);
  }

  #elapsedMs(name: string): number {
    this.called.clock.add(name);
    return this.#readings++ * CLOCKS[this.#setting.clock].stepMs;
  }
}

/** Bounds the wait for the real clock, which a test's fake timers may have stopped. */
const MAX_CLOCK_POLLS = 200_000;

/** A `Date.now` that the machine has saved in a variable cannot be replaced, so two runs must not share a millisecond. */
export function waitForNextMillisecond(): void {
  const startedAt = Date.now();
  for (let polls = 0; polls < MAX_CLOCK_POLLS && Date.now() === startedAt; polls++);
}

export interface Globals {
  /** Calls `work` while the globals give the values of `environment`. */
  readonly within: <A>(environment: Environment, work: () => A) => A;
  /** The globals that have kept their real values, because they are frozen. */
  readonly frozen: readonly string[];
}

/**
 * Where the class `Date` is replaced, which is the only way to change `new Date()`. With "global",
 * `date.constructor === Date` is false. With "everywhere", a library that has saved `Date` no longer recognizes dates.
 */
export type DateReplacement = "nowhere" | "global" | "everywhere";

export const NEW_DATE = "new Date()";

type Method = (...args: unknown[]) => unknown;

/**
 * Wraps the globals while `check` runs, which must be synchronous. Outside of `within`, each wrapper calls the original,
 * so a wrapper that the machine has kept stays harmless.
 */
export function withWrappedGlobals<A>(dates: DateReplacement, check: (globals: Globals) => A): A {
  let current: Environment | null = null;
  const restores: (() => void)[] = [];
  const frozen: string[] = [];
  const replace = (path: string, value: unknown): void => {
    const [owner, name] = locate(path);
    const before = Object.getOwnPropertyDescriptor(owner, name);
    const descriptor = { value, configurable: true, writable: true, enumerable: before?.enumerable };
    if (!Reflect.defineProperty(owner, name, descriptor)) frozen.push(path);
    restores.push(() => before ? Reflect.defineProperty(owner, name, before) : Reflect.deleteProperty(owner, name));
  };
  try {
    for (const [path, fake] of Object.entries(FAKES)) {
      const [owner, name] = locate(path);
      const real: Method | undefined = Reflect.get(owner, name);
      if (typeof real !== "function") continue;
      const call = (_: unknown, __: unknown, args: unknown[]): unknown =>
        current === null ? real.apply(owner, args) : fake(current, `${path}()`, args, () => real.apply(owner, args));
      replace(path, new Proxy(real, { apply: call }));
    }
    const wrappedDate = wrapDate(Date, () => current);
    if (dates === "everywhere") replace("Date.prototype.constructor", wrappedDate);
    if (dates !== "nowhere") replace("Date", wrappedDate);
    const within: Globals["within"] = (environment, work) => {
      current = environment;
      try {
        return work();
      } finally {
        current = null;
      }
    };
    return check({ within, frozen });
  } finally {
    for (const restore of restores.reverse()) restore();
  }
}

function locate(path: string): readonly [owner: object, name: string] {
  const names = path.split(".");
  const owner = names.slice(0, -1).reduce<object>((parent, name) => Object(Reflect.get(parent, name)), globalThis);
  return [owner, names[names.length - 1]];
}

function wrapDate(real: DateConstructor, current: () => Environment | null): DateConstructor {
  const wrapped: DateConstructor = new Proxy(real, {
    apply: () => String(new wrapped()),
    construct(_, args, target) {
      const now = args.length === 0 ? current()?.date(NEW_DATE) : undefined;
      return Reflect.construct(real, now === undefined ? args : [now], target === wrapped ? real : target);
    },
  });
  return wrapped;
}

type Fake = (environment: Environment, name: string, args: readonly unknown[], real: () => unknown) => unknown;

/** A function of `Temporal.Now`. `convert` names the method that turns a `ZonedDateTime` into its result. */
function zonedTemporal(convert: string | null): Fake {
  return (environment, name, [zone]) => {
    const { Instant, Now } = Object(globalThis).Temporal; // the types of older compilers lack it
    const zoned = Instant.fromEpochMilliseconds(environment.date(name)).toZonedDateTimeISO(zone ?? Now.timeZoneId());
    return convert === null ? zoned : zoned[convert]();
  };
}

/** By the path of each function from `globalThis`. A runtime may lack some. */
const FAKES: Readonly<Record<string, Fake>> = {
  "Date.now": (environment, name) => environment.date(name),
  "performance.now": (environment, name) => environment.uptimeMs(name),
  "Temporal.Now.instant": zonedTemporal("toInstant"),
  "Temporal.Now.zonedDateTimeISO": zonedTemporal(null),
  "Temporal.Now.plainDateTimeISO": zonedTemporal("toPlainDateTime"),
  "Temporal.Now.plainDateISO": zonedTemporal("toPlainDate"),
  "Temporal.Now.plainTimeISO": zonedTemporal("toPlainTime"),
  "Math.random": (environment, name) => environment.fraction(name),
  "crypto.getRandomValues": (environment, name, _, real) => {
    const array = real(); // validates the argument
    if (ArrayBuffer.isView(array)) {
      new Uint8Array(array.buffer, array.byteOffset, array.byteLength).set(environment.bytes(name, array.byteLength));
    }
    return array;
  },
  "crypto.randomUUID": (environment, name) => {
    const hex = Array.from(environment.bytes(name, 30), (byte) => (byte % 16).toString(16)).join("");
    return hex.replace(/(.{8})(.{4})(.{3})(.{3})/, "$1-$2-4$3-8$4-");
  },
};
