/** The shortcut for recorded messages accepts nothing that the codec refuses or reads differently. */
import { assertEquals, assertGreater } from "@std/assert";
import fc from "fast-check";
import { Message } from "../../effects/logs/public.ts";
import { plainMessage } from "../../effects/logs/native/plain_message.ts";
import { anyMessage } from "../wire/arbitraries.ts";
import { right } from "../support/either.ts";
import { times } from "../support/times.ts";

const VALUES: readonly unknown[] = [undefined, null, -1, 0.5, 2 ** 53, "1", true, [], ["a"], {}, {
  index: 1,
  term: 1,
  x: 1,
}];

Deno.test("a plain message is what the codec decodes, also if one of its fields is changed or added", () => {
  let accepted = 0;
  for (const message of fc.sample(anyMessage, { seed: 1, numRuns: times(3_000, 100) })) {
    const json = Object(Message.encode(message));
    const changed = [...Object.keys(json), "other"].flatMap((name) =>
      VALUES.map((value) => ({ ...json, [name]: value }))
    );
    for (const text of [json, ...changed].map((one) => JSON.stringify(one))) {
      const plain = plainMessage(JSON.parse(text));
      if (plain === null) continue;
      assertEquals(plain, right(Message.decode(JSON.parse(text))), text);
      accepted++;
    }
  }
  assertGreater(accepted, 50);
});
