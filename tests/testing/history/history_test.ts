// Recording, encoding and decoding histories.
import { assertEquals, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import type { Clock } from "../../../effects/base/clock/clock.ts";
import { decodeHistory } from "./decode.ts";
import { encodeHistory } from "../../../effects/testing/history/history.ts";
import { HistoryRecorder } from "../../tools/trials/history_recorder.ts";
import { isDone, isOpen, type Operation } from "../../../effects/testing/history/operation.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { left, right } from "../../support/either.ts";
import { ALL, generate } from "./generate.ts";

const REQUEST = { op: "put", key: "k", value: "v", expect: null } as const;

Deno.test("a request is open until it has an outcome, whose time is kept in nanoseconds", () => {
  const time = { now: 1.5 };
  const recorder = new HistoryRecorder(clockOf(time));
  const finish = recorder.call(7, REQUEST);
  const [open] = recorder.operations();
  assertEquals(open, { client: 7, ...REQUEST, call: 1_500_000, return: null, ok: null, output: null });
  assertEquals([isOpen(open), isDone(open)], [true, false]);
  time.now = 2;
  finish({ ok: true, output: "x" });
  const [done] = recorder.operations();
  assertEquals(done, { client: 7, ...REQUEST, call: 1_500_000, return: 2_000_000, ok: true, output: "x" });
  assertEquals([isOpen(done), isDone(done)], [false, true]);
});

Deno.test("an unknown outcome has no return time, and a failed operation is neither done nor open", () => {
  const recorder = new HistoryRecorder(clockOf({ now: 1 }));
  recorder.call(1, REQUEST)({ ok: null, output: null });
  recorder.call(1, REQUEST)({ ok: false, output: null });
  const [unknown, failed] = recorder.operations();
  assertEquals([unknown.return, failed.return], [null, 1_000_000]);
  assertEquals([isDone(unknown), isOpen(unknown), isDone(failed), isOpen(failed)], [false, true, false, false]);
});

Deno.test("operations are listed in invocation order", () => {
  const recorder = new HistoryRecorder(clockOf({ now: 0 }));
  const [first, second] = [recorder.call(1, REQUEST), recorder.call(2, REQUEST)];
  second({ ok: true, output: null });
  first({ ok: true, output: null });
  assertEquals(recorder.operations().map(({ client }) => client), [1, 2]);
  assertEquals(recorder.size, 2);
});

Deno.test("a history is encoded as JSON Lines with a fixed field order", () => {
  const operation: Operation = { ok: true, output: null, return: 2, call: 1, ...REQUEST, client: 3 };
  assertEquals(
    encodeHistory([operation]),
    '{"client":3,"op":"put","key":"k","value":"v","expect":null,"call":1,"return":2,"ok":true,"output":null}\n',
  );
});

Deno.test("a history survives a round trip", () => {
  const history = generate({ clients: 3, operations: 200, keys: 4, names: ALL, unknown: 0.2 }, seededRandom(5));
  assertEquals(decodeHistory(encodeHistory(history)), E.right(history));
  assertEquals(decodeHistory(""), E.right([]));
});

Deno.test("decoding accepts numbers, booleans and missing fields", () => {
  const decoded = right(decodeHistory(
    '{"client":1,"op":"get","key":"k","call":1}\n\n' +
      '{"client":1,"op":"incr","key":"k","value":2,"call":1,"return":2,"ok":true,"output":7}\n' +
      '{"client":1,"op":"cas","key":"k","value":"b","expect":"a","call":1,"return":2,"ok":true,"output":false}\n' +
      '{"client":1,"op":"delete","key":"k","call":1,"return":2,"ok":true,"output":true}\n',
  ));
  const rows = decoded.map(({ op, value, return: end, ok, output }) => [op, value, end, ok, output]);
  assertEquals(rows, [
    ["get", null, null, null, null],
    ["incr", "2", 2, true, "7"],
    ["cas", "b", 2, true, "0"],
    ["delete", null, 2, true, "1"],
  ]);
});

const WRONG: readonly (readonly [line: string, message: string])[] = [
  ["{", "not valid JSON"],
  ["[]", "Invalid value"],
  ['{"client":1,"op":"push","key":"k","call":1}', '"push"'],
  ['{"client":"a","op":"get","key":"k","call":1}', '"a"'],
  ['{"client":1,"op":"get","key":"k","call":2,"return":1,"ok":true}', "returns before it is called"],
  ['{"client":1,"op":"get","key":"k","call":2,"ok":true}', "requires a return time"],
  ['{"client":1,"op":"put","key":"k","call":2}', "put needs a value"],
  ['{"client":1,"op":"incr","key":"k","value":"x","call":2}', "must be integers"],
  ['{"client":1,"op":"incr","key":"k","call":2,"return":3,"ok":true,"output":"x"}', "must be integers"],
];

for (const [line, message] of WRONG) {
  Deno.test(`an invalid operation is rejected with its line number: ${line}`, () => {
    const good = '{"client":1,"op":"get","key":"k","call":1}';
    const decoded = left(decodeHistory(`${good}\n\n${line}\n${good}`));
    assertEquals(decoded.line, 3);
    assertStringIncludes(decoded.message, message);
  });
}

function clockOf(time: { now: number }): Clock {
  return { now: () => time.now, after: () => () => {}, soon: () => {} };
}
