import { assert, assertArrayIncludes, assertEquals, assertGreater } from "@std/assert";
import { minimize, minimizeWith } from "../../../effects/base/collections/minimize.ts";

const NUMBERS = Array.from({ length: 200 }, (_, i) => i);

Deno.test("minimize() leaves exactly what is needed", () => {
  for (const needed of [[], [0], [199], [3, 4], [0, 99, 100, 199]]) {
    const holds = (part: readonly number[]): boolean => needed.every((one) => part.includes(one));
    assertEquals(minimize(NUMBERS, holds), needed);
  }
});

Deno.test("no single element can be removed from the result of minimize()", () => {
  const holds = (part: readonly number[]): boolean =>
    part.filter((n) => n % 3 === 0).length >= 5 && part.length % 2 === 1;
  const least = minimize(NUMBERS.slice(0, 51), holds);
  assert(holds(least), least.join(" "));
  least.forEach((one, i) => assert(!holds(least.toSpliced(i, 1)), `${one} is not needed in ${least.join(" ")}`));
});

Deno.test("minimize() respects its attempt limit and reports progress", () => {
  const seen: [number, number][] = [];
  const least = minimize(NUMBERS, (part) => part.includes(7), {
    tries: 5,
    tried: (tries, length) => void seen.push([tries, length]),
  });
  assertArrayIncludes(least, [7]);
  assertGreater(least.length, 1);
  assertEquals(seen.map(([tries]) => tries), [1, 2, 3, 4, 5]);
});

Deno.test("minimizeWith() continues with the part that an attempt returns", () => {
  let attempts = 0;
  const least = minimizeWith(NUMBERS, (part) => {
    attempts++;
    const at = part.indexOf(120);
    return at < 0 ? null : part.slice(0, at + 1).filter((n) => n >= 110);
  });
  assertEquals(least, [120]);
  assert(attempts < 20, `${attempts} attempts`);
});
