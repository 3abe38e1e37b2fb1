// Compiled Lua functions, packed into typed arrays by `packing.ts`. A `Prototype` is one function, and a `Chunk` holds
// what the functions of one source share.
//
// fengari's own form has an object for each instruction, constant and variable, which takes up to 1,000 bytes of heap
// per byte of source. The packed form stays within the 80 bytes per byte that a script is charged for compiling.
//
// ```text
// function     header · instructions · their lines · constants · inner functions · upvalues · local variables
// constant     index of its value
// upvalue      index of its name (23 bits), whether it is a local variable of the outer function (1), position (8)
// variable     index of its name · first instruction · instruction after the last
// ```
import type { Untyped } from "./fengari_modules.ts";
import { Instruction } from "./instruction.ts";
import type { Value } from "./table.ts";

/** The words of a header. From `Lines` on, each is the position where that section starts. */
export const enum Header {
  Parameters,
  IsVararg,
  StackSize,
  FirstLine,
  LastLine,
  Lines,
  Constants,
  Functions,
  Upvalues,
  Variables,
  End,
  Size,
}

export const VARIABLE_WORDS = 3;
export const UPVALUE_IS_LOCAL = 1 << 8;
export const UPVALUE_POSITION = 0xff;
export const UPVALUE_NAME_SHIFT = 9;

/**
 * A slot is fengari's boxed value, which takes three times the memory of a short string. Only this many values of a
 * chunk keep a slot. The others get a new one whenever they are used.
 */
const MAX_SLOTS = 4_096;
/** A function with more instructions is never decoded into an array. */
const MAX_DECODED = 32_768;
/** Decoding this many instructions takes as long as one read through a proxy. */
const DECODED_PER_READ = 4;
/** Upper bounds on memory. A chunk includes its closure and its entry in the script cache. */
const BYTES = { chunk: 4_096, function: 256, value: 48, slot: 160 };

/** What the functions of one source share. */
export class Chunk {
  readonly functions: Prototype[] = [];
  /** The slots of the first values. They must not be changed. */
  readonly slots: Untyped[] = [];
  /** The name of the source, for error messages. */
  source: Untyped;
  /** The approximate memory of the compiled source. */
  bytes = BYTES.chunk;
  readonly #values: Value[] = [];
  readonly #toSlot: (value: Value) => Untyped;

  constructor(toSlot: (value: Value) => Untyped) {
    this.#toSlot = toSlot;
  }

  /** Adds a constant or a name, and returns its index. */
  addValue(value: Value): number {
    this.bytes += BYTES.value + (typeof value === "string" ? value.length : 0);
    if (this.slots.length < MAX_SLOTS) {
      this.bytes += BYTES.slot;
      this.slots.push(this.#toSlot(value));
    }
    return this.#values.push(value) - 1;
  }

  /** Adds the function whose header is at `at`, and returns its index. */
  addFunction(words: Int32Array, at: number): number {
    this.bytes += BYTES.function;
    return this.functions.push(new Prototype(this, words, at)) - 1;
  }

  slot(index: number): Untyped {
    return index < MAX_SLOTS ? this.slots[index] : this.#toSlot(this.#values[index]);
  }
}

/** A compiled function. The getters with C-style names imitate the fields of fengari's `Proto`, which fengari reads. */
export class Prototype {
  #view: CodeView | undefined;

  constructor(readonly chunk: Chunk, readonly words: Int32Array, readonly at: number) {}

  /** One word of the header. */
  header(field: Header): number {
    return this.words[this.at + field];
  }

  /** The slot of a constant. It must not be changed. */
  constant(index: number): Untyped {
    return this.chunk.slot(this.words[this.header(Header.Constants) + index]);
  }

  /** A function that is defined inside this one. */
  inner(index: number): Prototype {
    return this.chunk.functions[this.words[this.header(Header.Functions) + index]];
  }

  /** Whether any function is defined inside this one. */
  get hasInner(): boolean {
    return this.header(Header.Functions) < this.header(Header.Upvalues);
  }

  /** The name of the `number`th local variable that is in scope at instruction `pc`, counted from 1. */
  variableName(number: number, pc: number): Uint8Array | null {
    const { words } = this;
    const end = this.header(Header.End);
    for (let at = this.header(Header.Variables); at < end && words[at + 1] <= pc; at += VARIABLE_WORDS) {
      if (pc < words[at + 2] && --number === 0) return this.chunk.slot(words[at]).value.getstr();
    }
    return null;
  }

  get numparams(): number {
    return this.header(Header.Parameters);
  }

  get is_vararg(): boolean {
    return this.header(Header.IsVararg) !== 0;
  }

  get maxstacksize(): number {
    return this.header(Header.StackSize);
  }

  get linedefined(): number {
    return this.header(Header.FirstLine);
  }

  get lastlinedefined(): number {
    return this.header(Header.LastLine);
  }

  get source(): Untyped {
    return this.chunk.source;
  }

  get code(): Untyped {
    return (this.#view ??= new CodeView(this)).instructions;
  }

  get lineinfo(): Int32Array {
    return this.words.subarray(this.header(Header.Lines), this.header(Header.Constants));
  }

  get k(): Untyped {
    return new Proxy(this, CONSTANTS);
  }

  get upvalues(): Untyped[] {
    const words = this.words.subarray(this.header(Header.Upvalues), this.header(Header.Variables));
    return Array.from(words, (word) => ({ name: this.chunk.slot(word >>> UPVALUE_NAME_SHIFT).value }));
  }
}

interface DecodedCode {
  instructions?: readonly Instruction[];
}

/** Only one function at a time is held as an array. This has no reference to that function, which can be collected. */
let decoded: DecodedCode = {};

/**
 * A function's instructions as fengari reads them. It scans them all to name the value in an error, which is slow through
 * a proxy, so a function that is read often is decoded at once.
 */
class CodeView implements ProxyHandler<Prototype> {
  readonly #proxy: Untyped;
  #decoded: DecodedCode | undefined;
  #reads = 0;

  constructor(prototype: Prototype) {
    this.#proxy = new Proxy(prototype, this);
  }

  get instructions(): Untyped {
    return this.#decoded?.instructions ?? this.#proxy;
  }

  get(prototype: Prototype, pc: string | symbol): Instruction {
    const { words } = prototype;
    const start = prototype.at + Header.Size;
    const end = prototype.header(Header.Lines);
    const length = end - start;
    if (length <= MAX_DECODED) this.#reads++;
    const isWorthDecoding = this.#reads * DECODED_PER_READ > length;
    if (isWorthDecoding) {
      this.#reads = 0;
      decoded.instructions = undefined;
      decoded = {
        instructions: Array.from(words.subarray(start, end), (word) => new Instruction(word)),
      };
      this.#decoded = decoded;
    }
    return new Instruction(words[start + Number(pc)]);
  }
}

const CONSTANTS: ProxyHandler<Prototype> = { get: (prototype, index) => prototype.constant(Number(index)) };
