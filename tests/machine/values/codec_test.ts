// The default codec returns exactly what it was given.
import { assert, assertEquals, assertLess, assertMatch, assertStringIncludes, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { Buffer } from "node:buffer";
import { runInNewContext } from "node:vm";
import { concatBytes } from "../../../effects/base/bytes.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { jsonCodec } from "../../../effects/machine/json_codec.ts";
import { logCodec, STATE_ENCODING } from "../../../effects/machine/machine_codecs.ts";
import { plainJsonOf, valueCodec } from "../../../effects/machine/values/codecs.ts";
import { copyData } from "../../../effects/machine/values/copy.ts";
import { ValueDecoder } from "../../../effects/machine/values/decode.ts";
import { finish } from "../../../effects/base/steps.ts";
import { encodeInSteps } from "../../../effects/machine/values/encode.ts";
import { findUnkept } from "../../../effects/machine/values/unkept.ts";
import { left, right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { describeGraph, drawGraph } from "./graphs.ts";
import { SAMPLE, SAMPLE_TEXT } from "./sample.ts";

const states = logCodec<unknown>("stateCodec", undefined);
const commands = logCodec<unknown>("commandCodec", undefined);
const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);
const textOf = (data: Uint8Array): string => new TextDecoder().decode(data);
const restored = (value: unknown): unknown => right(states.decode(states.encode(value)));

Deno.test("random graphs come back exactly, also from chunks that are split anywhere", () => {
  for (let seed = 1; seed <= times(20_000, 200); seed++) {
    const random = seededRandom(seed);
    const value = drawGraph(random, seed % 100 === 0 ? 20_000 : 40);
    const expected = describeGraph(value);
    assertEquals(describeGraph(restored(value)), expected, `seed ${seed}`);
    const data = concatBytes(finish(encodeInSteps(value, STATE_ENCODING)));
    const decoder = new ValueDecoder();
    for (let at = 0; at < data.length;) {
      const chunk = data.slice(at, at += Math.floor(random.next() * 60));
      decoder.write(chunk);
      chunk.fill(0);
    }
    assertEquals(describeGraph(decoder.end()), expected, `seed ${seed}`);
  }
});

Deno.test("the stored sample keeps its bytes and its value", () => {
  assertEquals(textOf(states.encode(SAMPLE)), SAMPLE_TEXT);
  assertEquals(describeGraph(right(states.decode(bytesOf(SAMPLE_TEXT)))), describeGraph(SAMPLE));
});

Deno.test("plain data is plain JSON, and JSON that looks like a tag stays what it is", () => {
  for (const value of [{ a: [1, "b", null] }, "RFV1\n", ["\0", "bigint", "5"], { $map: [[1, 2]] }]) {
    assertEquals(textOf(commands.encode(value)), JSON.stringify(value));
    assertEquals(restored([value, 1n]), [value, 1n]);
  }
});

landingTest("deep, sparse and large values take bounded lines", () => {
  let list = null;
  for (let n = 0; n < 30_000; n++) list = { n, next: list };
  const sparse = Object.assign([], { 5: "a", 4_000_000_000: "b" });
  const bytes = Uint8Array.from({ length: 300_000 }, (_, i) => i % 251);
  const value = { list, sparse, bytes, again: bytes.subarray(7), other: Buffer.alloc(100_000, 1) };
  for (const { length } of finish(encodeInSteps(value, STATE_ENCODING))) assertLess(length, 400_000);
  const copy = restored(value) as typeof value;
  assertEquals(describeGraph([copy.list, copy.sparse]), describeGraph([list, sparse]));
  assert(Buffer.from(copy.bytes).equals(bytes) && copy.other.equals(value.other), "the bytes differ");
  assertEquals([copy.again.buffer === copy.bytes.buffer, copy.again.byteOffset], [true, 7]);
});

Deno.test("a command holds only the bytes that its views show", () => {
  const pool = bytesOf("secret:mine");
  const data = commands.encode({ part: pool.subarray(7), same: [pool.subarray(7, 7)] });
  assertEquals(textOf(data).includes(btoa("secret")), false);
  assertEquals(right(commands.decode(data)), { part: bytesOf("mine"), same: [new Uint8Array()] });
});

Deno.test("the objects of another realm are kept", () => {
  const value = runInNewContext("({ map: new Map([[1, [new Date(5), new Set([Uint8Array.of(2)])]]]) })");
  assertEquals(restored(value), { map: new Map([[1, [new Date(5), new Set([Uint8Array.of(2)])]]]) });
});

Deno.test("a value that cannot be kept is refused with its path", () => {
  class Job {}
  const cases: readonly (readonly [unknown, string])[] = [
    [{ jobs: [1, { run() {} }] }, "command.jobs[1].run is a value of type function"],
    [new Map([["ann", { "a b": new Job() }]]), 'command.get("ann")["a b"] is an instance of Job'],
    [new Map<unknown, number>([[1, 1], [/a/, 1]]), "command[key 1] is an instance of RegExp"],
    [{ tags: new Set([1, Symbol()]) }, "command.tags[member 1] is a value of type symbol"],
    [Object.assign([], { 9: new (class Rows extends Map {})() }), "command[9] is an instance of Rows"],
    [Object.assign([], { 4e9: /a/ }), "command[4000000000] is an instance of RegExp"],
    [new (class List extends Array {})(), "command is an instance of List"],
    [{ own: Object.create({ constructor: Date }) }, "command.own is an instance of Date"],
    [new Uint8Array(new SharedArrayBuffer(1)), "command is an instance of Uint8Array"],
  ];
  for (const [value, path] of cases) assertThrows(() => commands.encode(value), TypeError, `${path}, which cannot`);
});

Deno.test("the search for such a value ends in cycles, and in a graph that would unfold to a huge tree", () => {
  const dense = Array.from({ length: 200 }, (): unknown[] => []);
  dense.forEach((links, i) => links.push(...[1, 2, 3, 5, 8, 13, 21].map((step) => dense[(i + step) % 200])));
  const doubled = Array.from({ length: 300 }).reduce((inner) => [inner, inner], 0);
  assertEquals(findUnkept({ name: "state" }, { dense, doubled, last: /a/ }), "state.last is an instance of RegExp");
  for (let seed = 1; seed <= times(2_000, 50); seed++) {
    assertEquals(findUnkept({ name: "state" }, drawGraph(seededRandom(seed), 60)), null);
  }
});

Deno.test("the variant for plain JSON drops no data", () => {
  const plain = plainJsonOf(commands);
  const shared = { n: -0, none: undefined };
  assertEquals(textOf(plain.encode([shared, shared, Object.create(null)])), '[{"n":0},{"n":0},{}]');
  const cycle: unknown[] = [];
  cycle.push(cycle);
  for (const value of [new Map(), { at: new Date(0) }, 1n, [undefined], NaN, cycle]) {
    assertMatch(assertThrows(() => plain.encode(value), TypeError).message, /^JSON cannot hold the value, because /);
  }
});

Deno.test("damaged bytes are refused or give a value of proportional size, and pollute no prototype", () => {
  const pieces = [
    '"\\u0000"',
    '"ref"',
    '"holes"',
    '"__proto__"',
    '"ArrayBuffer"',
    "4e9",
    "-1",
    "[",
    "]",
    ",",
    "\n",
    "{}",
  ];
  const counts = { accepted: 0, refused: 0 };
  for (let seed = 1; seed <= times(100_000, 1_500); seed++) {
    const random = seededRandom(seed);
    const tokens = textOf(states.encode([drawGraph(random, 12), 1n])).split(/([,[\]\n])/);
    const below = (limit: number): number => Math.floor(random.next() * limit);
    tokens.splice(below(tokens.length), below(2), pieces[below(pieces.length)]);
    const data = bytesOf(tokens.join(""));
    const decoded = states.decode(data);
    counts[E.isRight(decoded) ? "accepted" : "refused"]++;
    if (E.isRight(decoded)) assertLess(states.encode(decoded.right).length, 4 * data.length, `seed ${seed}`);
  }
  assert(counts.accepted > 0 && counts.refused > 0, JSON.stringify(counts));
  assertEquals([Object.keys(Object.prototype), Object.keys(Array.prototype)], [[], []]);
  assertStringIncludes(left(states.decode(bytesOf(`RFV1\n${"[".repeat(1e5)}${"]".repeat(1e5)}\n`))), "too deeply");
  assertEquals(left(states.decode(bytesOf("secret"))), "it is not JSON.");
});

Deno.test("a copy has the same values, and shares no object with the original", () => {
  const value = {
    map: new Map([[{}, new Set([new Date(1)])]]),
    views: [Buffer.of(1), new DataView(new ArrayBuffer(1))],
  };
  const copy = copyData(value);
  assertEquals(describeGraph(copy), describeGraph(value));
  assertEquals(describeGraph([value, copy]).length, 2 * describeGraph(value).length);
});

Deno.test("valueCodec checks its type, keeps values, and reads what the other codecs wrote", () => {
  const Deposit = t.intersection([t.type({ cents: t.union([t.bigint, t.number]) }), t.partial({ extra: t.unknown })]);
  const codec = valueCodec(Deposit);
  const deposit = { cents: 5n, extra: new Map([[new Date(1), undefined]]) };
  assertEquals(codec.decode(codec.encode(deposit)), E.right(deposit));
  assertEquals(codec.decode(commands.encode(deposit)), E.right(deposit));
  assertEquals(codec.decode(jsonCodec(Deposit).encode({ cents: 5 })), E.right({ cents: 5 }));
  assertStringIncludes(left(codec.decode(commands.encode({ cents: new Date(0) }))), "cents");
  assertThrows(() => plainJsonOf(codec).encode(deposit), TypeError, "JSON cannot hold");
  const deep = Array.from({ length: 600 }).reduce((inner) => [inner], 0);
  assertThrows(() => codec.encode({ cents: 1, extra: deep }), RangeError, "at most 500 levels");
});

Deno.test("a getter is refused anywhere in a large object of a state", () => {
  const encoding = { name: "state", advice: "" } as const;
  for (const position of [0, 4_095, 4_096, 8_191, 8_192, 8_193, 9_999]) {
    const rows = Object.fromEntries(Array.from({ length: 10_000 }, (_, i) => [`row${i}`, i]));
    Object.defineProperty(rows, `row${position}`, { get: () => 0 });
    assertThrows(() => finish(encodeInSteps({ rows }, encoding)), TypeError, `state.rows.row${position} is a getter`);
  }
});
