import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import * as t from "io-ts";
import { memoryHostStorage, startHost } from "../../effects/host/mod.ts";
import { isNewCommand } from "../../effects/machine/versions/new_commands.ts";
import { defineMachine, jsonCodec, stateMachineOf, valueCodec } from "../../effects/mod.ts";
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

Deno.test("a field is new if only the newest codec checks it, however deep it lies", () => {
  for (const codecOf of [jsonCodec, valueCodec]) {
    const withItems = (item: t.Mixed) => codecOf(t.type({ items: t.array(item) })) as never;
    const [old, newest] = [
      t.type({ id: t.number }),
      t.intersection([t.type({ id: t.number }), t.partial({ count: t.number })]),
    ];
    const isNew = (...items: readonly object[]) => isNewCommand({ items }, withItems(old), withItems(newest));
    assertEquals([isNew({ id: 1 }), isNew({ id: 1, note: "" }), isNew({ id: "" })], [false, false, false]);
    assertEquals(isNew({ id: 1 }, { id: 2, count: 3 }), true);
  }
});
