// Tests the in-flight window against an array model.
import { assertEquals, assertStrictEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import fc from "fast-check";
import { addInflight, freeInflights, listInflights, NO_INFLIGHTS } from "../../core/inflights.ts";
import type { Inflights } from "../../core/mod.ts";
import { times } from "../support/times.ts";

type Model = readonly (readonly [index: number, bytes: number])[];

/** A version of the window and its expected content. */
interface Version {
  readonly inflights: Inflights;
  readonly model: Model;
}

/** An operation on the version at position `of`. */
type Operation =
  | { readonly type: "add"; readonly of: number; readonly entries: number; readonly bytes: number }
  | { readonly type: "free"; readonly of: number; readonly ahead: number };

const operations: fc.Arbitrary<Operation> = fc.oneof(
  fc.record({
    type: fc.constant("add" as const),
    of: fc.nat({ max: 40 }),
    entries: fc.integer({ min: 1, max: 5 }),
    bytes: fc.nat({ max: 100 }),
  }),
  fc.record({ type: fc.constant("free" as const), of: fc.nat({ max: 40 }), ahead: fc.nat({ max: 12 }) }),
);

describe("Inflights", () => {
  it("match the array model in every version, including forked ones", () => {
    fc.assert(
      fc.property(fc.array(operations, { maxLength: 60 }), (list) => {
        const versions: Version[] = [{ inflights: NO_INFLIGHTS, model: [] }];
        for (const operation of list) {
          // Usually extend the newest version, and sometimes fork an older one.
          const position = operation.of < 30 ? versions.length - 1 : operation.of % versions.length;
          versions.push(operate(versions[position], operation));
        }
        for (const version of versions) assertAgrees(version);
      }),
      { seed: 1, numRuns: times(1000) },
    );
  });

  it("free the oldest messages once their last entry is acknowledged", () => {
    const three = [3, 5, 9].reduce((inflights, index) => addInflight(inflights, index, 10), NO_INFLIGHTS);
    assertEquals(listInflights(freeInflights(three, 2)), [[3, 10], [5, 10], [9, 10]]);
    assertEquals(listInflights(freeInflights(three, 3)), [[5, 10], [9, 10]]);
    assertEquals(listInflights(freeInflights(three, 8)), [[9, 10]]);
    assertEquals(listInflights(freeInflights(three, 9)), []);
  });

  it("count their messages and bytes", () => {
    const two = addInflight(addInflight(NO_INFLIGHTS, 1, 7), 2, 5);
    assertEquals([two.count, two.bytes], [2, 12]);
    const one = freeInflights(two, 1);
    assertEquals([one.count, one.bytes], [1, 5]);
  });

  it("return the same object when nothing is freed", () => {
    const one = addInflight(NO_INFLIGHTS, 4, 1);
    assertStrictEquals(freeInflights(one, 3), one);
    assertStrictEquals(freeInflights(NO_INFLIGHTS, 9), NO_INFLIGHTS);
  });
});

function operate({ inflights, model }: Version, operation: Operation): Version {
  switch (operation.type) {
    case "add": {
      const index = (model.length > 0 ? model[model.length - 1][0] : 0) + operation.entries;
      const { bytes } = operation;
      return { inflights: addInflight(inflights, index, bytes), model: [...model, [index, bytes]] };
    }
    case "free": {
      const to = (model.length > 0 ? model[0][0] : 0) + operation.ahead - 2;
      return { inflights: freeInflights(inflights, to), model: model.filter(([index]) => index > to) };
    }
  }
}

function assertAgrees({ inflights, model }: Version): void {
  assertEquals(listInflights(inflights), model);
  assertEquals([inflights.count, inflights.bytes], [model.length, model.reduce((sum, [, bytes]) => sum + bytes, 0)]);
}

Deno.test("a window holds its messages in order, and equals any other window that holds them", () => {
  const edits = fc.array(fc.record({ add: fc.array(fc.integer({ min: 1, max: 9 })), free: fc.nat(40) }));
  fc.assert(
    fc.property(fc.constantFrom(0, 2 ** 31 - 20, 2 ** 32 - 20), edits, (start, edits) => {
      let window = NO_INFLIGHTS;
      let messages: [index: number, bytes: number][] = [];
      let last = start;
      for (const { add, free } of edits) {
        for (const entries of add) {
          last += entries;
          messages.push([last, entries]);
          window = addInflight(window, last, entries);
        }
        messages = messages.filter(([index]) => index > last - free);
        window = freeInflights(window, last - free);
        assertEquals(listInflights(window), messages);
        assertEquals(window, messages.reduce((built, message) => addInflight(built, ...message), NO_INFLIGHTS));
      }
    }),
    { seed: 1, numRuns: 50 },
  );
});
