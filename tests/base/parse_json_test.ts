// `parseJson` reads every key as it was written, whatever the process has parsed before.
import { assertEquals, assertThrows } from "@std/assert";
import { parseJson } from "../../effects/base/parse_json.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import { times } from "../support/times.ts";

Deno.test("parseJson returns the keys of random texts, in their order", () => {
  const random = seededRandom(1);
  const characters = ["\\", '"', "\n", "a", "n", ":", "\ue000", "0", "__proto__"];
  const pick = (): string => characters[Math.floor(random.next() * characters.length)];
  const key = (): string => pick() + (random.next() < 0.5 ? pick() : "");
  for (let i = 0; i < times(200_000, 5_000); i++) {
    const value = [{ [key()]: key(), [key()]: 2 }, { [key()]: { [key()]: [{ [key()]: 1 }] } }];
    assertEquals(JSON.stringify(parseJson(JSON.stringify(value, null, i % 2))), JSON.stringify(value));
  }
});

Deno.test("parseJson takes any depth and spacing, and throws the errors of JSON.parse", () => {
  assertEquals(parseJson(`${"[".repeat(20_000)}{"\\n"\t:1}${"]".repeat(20_000)}`).length, 1);
  assertEquals(parseJson('{"\\u0061" : 1, "b": "\\":"}'), { a: 1, b: '":' });
  for (const text of ['{"\\n":}', '{"\\x":1}', '{"\\n":1,"a', '{"\\n":1} 2']) {
    assertThrows(() => parseJson(text), SyntaxError, assertThrows(() => JSON.parse(text), Error).message);
  }
});
