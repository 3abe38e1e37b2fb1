// Decodes the instructions of the Lua 5.3 virtual machine. An instruction is one 32-bit word with an opcode and up to
// three operands, which are named as in Lua's `lopcodes.h`.
//
// ```text
// bits  31–23  22–14  13–6  5–0
//       B      C      A     opcode     Bx spans B and C, and Ax spans all three
// ```
import type { Untyped } from "./fengari_modules.ts";

const A_SHIFT = 6;
const C_SHIFT = 14;
const B_SHIFT = 23;
/** A signed operand is stored with this number added. */
const SIGN_OFFSET = 2 ** 17 - 1;

export const opcodeOf = (word: number): number => word & 0x3f;
export const fieldA = (word: number): number => (word >>> A_SHIFT) & 0xff;
export const fieldB = (word: number): number => word >>> B_SHIFT;
export const fieldC = (word: number): number => (word >>> C_SHIFT) & 0x1ff;
export const fieldBx = (word: number): number => word >>> C_SHIFT;
export const fieldSignedBx = (word: number): number => fieldBx(word) - SIGN_OFFSET;
export const fieldAx = (word: number): number => word >>> A_SHIFT;

/**
 * Replaces fengari's instruction object, which stores every operand in a field and so takes far more memory.
 *
 * The setters are empty on purpose. To change an operand, fengari's compiler first updates `code`, and then assigns
 * each field the value that its getter already returns.
 */
export class Instruction {
  constructor(public code: number) {}

  get opcode(): number {
    return opcodeOf(this.code);
  }
  set opcode(_: number) {}

  get A(): number {
    return fieldA(this.code);
  }
  set A(_: number) {}

  get B(): number {
    return fieldB(this.code);
  }
  set B(_: number) {}

  get C(): number {
    return fieldC(this.code);
  }
  set C(_: number) {}

  get Bx(): number {
    return fieldBx(this.code);
  }
  set Bx(_: number) {}

  get sBx(): number {
    return fieldSignedBx(this.code);
  }
  set sBx(_: number) {}

  get Ax(): number {
    return fieldAx(this.code);
  }
  set Ax(_: number) {}
}

/** Makes the compiler emit these instructions. */
export function patchInstructions(lopcodes: Untyped): void {
  for (const name of ["CREATE_ABC", "CREATE_ABx", "CREATE_Ax"]) {
    const create = lopcodes[name];
    lopcodes[name] = (...fields: number[]): Instruction => new Instruction(create(...fields).code);
  }
}
