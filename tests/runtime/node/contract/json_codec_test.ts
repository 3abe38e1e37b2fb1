import { assertEquals, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { jsonCodec, valueCodec } from "../../../../mod.ts";

Deno.test("jsonCodec() keeps a replacement character, and refuses invalid UTF-8", () => {
  const codec = jsonCodec(t.string);
  assertEquals(codec.decode(codec.encode("a\ufffdb")), E.right("a\ufffdb"));
  assertEquals(E.isLeft(codec.decode(new Uint8Array([0x22, 0xff, 0x22]))), true);
});

Deno.test("jsonCodec() names the codec that reads a command which was logged with an undefined field", () => {
  const logged = valueCodec(t.unknown).encode({ note: undefined });
  assertStringIncludes(E.getOrElseW(String)(jsonCodec(t.string).decode(logged)), "Use valueCodec");
});
