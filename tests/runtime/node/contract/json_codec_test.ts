import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { jsonCodec } from "../../../../mod.ts";

Deno.test("jsonCodec() keeps a replacement character, and refuses invalid UTF-8", () => {
  const codec = jsonCodec(t.string);
  assertEquals(codec.decode(codec.encode("a\ufffdb")), E.right("a\ufffdb"));
  assertEquals(E.isLeft(codec.decode(new Uint8Array([0x22, 0xff, 0x22]))), true);
});
