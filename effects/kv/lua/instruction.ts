// Instructions that decode their operands on demand. fengari stores each operand in a field, which takes almost three times
// the memory, and far more than a script is charged for compiling.
//
// ```text
// bits  31–23  22–14  13–6  5–0
//       B      C      A     opcode     Bx spans B and C, and Ax spans all three
// ```
import type { Untyped } from "./fengari_modules.ts";

const [A_SHIFT, C_SHIFT, B_SHIFT] = [6, 14, 23];
/** A signed operand is stored with this number added. */
const SIGN_OFFSET = 2 ** 17 - 1;

/** The setters do nothing: the compiler changes `code`, and then assigns each field what its getter already returns. */
class Instruction {
  constructor(public code: number) {}

  get opcode(): number {
    return this.code & 0x3f;
  }
  set opcode(_: number) {}

  get A(): number {
    return this.code >>> A_SHIFT & 0xff;
  }
  set A(_: number) {}

  get B(): number {
    return this.code >>> B_SHIFT;
  }
  set B(_: number) {}

  get C(): number {
    return this.code >>> C_SHIFT & 0x1ff;
  }
  set C(_: number) {}

  get Bx(): number {
    return this.code >>> C_SHIFT;
  }
  set Bx(_: number) {}

  get sBx(): number {
    return this.Bx - SIGN_OFFSET;
  }
  set sBx(_: number) {}

  get Ax(): number {
    return this.code >>> A_SHIFT;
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
