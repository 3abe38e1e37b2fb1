// Renders progress bars. Tests substitute their own renderer and clock.
import { type Clock, systemClock } from "../../base/clock/clock.ts";

/** The labels beside a progress bar. */
export interface BarValues {
  /** Items per second. */
  readonly rate: string;
  /** The estimated remaining time. */
  readonly left: string;
}

/** A progress bar on screen. */
export interface Bar {
  /** Shows the bar. `total` is the amount of work, in any unit. */
  start(total: number, done: number, values: BarValues): void;
  /** Redraws the bar. */
  update(done: number, values: BarValues): void;
  /** Removes the bar. */
  stop(): void;
}

/** A progress bar renderer. */
export interface Drawing {
  /** The clock for rates and estimates. */
  readonly clock: Pick<Clock, "now">;
  /** Loads the rendering library and returns a synchronous factory for bars. */
  load(): Promise<() => Bar>;
  /** Clears the line of the bar. */
  clear(): void;
}

/** Renders to this process's stderr. */
export const terminalRenderer: Drawing = {
  clock: systemClock,
  async load() {
    const { default: cliProgress } = await import("cli-progress"); // most commands never need it
    const format = "{bar} {percentage} % · {rate}/s · {left} left";
    return () =>
      new cliProgress.SingleBar({
        format: Deno.noColor ? format : format.replace("{bar}", "\x1b[36m{bar}\x1b[0m"),
        barCompleteChar: "█",
        barIncompleteChar: "░",
        hideCursor: true,
        clearOnComplete: true,
      });
  },
  clear: () => void Deno.stderr.writeSync(new TextEncoder().encode("\r\x1b[K")),
};
