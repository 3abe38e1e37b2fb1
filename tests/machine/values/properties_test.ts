// Every enumerable property is kept exactly or refused with its path, and the work follows the data.
import { assert, assertEquals, assertGreater, assertLess, assertMatch, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { type Random, seededRandom } from "../../../effects/base/random/random.ts";
import { logCodec } from "../../../effects/machine/machine_codecs.ts";
import { copyData } from "../../../effects/machine/values/copy.ts";
import { findUnkept } from "../../../effects/machine/values/unkept.ts";
import { right } from "../../support/either.ts";
import { times } from "../../support/times.ts";
import { describeGraph, drawGraph, objectsIn } from "./graphs.ts";

const states = logCodec<unknown>("stateCodec", undefined);
const commands = logCodec<unknown>("commandCodec", undefined);

const KEYS = [
  ...["a", "toJSON", "index", "__proto__", "constructor", "", "-1", "1.5", "01", "1e21", "0", "3", "40", "70000"],
  ...[2 ** 32 - 2, 2 ** 32 - 1, 2 ** 32, 4_915_112_345, 1_799_000_000_000, 2 ** 53].map(String),
  Symbol("tag"),
];

/** A graph in which some objects of any kind have further properties, with any key and any attributes. */
function drawDecorated(random: Random): unknown {
  const pick = <A>(list: readonly A[]): A => list[Math.floor(random.next() * list.length)];
  const root = [drawGraph(random, 10)];
  const objects = objectsIn(root);
  for (let count = pick([1, 1, 2, 4]); count > 0; count--) {
    const object = pick(objects);
    const key = pick(KEYS);
    const enumerable = random.next() < 0.8;
    // Calling a hidden `toJSON` would change the data.
    const value = enumerable ? pick([null, undefined, 7, "text", 5n, pick(objects)]) : () => "hidden";
    const accessor = pick([null, null, null, null, { get: () => value }, { set() {} }]);
    const isElement = ArrayBuffer.isView(object) && typeof key === "string" && `${Number(key)}` === key;
    // A hidden `constructor` would only confuse the description.
    if (isElement || (key === "constructor" && !enumerable)) continue;
    Reflect.deleteProperty(object, key);
    const attributes = { enumerable, configurable: random.next() < 0.5 };
    Reflect.defineProperty(object, key, { ...attributes, ...accessor ?? { value, writable: random.next() < 0.5 } });
  }
  return root;
}

/** Whether the manual lists one of the value's enumerable properties as refused. */
function hasRefusedProperty(root: unknown, isState: boolean): boolean {
  return objectsIn(root, isState).some((object) =>
    Reflect.ownKeys(object).some((key) => {
      const { enumerable, get, set } = Object.getOwnPropertyDescriptor(object, key)!;
      const takesFields = [Object.prototype, Array.prototype, null].includes(Object.getPrototypeOf(object));
      const isElement = ArrayBuffer.isView(object) && typeof key === "string" && /^(0|[1-9]\d*)$/.test(key) &&
        !(object instanceof DataView);
      return enumerable && !isElement &&
        (typeof key === "symbol" || !takesFields || (isState && (get ?? set) !== undefined));
    })
  );
}

for (const [name, codec] of [["state", states], ["command", commands]] as const) {
  Deno.test(`every enumerable property of a ${name} is kept exactly, or refused with its path`, () => {
    const counts = { kept: 0, refused: 0 };
    const isState = name === "state";
    for (let seed = 1; seed <= times(50_000, 1_000); seed++) {
      const value = drawDecorated(seededRandom(seed));
      if (hasRefusedProperty(value, isState)) {
        const { message } = assertThrows(() => codec.encode(value), TypeError, undefined, `seed ${seed}`);
        assertMatch(message, new RegExp(`^${name}[.[].* is .*, which cannot be stored`, "s"), `seed ${seed}`);
        counts.refused++;
        continue;
      }
      const expected = describeGraph(value, isState);
      assertEquals(describeGraph(right(codec.decode(codec.encode(value))), isState), expected, `seed ${seed}`);
      assertEquals(describeGraph(copyData(value), false), describeGraph(value, false), `seed ${seed}`);
      assertEquals(findUnkept({ name }, value), null, `seed ${seed}`);
      counts.kept++;
    }
    assertGreater(Math.min(counts.kept, counts.refused), 100);
  });
}

Deno.test("encoding, copying and searching read only the items that a sparse array has", () => {
  for (const length of [1_000, 100_000, 2 ** 24, 100_000_000, 2 ** 32 - 1]) {
    for (const work of [states.encode, copyData, (value: unknown) => findUnkept({ name: "state" }, value)]) {
      let accesses = 0;
      const count = (trap: "get" | "has") => (target: object, key: PropertyKey) => {
        assertLess(++accesses, 50, `an array of length ${length}`);
        return Reflect[trap](target, key);
      };
      work([new Proxy(Object.assign([1], { [length - 1]: 2 }), { get: count("get"), has: count("has") })]);
    }
  }
});

Deno.test("a field of a long array or a large buffer is found too", () => {
  const list = Object.assign(Array.from({ length: 10_000 }, (_, i) => i), { total: 5 });
  assertEquals(Reflect.get(Object(right(states.decode(states.encode(list)))), "total"), 5);
  delete list[17]; // The number of keys now equals the length.
  assertEquals(describeGraph(right(states.decode(states.encode(list)))), describeGraph(list));
  for (const view of [new Float64Array(10_000).fill(NaN), Buffer.alloc(10_000)]) {
    assert(states.encode(view).length > 10_000, "the view is stored");
    assertThrows(() => states.encode(Object.assign(view, { width: 100 })), TypeError, "state.width is a field of");
  }
});

Deno.test("the rows of an array that 0.16.0 has stored beyond the last index come back", () => {
  const stored = 'RFV1\n["\\u0000","Array",["\\u0000","holes",7],"ann",["\\u0000","holes",4915112337],"bob","cy"]\n' +
    '[0,["\\u0000","holes",2],"di"]\n';
  const byId = right(states.decode(new TextEncoder().encode(stored))) as readonly string[];
  assertEquals({ ...byId }, { 7: "ann", 4915112345: "bob", 4915112346: "cy", 4915112349: "di" } as unknown);
  assertEquals(byId.length, 8);
});
