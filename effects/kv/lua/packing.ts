// Packs the output of fengari's compiler into the typed arrays that `prototype.ts` describes.
//
// fengari creates an object for each instruction, constant and variable, so one dense function could fill the heap
// before it is complete. Packing therefore happens during compilation: between tokens, a sweep moves the items that the
// compiler no longer needs out of its arrays. Instructions and constants stay exactly as they were emitted, because a
// script's metering depends on them, and every replica must meter alike.
import { OPCODES, type Untyped } from "./fengari_modules.ts";
import type { Instruction } from "./instruction.ts";
import { Chunk, Header, type Prototype, UPVALUE_IS_LOCAL, UPVALUE_NAME_SHIFT, VARIABLE_WORDS } from "./prototype.ts";
import { readSlot } from "./slot.ts";
import type { Value } from "./table.ts";
import { PackedList } from "./packed_list.ts";

/** The compiler still reads or changes the last few instructions and their lines. */
const RECENT_ITEMS = 4;
/** Small functions share an array of up to this many words, because each array takes about 200 bytes of heap. */
const MAX_SHARED_WORDS = 16_384;

/** Makes the compiler return packed functions. */
export function patchCompiler({ lfunc, llex, lparser }: Untyped, toSlot: (value: Value) => Untyped): void {
  const nextToken = llex.luaX_next;
  const parse = lparser.luaY_parser;
  let packer: Packer | undefined;
  llex.luaX_next = (lexer: Untyped) => {
    packer?.follow(lexer.fs);
    nextToken(lexer);
  };
  lparser.luaY_parser = (...args: Untyped[]) => {
    packer = new Packer(new Chunk(toSlot));
    try {
      const closure = parse(...args);
      closure.p = packer.finish();
      return closure;
    } finally {
      packer = undefined;
    }
  };
  lfunc.luaF_getlocalname = (prototype: Prototype, number: number, pc: number) => prototype.variableName(number, pc);
}

/** A function that is being compiled. `state` is fengari's `FuncState`, and `state.f` its `Proto`. */
interface Draft {
  readonly state: Untyped;
  readonly code: PackedList<Instruction>;
  readonly lines: PackedList<number>;
  readonly constants: PackedList<Untyped>;
  readonly variables: PackedList<Untyped>;
}

/** Packs the functions of one source. */
class Packer {
  readonly #chunk: Chunk;
  /** The function that is being compiled, preceded by those around it. */
  readonly #drafts: Draft[] = [];
  readonly #indexes = new Map<Value, number>();
  #words = new Int32Array(0);
  #usedWords = 0;

  constructor(chunk: Chunk) {
    this.#chunk = chunk;
  }

  /** Call before each token. Between two tokens, the compiler enters or leaves at most one function. */
  follow(state: Untyped): void {
    const drafts = this.#drafts;
    const previous = drafts[drafts.length - 1]?.state;
    if (state === previous?.prev) this.#close();
    else if (state !== previous) this.#open(state);
    const { code, constants, lines, variables } = drafts[drafts.length - 1];
    const { f } = state;
    if (code.isDue(f.code)) {
      f.code = code.sweep(f.code, patchableIn(f.code));
      f.lineinfo = lines.sweep(f.lineinfo, (_, pc) => pc >= state.pc - RECENT_ITEMS);
    }
    if (constants.isDue(f.k)) f.k = constants.sweep(f.k, () => false);
    // A variable has no `endpc` until its scope ends.
    if (variables.isDue(f.locvars)) f.locvars = variables.sweep(f.locvars, ({ endpc }) => Number.isNaN(endpc));
  }

