// A progress bar for a command's long-running work. It is drawn only on a terminal, and only once the work has taken a while.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { type Bar, type BarValues, type Drawing, terminalRenderer } from "./drawing.ts";
import type { Output } from "./output.ts";

/** The bar appears only after this delay, so that quick commands do not flicker. */
const BAR_DELAY_MS = 2_000;

/** Runs `work` with a progress bar that ends at `total`, and removes the bar afterwards. */
export async function underProgressBar<A>(
  output: Output,
  total: number,
  work: (bar: Progress) => Promise<A>,
): Promise<A> {
  const bar = new Progress(output, total);
  try {
    return await work(bar);
  } finally {
    bar.stop();
  }
}

/** Like {@linkcode underProgressBar}, for a command that returns its problems. */
export function withProgress<E, A>(
  output: Output,
  total: number,
  work: (bar: Progress) => TaskEither<E, A>,
): TaskEither<E, A> {
  return () => underProgressBar(output, total, (bar) => work(bar)());
}

/** Reports progress as a bar if stderr is a terminal, and otherwise stays silent. */
export class Progress {
  readonly #drawing: Drawing;
  readonly #startedAt: number;
  readonly #isTerminal: boolean;
  readonly #total: number;
  #loading: Promise<() => Bar> | undefined;
  #createBar: (() => Bar) | undefined;
  #bar: Bar | undefined;
  #isStopped = false;

  /** `total` is the amount of work, in any unit. */
  constructor({ drawing = terminalRenderer, terminal }: Output, total: number) {
    this.#drawing = drawing;
    this.#startedAt = drawing.clock.now();
    this.#isTerminal = terminal;
    this.#total = total;
  }

  /** Reports `done` of the total. `steps` is the item count from which the rate is computed. */
  async update(done: number, steps: number): Promise<void> {
    if (!this.#isDue) return;
    await this.ready();
    this.show(done, steps);
  }

  /** Loads the renderer, so that synchronous work can call {@linkcode Progress.show}. */
  async ready(): Promise<void> {
    if (!this.#isTerminal || this.#createBar !== undefined) return;
    this.#createBar = await (this.#loading ??= this.#drawing.load()); // concurrent calls share one load
  }

  /** The synchronous form of {@linkcode Progress.update}. Await {@linkcode Progress.ready} first. */
  show(done: number, steps: number): void {
    if (this.#isStopped || this.#createBar === undefined || !this.#isDue) return;
    const values = this.#values(done, steps);
    if (this.#bar !== undefined) return this.#bar.update(done, values);
    this.#bar = this.#createBar();
    this.#bar.start(this.#total, done, values);
  }

  /** Clears the bar before a line of output. The next update redraws it. */
  makeRoom(): void {
    if (this.#bar !== undefined) this.#drawing.clear();
  }

  /** Removes the bar permanently. */
  stop(): void {
    this.#isStopped = true;
    this.#bar?.stop();
  }

  get #elapsedMs(): number {
    return this.#drawing.clock.now() - this.#startedAt;
  }

  get #isDue(): boolean {
    return this.#isTerminal && this.#elapsedMs >= BAR_DELAY_MS;
  }

  #values(done: number, steps: number): BarValues {
    const elapsedMs = this.#elapsedMs;
    const leftMs = Math.max(0, elapsedMs * (this.#total - done) / done);
    return {
      rate: Math.round(steps * 1000 / elapsedMs).toLocaleString("en"),
      left: done === 0 ? "?" : `${Math.ceil(leftMs / 1000)} s`,
    };
  }
}
