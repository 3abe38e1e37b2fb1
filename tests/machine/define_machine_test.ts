import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { memoryHostStorage, startHost } from "../../effects/host/mod.ts";
import { isNewCommand } from "../../effects/machine/versions/new_commands.ts";
import { checkMachine } from "../../effects/logs/public.ts";
import { type Codec, defineMachine, jsonCodec, stateMachineOf, valueCodec } from "../../effects/mod.ts";
import { CHARGE, FIRST, migrate, PLAIN, RULES, SECOND } from "../runtime/node/releases/billing.ts";

Deno.test("outside a node, the newest version is in force", () => {
  const machine = stateMachineOf(SECOND);
  assertEquals(machine.apply({ commands: [CHARGE], index: 1, records: () => [] }), [40]);
  assertEquals(machine.query(null), { credit: 9_960, price: 40 });
});

Deno.test("the compiler infers the old state, and requires migrate if the state's type changes", () => {
  const inferred = defineMachine({
    ...RULES,
    version: 1,
    previous: PLAIN,
    migrate: (old) => ({ credit: old.balance, price: 1 }),
  });
  assertEquals(inferred.initial.credit, 10_000);
  // @ts-expect-error: the old state has no `credit`
  defineMachine({ ...RULES, version: 1, previous: PLAIN, migrate: (old) => ({ credit: old.credit, price: 1 }) });
  // @ts-expect-error: `migrate` is missing
  defineMachine({ ...RULES, version: 1, previous: PLAIN });
  assertEquals(defineMachine({ ...RULES, version: 2, previous: FIRST }).initial, FIRST.initial);
});

Deno.test("a definition that cannot work is refused", () => {
  const { commandCodec: _, ...withoutCodec } = PLAIN;
  const faults: readonly (readonly [object, string])[] = [
    [{ version: 1, previous: FIRST }, "higher than that of previous"],
    [{ version: 0, initial: 0 }, "`version`"],
    [{ version: 1 }, "either initial or previous"],
    [{ version: 1, initial: 0, previous: PLAIN }, "either initial or previous"],
    [{ version: 1, initial: 0, migrate }, "migrate needs previous"],
    [{ version: 1, previous: withoutCodec }, "valueCodec"],
    [{ version: 1, previous: PLAIN, migrat: migrate }, "`migrate`"],
  ];
  for (const [fields, message] of faults) {
    assertThrows(() => defineMachine({ ...RULES, ...fields } as never), TypeError, message);
  }
});

Deno.test("startHost refuses a machine with versions", async () => {
  const options = { id: 1, voters: [1], storage: memoryHostStorage(), send() {}, machine: FIRST };
  await assertRejects(() => startHost(options), Error, "needs startNode");
});

Deno.test("a version's own query and withTime determine the types, and serve without options", () => {
  const first = defineMachine({
    version: 1,
    initial: { at: 0 },
    commandCodec: jsonCodec(t.type({ add: t.number })),
    withTime: (command, time) => ({ ...command, time }),
    apply: (_state: { at: number }, { add, time }: { add: number; time: number }) => [{ at: time + add }, null],
    query: ({ at }, factor: number) => at * factor,
  });
  const machine = stateMachineOf(first);
  machine.apply({ commands: [{ add: 1 }], index: 1, time: 20, records: () => [] });
  assertEquals(machine.query(2) satisfies number | Promise<number>, 42);
  assertEquals(checkMachine(first, { commands: [{ add: 1 }] }).state, { at: 1 });
  const rules = { commandCodec: first.commandCodec, apply: first.apply, version: 2, previous: first };
  const second = defineMachine({ ...rules, withTime: (command, time) => ({ ...command, time }), query: () => "new" });
  // @ts-expect-error: before the switch, the answer is a number
  stateMachineOf(second).query(null) satisfies string | Promise<string>;
  // @ts-expect-error: nothing gives this version's commands their time
  stateMachineOf(defineMachine(rules));
});