  /** Returns the main function. */
  finish(): Prototype {
    this.#chunk.source = this.#drafts[0].state.f.source;
    while (this.#drafts.length > 1) this.#close();
    return this.#chunk.functions[this.#close()];
  }

  #open(state: Untyped): void {
    this.#drafts.push({
      state,
      code: new PackedList(1, ({ code }, words, at) => words[at] = code),
      lines: new PackedList(1, (line, words, at) => words[at] = line),
      constants: new PackedList(1, (slot, words, at) => words[at] = this.#indexOf(readSlot(slot))),
      variables: new PackedList(VARIABLE_WORDS, ({ endpc, startpc, varname }, words, at) => {
        words[at] = this.#indexOf(varname.text);
        words[at + 1] = startpc;
        words[at + 2] = endpc;
      }),
    });
  }

  /** Packs the innermost function, and returns its index. The index also replaces it in the function around it. */
  #close(): number {
    const [{ code, constants, lines, state, variables }] = this.#drafts.splice(-1);
    const { f, prev: outer } = state;
    // Each instruction has a line, and each constant, inner function and upvalue takes one word.
    const bodyWords = 2 * state.pc + state.nk + state.np + state.nups + VARIABLE_WORDS * state.nlocvars;
    const start = this.#allocate(Header.Size + bodyWords);
    const words = this.#words;
    words[start + Header.Parameters] = f.numparams;
    words[start + Header.IsVararg] = Number(f.is_vararg);
    words[start + Header.StackSize] = f.maxstacksize;
    words[start + Header.FirstLine] = f.linedefined;
    words[start + Header.LastLine] = f.lastlinedefined;

    let at = code.finish(f.code, words, start + Header.Size);
    words[start + Header.Lines] = at;
    at = lines.finish(f.lineinfo, words, at);
    words[start + Header.Constants] = at;
    at = constants.finish(f.k, words, at);
    words[start + Header.Functions] = at;
    for (const inner of f.p) {
      words[at] = inner;
      at++;
    }
    words[start + Header.Upvalues] = at;
    for (const { idx, instack, name } of f.upvalues) {
      words[at] = this.#indexOf(name.text) << UPVALUE_NAME_SHIFT | (instack ? UPVALUE_IS_LOCAL : 0) | idx;
      at++;
    }
    words[start + Header.Variables] = at;
    words[start + Header.End] = variables.finish(f.locvars, words, at);

    const index = this.#chunk.addFunction(words, start);
    if (outer !== null) outer.f.p[outer.np - 1] = index;
    return index;
  }

  /** Returns the position of `count` free words in `#words`. */
  #allocate(count: number): number {
    if (this.#usedWords + count > this.#words.length) {
      this.#words = new Int32Array(Math.max(count, Math.min(2 * this.#words.length, MAX_SHARED_WORDS)));
      this.#usedWords = 0;
      this.#chunk.bytes += this.#words.byteLength;
    }
    this.#usedWords += count;
    return this.#usedWords - count;
  }

  /** The index of a constant or a name among the chunk's values. Equal values are stored once. */
  #indexOf(value: Value): number {
    let index = this.#indexes.get(value);
    if (index === undefined) {
      index = this.#chunk.addValue(value);
      this.#indexes.set(value, index);
    }
    return index;
  }
}

/** Returns a test for the instructions that the compiler may still read or change. Call it for the newest first. */
function patchableIn(code: readonly (Instruction | undefined)[]): (instruction: Instruction, pc: number) => boolean {
  const tableRegisters = new Set<number>();
  let pendingJump: number | undefined;
  return (instruction, pc) => {
    // A table gets its size at the closing brace, and no later table can take its register until then.
    if (instruction.opcode === OPCODES.OP_NEWTABLE && !tableRegisters.has(instruction.A)) {
      tableRegisters.add(instruction.A);
      return true;
    }
    // Until its target is known, a jump is part of a list: it points to the next jump in the list, or to itself.
    const precedesPendingJump = pendingJump === pc + 1;
    if (isJump(instruction) && isJump(code[pc + 1 + instruction.sBx])) pendingJump = pc;
    // The test before a jump is patched with it.
    return pendingJump === pc || precedesPendingJump || pc >= code.length - RECENT_ITEMS;
  };
}

function isJump(instruction: Instruction | undefined): boolean {
  return instruction?.opcode === OPCODES.OP_JMP || instruction?.opcode === OPCODES.OP_FORPREP;
}
