import { assertEquals } from "@std/assert";
import { runInNewContext } from "node:vm";
import { reasonOf } from "../../effects/base/problem.ts";
import { isInstance } from "../../effects/base/realm.ts";

const CLASSES = [Error, TypeError, Map, Promise, Uint8Array];

Deno.test("isInstance gives the same answer for a value from another realm as for one from this realm", () => {
  const expected = {
    "new Error()": ["Error"],
    "new (class extends TypeError {})()": ["Error", "TypeError"],
    "new Map()": ["Map"],
    "Promise.resolve()": ["Promise"],
    "new Uint8Array(1)": ["Uint8Array"],
    "new Uint16Array(1)": [],
    "({ name: 'Error', constructor: Error })": [],
    "Object.create(Object.create(null))": [],
    "null": [],
  };
  for (const [source, names] of Object.entries(expected)) {
    for (const value of [runInNewContext(source), (0, eval)(source)]) {
      assertEquals(CLASSES.filter((type) => isInstance<unknown>(value, type)).map(({ name }) => name), names, source);
    }
  }
});

Deno.test("reasonOf returns the message of an error from another realm", () => {
  assertEquals(reasonOf(runInNewContext("new AggregateError([new Error('refused')])")), "refused");
});
