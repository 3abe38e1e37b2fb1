// Collects the output of transcript commands.

/** An output line of a step. Quiet commands show only `essential` lines. */
export interface Line {
  readonly text: string;
  /** A changed role, a refusal or a fault. */
  readonly essential: boolean;
}

/** The verbosity. */
export type Level = "all" | "essential" | "silent";

/** Collects the lines of a command. */
export class Trace {
  level: Level = "all";
  #lines: string[] = [];

  /** Prints a line at full verbosity only. */
  print(text: string): void {
    if (this.level === "all") this.#lines.push(text);
  }

  /** Prints a line at any verbosity. */
  answer(text: string): void {
    this.#lines.push(text);
  }

  /** Prints a step's input and effects. */
  step(id: number, input: string, lines: readonly Line[]): void {
    if (this.level === "all") this.#lines.push(`${id} ← ${input}`, ...lines.map(({ text }) => `  ${text}`));
    if (this.level !== "essential") return;
    for (const { text, essential } of lines) if (essential) this.#lines.push(`${id} ${text}`);
  }

  /** Returns and clears the collected lines. */
  take(): readonly string[] {
    const lines = this.#lines;
    this.#lines = [];
    return lines;
  }
}
