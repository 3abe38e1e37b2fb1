// `valueCodec` and `jsonCodec` with the Standard Schemas of zod and valibot.
import { assertEquals, assertMatch, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import * as v from "valibot";
import { z } from "zod";
import { type Codec, defineMachine, jsonCodec, stateMachineOf, valueCodec } from "../../../effects/mod.ts";
import { strictVariantOf } from "../../../effects/machine/codec.ts";
import { defineSqliteMachine, sqliteMachineOf, testSqliteMachine } from "../../../effects/machine/sqlite/mod.ts";
import type { StandardSchema } from "../../../effects/machine/values/schema.ts";
import { hasUnknownField, isNewCommand } from "../../../effects/machine/versions/new_commands.ts";
import { left } from "../../support/either.ts";

const CODECS: readonly ((schema: StandardSchema) => Codec<unknown>)[] = [valueCodec, jsonCodec];

Deno.test("the output of a schema is stored, so its default runs once", () => {
  for (const codecOf of CODECS) {
    let calls = 0;
    const schemas = [
      z.object({ id: z.number().default(() => ++calls), name: z.string().trim() }),
      v.object({ id: v.optional(v.number(), () => ++calls), name: v.pipe(v.string(), v.trim()) }),
    ];
    for (const codec of schemas.map(codecOf)) {
      calls = 0;
      const data = strictVariantOf(codec).encode({ name: " Ann ", other: 1 });
      assertEquals([codec.decode(data), calls], [E.right({ id: 1, name: "Ann" }), 1]);
      assertThrows(() => codec.encode({ name: 5 }), TypeError, "name: Invalid");
      assertMatch(left(codec.decode(new TextEncoder().encode("{}"))), /^name: Invalid/);
    }
  }
});

Deno.test("a value is refused unless the schema returns its output unchanged", () => {
  for (const codecOf of CODECS) {
    const encode = (schema: StandardSchema, value: unknown) => () => codecOf(schema).encode(value);
    assertThrows(encode(z.object({ n: z.number().transform((n) => 100 * n) }), { n: 1 }), TypeError, "changes value.n");
    assertThrows(encode(v.pipe(v.string(), v.transform(Number)), "1"), TypeError, "It refuses that value");
    assertThrows(encode(z.array(z.number()).transform((all) => all.slice(1)), [1, 1, 1]), TypeError, "changes value.1");
    // The default has another order of keys than the second output.
    const codec = codecOf(z.object({ size: z.object({ a: z.number(), b: z.number() }).default({ b: 2, a: 1 }) }));
    assertEquals(codec.decode(codec.encode({})), E.right({ size: { a: 1, b: 2 } }));
  }
  const later = z.date().transform((date) => new Date(date.getTime() + 1));
  assertThrows(() => valueCodec(later).encode(new Date(0)), TypeError, "changes value again");
});

Deno.test("a schema that is asynchronous, or throws, refuses the value without an unhandled rejection", () => {
  const schemas = [
    z.number().refine(() => Promise.resolve(true)),
    z.number().transform(() => JSON.parse("{")),
    v.pipeAsync(v.number(), v.checkAsync(() => Promise.reject(new Error("down")))),
  ];
  for (const codec of schemas.flatMap((schema) => CODECS.map((codecOf) => codecOf(schema)))) {
    assertThrows(() => codec.encode(1), TypeError, "must validate synchronously");
    assertMatch(left(codec.decode(new TextEncoder().encode("1"))), /must validate synchronously/);
  }
});

Deno.test("valueCodec keeps what JSON would lose, and jsonCodec refuses it unless the schema restores it", () => {
  const value = { at: new Date(5), cents: 5n, tags: new Set(["a"]) };
  const codec = valueCodec(z.object({ at: z.date(), cents: z.bigint(), tags: z.set(z.string()) }));
  assertEquals(codec.decode(codec.encode(value)), E.right(value));
  assertThrows(() => jsonCodec(z.date()).encode(value.at), TypeError, "use valueCodec");
  assertThrows(() => strictVariantOf(jsonCodec(z.unknown())).encode(value.at), TypeError, "JSON cannot hold");
  const coerced = jsonCodec(z.coerce.date());
  assertEquals(coerced.decode(strictVariantOf<unknown>(coerced).encode("1970-01-01T00:00:00.005Z")), E.right(value.at));
});

Deno.test("a field is new only if the caller gives it, and only the new schema keeps it", () => {
  for (const codecOf of CODECS) {
    const item = { name: z.string(), at: z.coerce.date().optional() };
    const old = codecOf(z.object({ items: z.array(z.object(item)) }));
    const next = codecOf(z.object({ items: z.array(z.object({ ...item, gift: z.boolean().default(false) })) }));
    const commands = [{}, { at: new Date(0) }, { other: 1 }, { gift: true }].map((more) => ({
      items: [{ name: "a", ...more }],
    }));
    assertEquals(commands.map((command) => isNewCommand(command, old, next)), [false, false, false, true]);
    assertEquals(commands.map((command) => hasUnknownField(command, old, () => true)), [false, false, true, true]);
    assertEquals(isNewCommand(commands[3], codecOf(z.looseObject({})), next), false);
    // The old schema would run its default on every node.
    assertEquals(isNewCommand(commands[0], next, old), true);
  }
});

Deno.test("propose takes the type of the schema's input, and apply gets that of its output", () => {
  const commandCodec = valueCodec(z.object({ by: z.number().default(1) }));
  const { codec } = stateMachineOf(
    defineMachine({ version: 1, initial: 0, commandCodec, apply: (sum: number, { by }) => [sum + by, null] }),
  );
  assertEquals(codec.command.decode(codec.command.encode({})), E.right({ by: 1 }));
  // @ts-expect-error The field has another type.
  assertThrows(() => codec.command.encode({ by: "1" }));
  const plain = stateMachineOf(
    defineMachine({
      version: 1,
      initial: 0,
      commandCodec: valueCodec(t.number),
      apply: (sum: number, n) => [sum + n, 0],
    }),
  );
  // @ts-expect-error A codec without a schema has no other input.
  const data = plain.codec.command.encode(undefined);
  assertMatch(left(plain.codec.command.decode(data)), /expected number/);
  const doubling = defineSqliteMachine({ version: 1, commandCodec, apply: (_sql, { by }) => 2 * by });
  assertEquals(testSqliteMachine(doubling).apply({}), 2);
  assertEquals(sqliteMachineOf(doubling, ":memory:").codec.command.encode({}), codec.command.encode({}));
  // @ts-expect-error The field has another type.
  assertThrows(() => testSqliteMachine(doubling).apply({ by: "1" }));
});
