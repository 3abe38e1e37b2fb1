// Encodes string unions as one byte.
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

/** Maps names to byte codes. Codes are part of the format and must never be reused. */
export class Enumeration<Name extends string> {
  readonly names: readonly Name[];
  readonly #what: string;
  readonly #codes: { readonly [K in Name]: number };
  readonly #byCode: readonly (Name | undefined)[];

  /** Codes must be unique and below 256. `what` names the enumeration in errors. */
  constructor(what: string, codes: { readonly [K in Name]: number }) {
    this.names = Object.keys(codes).filter((name): name is Name => Object.hasOwn(codes, name));
    const byCode = new Array<Name | undefined>(256).fill(undefined);
    for (const name of this.names) {
      const other = byCode[codes[name]];
      if (other !== undefined) throw new Error(`${name} and ${other} both have the code ${codes[name]}.`);
      byCode[codes[name]] = name;
    }
    this.#what = what;
    this.#codes = codes;
    this.#byCode = byCode;
  }

  code(name: Name): number {
    return this.#codes[name];
  }

  name(code: number): Name | undefined {
    return this.#byCode[code];
  }

  write(writer: Writer, name: Name): void {
    writer.u8(this.#codes[name]);
  }

  /** Reads a name, or throws {@linkcode WireError}. */
  read(reader: Reader): Name {
    const code = reader.u8();
    const name = this.#byCode[code];
    if (name === undefined) throw reader.failure(`unknown ${this.#what} ${code}`);
    return name;
  }
}