Deno.test("a machine without a version may use the name query for something else", () => {
  const own = { ...PLAIN, query: (text: string) => text.length };
  const machine = stateMachineOf(own);
  assertEquals(machine.query(null) satisfies { balance: number } | Promise<unknown>, PLAIN.initial);
});

const Old = t.type({ amount: t.number });
const New = t.intersection([Old, t.partial({ dryRun: t.boolean })]);

function mapOf(item: t.Mixed): t.Mixed {
  const is = (value: unknown): value is Map<unknown, unknown> =>
    value instanceof Map && [...value.values()].every(item.is);
  return new t.Type(
    "Map",
    is,
    (value, context) => is(value) ? t.success(value) : t.failure(value, context),
    t.identity,
  );
}

/** Each puts an item's type, and an item, at some place of a command. */
const PLACES: Readonly<Record<string, readonly [(item: t.Mixed) => t.Mixed, (item: object) => unknown]>> = {
  "the top": [(item) => item, (item) => item],
  "a list": [(item) => t.type({ items: t.readonlyArray(item) }), (item) => ({ items: [{ amount: 1 }, item] })],
  "a tuple": [(item) => t.tuple([t.string, item]), (item) => ["a", item]],
  "a large record": [
    (item) => t.record(t.string, item),
    (item) => ({ ...Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`k${i}`, { amount: i }])), last: item }),
  ],
  "a union whose other member has the field": [
    (item) => t.union([t.type({ refund: t.number, dryRun: t.boolean }), item]),
    (item) => item,
  ],
  "a recursive type": [
    (item) => {
      const tree: t.Mixed = t.recursion("Tree", () => t.partial({ child: tree, item }));
      return tree;
    },
    (item) => ({ child: { child: { item } } }),
  ],
  "a handwritten type": [mapOf, (item) => new Map([["a", item]])],
  "a refinement": [(item) => t.refinement(t.unknown, item.is), (item) => item],
};

Deno.test("a field is new if the caller gave it and only the newest codec knows it, wherever it lies", () => {
  for (const [name, [typeOf, commandOf]] of Object.entries(PLACES)) {
    const isNew = (item: object) => isNewCommand(commandOf(item), valueCodec(typeOf(Old)), valueCodec(typeOf(New)));
    const items = [{ amount: 5, dryRun: true }, { amount: 5 }, { amount: 5, note: "" }, {
      amount: 5,
      dryRun: undefined,
    }];
    assertEquals([...items, { amount: "" }].map(isNew), [true, false, false, false, false], name);
  }
});

Deno.test("a new field may have any type, but the content of an old unknown one is not new", () => {
  const isNew = (old: t.Mixed, newest: t.Mixed) =>
    isNewCommand({ amount: 1, meta: { a: 1 } }, jsonCodec(old), jsonCodec(newest));
  assertEquals(isNew(Old, t.partial({ meta: t.unknown })), true);
  assertEquals(isNew(t.partial({ meta: t.unknown }), t.partial({ meta: t.type({ a: t.number }) })), false);
});

Deno.test("a handwritten codec knows the fields that it keeps, except for its defaults", () => {
  const keeping = (defaults: Record<string, unknown>): Codec<unknown> => ({
    encode: jsonCodec(t.unknown).encode,
    decode(data) {
      const given = JSON.parse(new TextDecoder().decode(data));
      return E.right(Object.fromEntries(Object.entries(defaults).map(([key, value]) => [key, given[key] ?? value])));
    },
  });
  const newest = keeping({ amount: 0, dryRun: false });
  for (const old of [keeping({ amount: 0 }), jsonCodec(Old) as Codec<unknown>]) {
    const commands = [{ amount: 5, dryRun: true }, { amount: 5 }, { amount: 5, note: "" }];
    assertEquals(commands.map((command) => isNewCommand(command, old, newest)), [true, false, false]);
  }
});
