// Mistakes that the real `@std` packages reject. `deno task test:std` runs this file on them, and plain `deno test` on the
// stand-ins, so the two cannot drift apart on these points.
import { assertEquals, assertNotEquals, assertThrows } from "@std/assert";
import { spy, stub } from "@std/testing/mock";

class Box {
  readonly #content: number;

  constructor(content: number) {
    this.#content = content;
  }

  get content(): number {
    return this.#content;
  }
}

Deno.test("assertEquals compares getters and the stacks of errors, at any depth", () => {
  const first = new Error("failed");
  const second = new Error("failed");
  const wrappers = [
    (value: unknown) => value,
    (value: unknown) => ({ list: [value] }),
    (value: unknown) => new Map([["key", value]]),
    (value: unknown) => new Set([value]),
  ];
  for (const wrap of wrappers) {
    assertThrows(() => assertEquals(wrap(first), wrap(second)));
    assertThrows(() => assertEquals(wrap(new Box(1)), wrap(new Box(2))));
    assertEquals(wrap(new Box(1)), wrap(new Box(1)));
  }
});

Deno.test("assertNotEquals ignores the sign of zero and a missing prototype", () => {
  assertThrows(() => assertNotEquals([0], [-0]));
  assertThrows(() => assertNotEquals({}, Object.create(null)));
  assertNotEquals<unknown>({}, { field: undefined });
});

Deno.test("only a method can be stubbed, and it is stubbed and restored once", () => {
  const target = { field: 1, method: () => 1 };
  assertThrows(() => stub(target, "field"));
  const stubbed = stub(target, "method");
  assertThrows(() => stub(target, "method"));
  stubbed.restore();
  assertThrows(() => stubbed.restore());
});

Deno.test("a spy records a call when it ends, with its receiver", () => {
  const target = { countdown: (n: number): number => n === 0 ? 0 : target.countdown(n - 1) };
  using spied = spy(target, "countdown");
  target.countdown(1);
  assertEquals(spied.calls, [{ args: [0], returned: 0, self: target }, { args: [1], returned: 0, self: target }]);
});
