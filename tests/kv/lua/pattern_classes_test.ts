import { assertEquals } from "@std/assert";
import { Replica } from "../engine/replica.ts";

/** How many of the 256 bytes belong to each class in the locale "C", which Redis uses. */
const SIZES = { a: 52, c: 33, d: 10, l: 26, p: 32, s: 6, u: 26, w: 62, x: 22, z: 1 };

const COUNT_MATCHES = "local all = '' for i = 0, 255 do all = all .. string.char(i) end " +
  "return select(2, all:gsub('%' .. ARGV[1], ''))";

Deno.test("each class of a Lua pattern matches its bytes, and its capital letter all others", async () => {
  const replica = new Replica();
  const count = (letter: string) => replica.ask("eval", COUNT_MATCHES, 0, letter);
  for (const [letter, size] of Object.entries(SIZES)) {
    assertEquals([await count(letter), await count(letter.toUpperCase())], [size, 256 - size], letter);
  }
});
