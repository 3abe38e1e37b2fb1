// A command's output streams, which tests can capture, and a progress bar for long-running work.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { escapeControls } from "../../base/logging/writers.ts";
import { type Bar, type BarValues, type Drawing, terminalRenderer } from "./drawing.ts";

/** The bar appears only after this delay, so that quick commands do not flicker. */
const BAR_DELAY_MS = 2_000;

/** Line-based stdout and stderr. */
export interface Output {
  /** Writes a line of the result. */
  readonly out: (line: string) => void;
  /** Writes a diagnostic line. */
  readonly err: (line: string) => void;
  /** Whether `err` goes to a terminal, where a progress bar can be drawn. */
  readonly terminal: boolean;
  /** Whether `out` goes to a terminal, where a progress bar would interleave with a long result. */
  readonly prints?: boolean;
  /** The progress bar renderer. Default: this process's terminal. */
  readonly drawing?: Drawing;
}

/** The streams of this process. */
export function processOutput(): Output {
  return {
    out: (line) => console.log(line),
    err: (line) => console.error(line),
    terminal: Deno.stderr.isTerminal(),
    prints: Deno.stdout.isTerminal(),
  };
}

/**
 * Escapes the control characters that a file's name or a user's message may contain, except for tabs and line breaks.
 * The escapes are those of JSON, so a line of JSON keeps its value.
 */
export function withEscapedControls(output: Output): Output {
  const escape = (text: string): string =>
    text.split(/(\t|\r?\n)/).map((part, i) => i % 2 === 0 ? escapeControls(part) : part).join("");
  const { drawing, prints = false, terminal } = output;
  const escaped: Output = {
    out: (line) => output.out(escape(line)),
    err: (line) => output.err(escape(line)),
    terminal,
    prints,
    ...drawing && { drawing },
  };
  if (!prints) UNESCAPED.set(escaped, output);
  return escaped;
}

/** `Output` is public, so it cannot gain a field for this. */
const UNESCAPED = new WeakMap<Output, Output>();

/** Writes a line of a log or a recording. Unless it goes to a terminal, it must equal the line in a written file. */
export function printData(output: Output, line: string): void {
  (UNESCAPED.get(output) ?? output).out(line);
}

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
  readonly #started: number;
  readonly #watched: boolean;
  readonly #total: number;
  #loading: Promise<() => Bar> | undefined;
  #make: (() => Bar) | undefined;
  #bar: Bar | undefined;
  #over = false;

  /** `total` is the amount of work, in any unit. */
  constructor({ drawing = terminalRenderer, terminal }: Output, total: number) {
    this.#drawing = drawing;
    this.#started = drawing.clock.now();
    this.#watched = terminal;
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
    if (!this.#watched || this.#make !== undefined) return;
    this.#make = await (this.#loading ??= this.#drawing.load()); // concurrent calls share one load
  }

  /** The synchronous form of {@linkcode Progress.update}. Await {@linkcode Progress.ready} first. */
  show(done: number, steps: number): void {
    if (this.#over || this.#make === undefined || !this.#isDue) return;
    const values = this.#values(done, steps);
    if (this.#bar !== undefined) return this.#bar.update(done, values);
    this.#bar = this.#make();
    this.#bar.start(this.#total, done, values);
  }

  /** Clears the bar before a line of output. The next update redraws it. */
  makeRoom(): void {
    if (this.#bar !== undefined) this.#drawing.clear();
  }

  /** Removes the bar permanently. */
  stop(): void {
    this.#over = true;
    this.#bar?.stop();
  }

  get #elapsed(): number {
    return this.#drawing.clock.now() - this.#started;
  }

  get #isDue(): boolean {
    return this.#watched && this.#elapsed >= BAR_DELAY_MS;
  }

  #values(done: number, steps: number): BarValues {
    const elapsed = this.#elapsed;
    const left = Math.max(0, elapsed * (this.#total - done) / done);
    return {
      rate: Math.round(steps * 1000 / elapsed).toLocaleString("en"),
      left: done === 0 ? "?" : `${Math.ceil(left / 1000)} s`,
    };
  }
}
