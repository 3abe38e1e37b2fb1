// `jsonCodec` refuses data that JSON would lose, and accepts what it converts on purpose.
import { assertEquals, assertThrows } from "@std/assert";
import * as t from "io-ts";
import { jsonCodec } from "../../effects/machine/json_codec.ts";
import { right } from "../support/either.ts";

const codec = jsonCodec(t.type({ data: t.unknown }));

class Point {
  x = 1;
}

class Secret {
  #amount = 1;

  get amount(): number {
    return this.#amount;
  }
}

Deno.test("jsonCodec names the data that JSON would lose", () => {
  const rows: readonly (readonly [unknown, string])[] = [
    [new Map([[1, 2]]), "value.data is an instance of Map"],
    [[{ tags: new Set([1]) }], "value.data[0].tags is an instance of Set"],
    [Uint8Array.of(1), "value.data is an instance of Uint8Array"],
    [new Secret(), "value.data is an instance of Secret"],
    [new Date(NaN), "value.data is an instance of Date"],
    [Infinity, "value.data is Infinity"],
    [[undefined], "value.data[0] is"],
    [() => {}, "value.data is a value of type function"],
    [/a/.exec("a"), "value.data.index is a named field of an array"],
    [{ [Symbol("id")]: 1 }, "Symbol(id)"],
  ];
  for (const [data, message] of rows) assertThrows(() => codec.encode({ data }), TypeError, message);
});

Deno.test("jsonCodec converts dates, public fields and getters, and omits an undefined field", () => {
  const data = {
    at: new Date(0),
    point: new Point(),
    none: undefined,
    get total() {
      return 2;
    },
  };
  assertEquals(right(codec.decode(codec.encode({ data }))), {
    data: { at: "1970-01-01T00:00:00.000Z", point: { x: 1 }, total: 2 },
  });
});
