import { assertEquals } from "@std/assert";
import { load } from "../../../effects/kv/lua/fengari_modules.ts";
import { patchInstructions } from "../../../effects/kv/lua/instruction.ts";

Deno.test("each bit of an instruction decodes as in fengari, also after the compiler has changed it", async () => {
  const lopcodes = { ...await load("lopcodes") };
  patchInstructions(lopcodes);
  for (const code of Array.from({ length: 32 }, (_, bit) => [1 << bit, ~(1 << bit)]).flat()) {
    const instruction = lopcodes.CREATE_Ax(code & 0x3f, 0);
    lopcodes.SETARG_Ax(instruction, code >>> 6);
    for (const [field, value] of Object.entries(lopcodes.fullins(code))) assertEquals(instruction[field], value, field);
  }
});
