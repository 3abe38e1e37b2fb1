// A fake progress bar renderer whose clock advances on every read.
import type { Bar, BarValues, Drawing } from "../../../effects/cli/terminal/drawing.ts";

export type Drawn =
  | { readonly what: "start"; readonly total: number; readonly done: number; readonly values: BarValues }
  | { readonly what: "update"; readonly done: number; readonly values: BarValues }
  | { readonly what: "stop" | "clear" };

/** Records every drawing call. */
export class DrawnBars implements Drawing {
  readonly drawn: Drawn[] = [];
  now = 0;
  /** How often the library was loaded. */
  loads = 0;
  readonly clock: Drawing["clock"] = { now: () => this.now += this.#pace };
  readonly #pace: number;

  /** Each clock read advances the time by `pace` milliseconds. */
  constructor(pace = 0) {
    this.#pace = pace;
  }

  async load(): Promise<() => Bar> {
    this.loads++;
    await Promise.resolve();
    return () => ({
      start: (total, done, values) => void this.drawn.push({ what: "start", total, done, values }),
      update: (done, values) => void this.drawn.push({ what: "update", done, values }),
      stop: () => void this.drawn.push({ what: "stop" }),
    });
  }

  clear(): void {
    this.drawn.push({ what: "clear" });
  }

  /** How many bars were started. */
  get started(): number {
    return this.drawn.filter(({ what }) => what === "start").length;
  }
}
