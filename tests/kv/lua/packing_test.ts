// The compiler patches instructions long after it has emitted them, and fengari reads them to name a value in an error.
// Both must work in a function that is packed while it is compiled.
import { assertEquals } from "@std/assert";
import { Replica } from "../engine/replica.ts";

/** An expression with the value 1 and a statement, each with more items than the compiler holds unpacked. */
const ONE = `(x${"*x".repeat(1_100)})`;
const PADDING = "do local a, b = 1, 2 end ".repeat(600);
const STRINGS = Array.from({ length: 4_200 }, (_, i) => `'s${i}'`);

const CASES: readonly (readonly [name: string, script: string, result: unknown])[] = [
  ["and, or", `return {x + 1 or ${ONE}, nil and ${ONE} or 3, x > 1 and ${ONE} or x < 2 and ${ONE} + 3}`, [2, 3, 4]],
  ["a negated list of tests", `return {not (x or ${ONE}), not (not x and ${ONE})}`, [null, 1]],
  ["branches", `if x == 1 then x = 5 elseif x == 2 then ${PADDING} else ${PADDING} end return x`, 5],
  ["a numeric loop", `for i = 1, 3 do x = x + i ${PADDING} end for i = 1, 0 do x = 0 ${PADDING} end return x`, 7],
  ["a generic loop", `for _, n in ipairs{2, 3} do x = x * n ${PADDING} end return x`, 6],
  ["repeat", `local n = 0 repeat n = n + 1 until n > 2 and ${ONE} return n`, 3],
  [
    "a break that closes a variable",
    `local f while x do local v = 7 f = function() return v end if x then break end ${PADDING} end local w = 8 return f()`,
    7,
  ],
  // The order of `pairs` depends on the size that the constructor gave the table.
  [
    "nested tables",
    `local s = '' for k in pairs(({{[1] = 1, [2] = {}, [3] = ${ONE}, [4] = 1}})[1]) do s = s .. k end return s`,
    "1243",
  ],
  ["many constants", `local t = {${STRINGS}} return {t[1], t[4200], #t, 0.5 * 4}`, ["s0", "s4199", 4_200, 2]],
  [
    "the name of a local variable",
    `return select(2, pcall(function() local early ${PADDING}\n\nreturn early.y end))`,
    "user_script:3: attempt to index local 'early' (a nil value)",
  ],
  [
    "the name of an upvalue",
    `local t, late = {${STRINGS}} return select(2, pcall(function()\nlate()\n${PADDING} end))`,
    "user_script:2: attempt to call upvalue 'late' (a nil value)",
  ],
  [
    "the name of a field",
    `return select(2, pcall(function() local t = {} ${PADDING} return t.missing.y end))`,
    "user_script:1: attempt to index field 'missing' (a nil value)",
  ],
];

for (const [name, script, result] of CASES) {
  Deno.test(`packing a long Lua function preserves ${name}`, async () => {
    assertEquals(await new Replica().ask("eval", `local x = 1 ${script}`, 0), result);
  });
}
