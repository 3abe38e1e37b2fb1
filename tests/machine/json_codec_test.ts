// `jsonCodec` refuses data that JSON would lose, and accepts what it converts on purpose.
import { assertEquals, assertThrows } from "@std/assert";
import * as t from "io-ts";
import { Buffer } from "node:buffer";
import { strictVariantOf } from "../../effects/machine/codec.ts";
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

Deno.test("jsonCodec refuses a command whose Date would come back as a string, unless the type restores it", () => {
  const { encode } = strictVariantOf(codec);
  assertThrows(() => encode({ data: [{ at: new Date(0) }] }), TypeError, "value.data[0].at is an instance of Date");
  assertThrows(() => encode({ data: new URL("https://shop.example") }), TypeError, "value.data is an instance of URL");
  assertThrows(() => encode({ data: Buffer.of(1) }), TypeError, "value.data is an instance of Buffer");
  const date = new t.Type<Date, unknown>(
    "Date",
    (value) => value instanceof Date,
    (text) => t.success(new Date(`${text}`)),
    t.identity,
  );
  const restoring = strictVariantOf(jsonCodec(t.type({ at: date })));
  assertEquals(right(restoring.decode(restoring.encode({ at: new Date(0) }))), { at: new Date(0) });
});

Deno.test("jsonCodec also finds a Date in a Map, and accepts one that the type resets to null", () => {
  const strictly = <A>(encode: (value: A) => unknown, decode: (json: never) => A) =>
    strictVariantOf(
      jsonCodec(new t.Type<A, unknown>("A", (_): _ is A => true, (json) => t.success(decode(json as never)), encode)),
    );
  const map = strictly((value: Map<string, unknown>) => [...value], (entries: [string, unknown][]) => new Map(entries));
  assertThrows(() => map.encode(new Map([["a", new Date(0)]])), TypeError, "value.get(…) is an instance of Date");
  const cached = strictly<{ cache: Date | null }>((value) => value, () => ({ cache: null }));
  assertEquals(right(cached.decode(cached.encode({ cache: new Date(0) }))), { cache: null });
});
