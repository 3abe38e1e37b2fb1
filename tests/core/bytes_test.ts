import { assertEquals, assertFalse } from "@std/assert";
import { equalBytes } from "../../core/bytes.ts";

Deno.test("equalBytes finds a difference at any position, also in long arrays at odd offsets", () => {
  for (const length of [1, 255, 256, 257, 258, 259]) {
    const bytes = Uint8Array.from({ length }, (_, i) => i);
    const shifted = Uint8Array.of(9, ...bytes).subarray(1);
    assertEquals([equalBytes(bytes, shifted), equalBytes([...bytes], shifted)], [true, true]);
    assertFalse(equalBytes(bytes, shifted.subarray(1)), `${length} bytes`);
    for (let at = 0; at < length; at++) assertFalse(equalBytes(bytes.with(at, bytes[at] ^ 1), shifted), `at ${at}`);
  }
});
