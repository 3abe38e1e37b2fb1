// Parses a command's arguments: `tick 1 random=0.5 times=10` has the name `tick`, one positional word and two settings.
import type { NodeId } from "../../../../core/mod.ts";

/** A parsed command line. {@linkcode Arguments.finish} reports unused arguments. */
export class Arguments {
  readonly #words: readonly string[];
  readonly #settings: ReadonlyMap<string, string>;
  readonly #used = new Set<string>();
  #next = 0;

  constructor(readonly line: string) {
    const words = line.split(/\s+/).filter((word) => word !== "");
    this.#words = words.filter((word) => !word.includes("="));
    this.#settings = new Map(
      words.filter((word) => word.includes("=")).map((word) => {
        const at = word.indexOf("=");
        return [word.slice(0, at), word.slice(at + 1)];
      }),
    );
  }

  /** Whether any positional word remains. */
  get hasMore(): boolean {
    return this.#next < this.#words.length;
  }

  word(): string {
    if (!this.hasMore) throw new Error("Cannot run the command: a word is missing.");
    return this.#words[this.#next++];
  }

  /** Reads the next word as a number. */
  number(): number {
    return toNumber(this.word());
  }

  /** The remaining words as node IDs, or `others` if there are none. */
  nodes(others: readonly NodeId[]): readonly NodeId[] {
    if (!this.hasMore) return others;
    const ids: NodeId[] = [];
    while (this.hasMore) ids.push(this.number());
    return ids;
  }

  /** The remaining words. */
  rest(): readonly string[] {
    const rest = this.#words.slice(this.#next);
    this.#next = this.#words.length;
    return rest;
  }

  /** A setting's raw value, if present. */
  setting(name: string): string | undefined {
    this.#used.add(name);
    return this.#settings.get(name);
  }

  /** Reads a numeric setting. */
  numberSetting<Default extends number | undefined>(name: string, otherwise: Default): number | Default {
    const text = this.setting(name);
    return text === undefined ? otherwise : toNumber(text);
  }

  /** Reads a setting as a list of node IDs. */
  idsSetting(name: string): readonly NodeId[] {
    const text = this.setting(name);
    return text === undefined ? [] : text.split(",").map(toNumber);
  }

  /** The names of the settings that have not been read. */
  unused(): readonly string[] {
    return [...this.#settings.keys()].filter((name) => !this.#used.has(name));
  }

  /** Throws if any argument is unused. */
  finish(): void {
    const [unused] = [...this.unused(), ...this.rest()];
    if (unused !== undefined) throw new Error(`Unexpected argument "${unused}".`);
  }
}

function toNumber(text: string): number {
  const number = Number(text);
  if (text === "" || Number.isNaN(number)) throw new Error(`Cannot run the command: "${text}" is not a number.`);
  return number;
}
