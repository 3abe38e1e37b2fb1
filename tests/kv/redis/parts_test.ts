// Integers, globs, addresses and passwords.
import { assert, assertEquals, assertFalse } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { literalPrefix, matchesGlob } from "../../../effects/kv/engine/glob.ts";
import { parseSafe } from "../../../effects/kv/engine/words.ts";
import { splitAddress } from "../../../effects/kv/redis/context.ts";
import { isPassword } from "../../../effects/kv/redis/password.ts";
import { formatAddress } from "../../../effects/runtime/transport/address.ts";
import { bytes, characters } from "./test_client.ts";
import fc from "fast-check";

Deno.test("parseSafe() reads a part of the bytes, and no more than 15 digits", () => {
  assertEquals(parseSafe(bytes("*123\r\n"), 1, 4), 123);
  assertEquals(parseSafe(bytes("-123"), 0, 4), -123);
  assertEquals(parseSafe(bytes("0"), 0, 1), 0);
  assertEquals(parseSafe(bytes("9".repeat(15)), 0, 15), 999_999_999_999_999);
  assertEquals(parseSafe(bytes("9".repeat(16)), 0, 16), NaN);
  assertEquals(parseSafe(bytes(""), 0, 0), NaN);
});

const GLOBS: readonly (readonly [pattern: string, matches: string, differs: string])[] = [
  ["", "", "a"],
  ["a", "a", "b"],
  ["a", "a", "aa"],
  ["*", "", "-"],
  ["*", "anything", "-"],
  ["a*", "a", "ba"],
  ["a*c", "abbc", "abcd"],
  ["*b*", "abc", "acd"],
  ["a*b*c", "aXbYbZc", "aXcYb"],
  ["a?c", "abc", "ac"],
  ["[abc]x", "bx", "dx"],
  ["[a-c]x", "bx", "dx"],
  ["[c-a]x", "bx", "dx"],
  ["[^a-c]x", "dx", "bx"],
  ["[a\\]]x", "]x", "bx"],
  ["[a-]x", "^", "-x"], // The bracket ends a range, so the class is not closed.
  ["[]x", "-", "x"],
  ["[^]x", "ax", "x"],
  ["[ab", "a", "c"],
  ["\\*", "*", "a"],
  ["a\\?", "a?", "ab"],
  ["a\\", "a\\", "ab"],
  ["\xff*", "\xff\x00", "\xfe"],
  ["**", "a", ""],
];

for (const [pattern, matches, differs] of GLOBS) {
  Deno.test(`matchesGlob() with ${JSON.stringify(pattern)} takes ${JSON.stringify(matches)}`, () => {
    if (matches !== "-") assert(matchesGlob(bytes(pattern), bytes(matches)), `it does not match ${matches}`);
    if (differs !== "-") assertFalse(matchesGlob(bytes(pattern), bytes(differs)), `it matches ${differs}`);
  });
}

Deno.test("matchesGlob() does not backtrack exponentially", () => {
  assertEquals(matchesGlob(bytes("a*".repeat(50) + "b"), bytes("a".repeat(2_000))), false);
});

Deno.test("matchesGlob() agrees with a regular expression", () => {
  const alphabet = fc.constantFrom("a", "b", "*", "?");
  fc.assert(
    fc.property(
      fc.array(alphabet, { maxLength: 8 }),
      fc.array(fc.constantFrom("a", "b"), { minLength: 1, maxLength: 8 }), // The empty key is a special case.
      (pattern, key) => {
        const expression = new RegExp(`^${pattern.map((c) => c === "*" ? ".*" : c === "?" ? "." : c).join("")}$`);
        assertEquals(matchesGlob(bytes(pattern.join("")), bytes(key.join(""))), expression.test(key.join("")));
      },
    ),
    { seed: 1 },
  );
});

Deno.test("literalPrefix() returns the prefix shared by all matches", () => {
  const prefixes = [["user:*", "user:"], ["a\\*b?", "a*b"], ["*", ""], ["[a]b", ""], ["abc", "abc"], ["a\\", "a\\"]];
  for (const [pattern, prefix] of prefixes) assertEquals(characters(literalPrefix(bytes(pattern))), prefix);
});

Deno.test("splitAddress() parses host names, IPv4 and IPv6", () => {
  assertEquals(splitAddress("localhost:0"), O.some({ hostname: "localhost", port: 0 }));
  assertEquals(splitAddress("127.0.0.1:65535"), O.some({ hostname: "127.0.0.1", port: 65_535 }));
  assertEquals(splitAddress("[::1]:80"), O.some({ hostname: "::1", port: 80 }));
  for (const wrong of ["", "a", ":1", "a:", "a:b", "a:1:2", "a:65536", "::1:80", "[::1]", "a b:1", "a:1\n"]) {
    assertEquals(splitAddress(wrong), O.none, wrong);
  }
});

Deno.test("formatAddress() is the inverse of splitAddress()", () => {
  for (const address of ["localhost:0", "[::1]:80"]) {
    const parts = splitAddress(address);
    assertEquals(O.isSome(parts) ? formatAddress(parts.value) : "", address);
  }
});

Deno.test("isPassword() accepts only the exact password", () => {
  for (const password of ["sesame", "séß"]) {
    assert(isPassword(new TextEncoder().encode(password), password), password);
  }
  for (const wrong of ["", "Sesame", "sesam", "sesame ", "x".repeat(10_000)]) {
    assertFalse(isPassword(bytes(wrong), "sesame"), wrong);
  }
});
