// A trial fails for data that a codec loses, and for nothing that a healthy codec does.
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { finish } from "../../effects/base/steps.ts";
import { findCodecLoss } from "../../effects/machine/versions/codec_loss.ts";

const lossOf = (state: unknown, decoded: unknown) => finish(findCodecLoss({ name: "state" }, state, decoded));

class Money {
  readonly #cents = 1;

  get cents(): number {
    return this.#cents;
  }
}

class Row {
  name = "a";
}

Deno.test("the path of what JSON loses is named", () => {
  for (const value of [new Map([[1, 2]]), new Set([1]), new Date(0), NaN, Uint8Array.of(1), new Money()]) {
    const state = { first: { a: [] }, rows: [1, { value }] };
    assertEquals(lossOf(state, JSON.parse(JSON.stringify(state))), "state.rows[1].value");
  }
  assertEquals(lossOf(new Map([["a", { n: 1 }]]), new Map([["a", { n: 2 }]])), 'state.get("a").n');
  assertEquals(lossOf(new Map([[1, 0]]), new Map([["1", 0]])), "state[key 0]");
  assertEquals(lossOf([1, 2], [1]), "state[1]");
});

Deno.test("defaults, other orders, instances and cycles are no loss", () => {
  const cycle = (): object => ((object) => Object.assign(object, { object }))({});
  const pairs = [
    [{ a: 1, b: undefined, c: -0 }, { c: 0, a: 1, cache: new Map() }],
    [new Map([["a", 1], ["b", 2]]), new Map([["b", 2], ["a", 1]])],
    [new Set([{}, 1]), new Set([1, {}])],
    [[{ name: "a" }, { cents: 1 }, new Money()], [new Row(), new Money(), new Money()]],
    [Buffer.of(1), Uint8Array.of(1)],
    [cycle(), cycle()],
  ];
  assertEquals(pairs.map(([state, decoded]) => lossOf(state, decoded)), pairs.map(() => null));
});
