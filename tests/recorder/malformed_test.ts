// Whatever a caller gives to the recorder's `step`, the log shows it, and the caller gets what the reducer returns.
import { assert, assertEquals, assertMatch, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { bootstrap, DEFAULT_OPTIONS as options, type Message, type Node, step } from "../../core/mod.ts";
import { checkLog, foldLog, Message as MessageCodec, readLog, recordLog, scanLog } from "../../effects/logs/public.ts";
import { flawOfMessage } from "../../effects/recorder/malformed.ts";
import { Numbering } from "../../effects/recorder/numbering.ts";
import { recordWith } from "../../effects/recorder/record_log.ts";
import { right } from "../support/either.ts";
import { MESSAGES } from "../wire/samples.ts";

const FRESH = right(bootstrap({ id: 1, options }, [1, 2, 3]));
const WRONG_VALUES = [undefined, null, -1, 1.5, "1", 1n, true, [], [null], {}, { _tag: "Some" }, () => 1];

/** Each copy of `value` in which one field, at any depth, holds `wrong`, with the path of that field. */
function* variantsOf(value: unknown, wrong: unknown, path: readonly string[] = []): Generator<[string, unknown]> {
  yield [path.join("."), wrong];
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return;
  for (const [key, field] of Object.entries(value)) {
    for (const [where, changed] of variantsOf(field, wrong, [...path, key])) {
      yield [where, Object.assign(Array.isArray(value) ? [...value] : { ...value }, { [key]: changed })];
    }
  }
}

Deno.test("a changed message either has a flaw at the changed field, or a line that can be read", () => {
  for (const message of Object.values(MESSAGES)) {
    assertEquals(flawOfMessage(message), null);
    for (const [path, variant] of WRONG_VALUES.flatMap((wrong) => [...variantsOf(message, wrong)])) {
      const flaw = flawOfMessage(variant);
      const isRight = flaw === null
        ? E.isRight(MessageCodec.decode(JSON.parse(JSON.stringify(MessageCodec.encode(variant as Message)))))
        : flaw.field.startsWith(path) || path === `${flaw.field}._tag`;
      assert(isRight, `${message.type}.${path}: ${JSON.stringify(flaw)}`);
    }
  }
});

Deno.test("a malformed message gets a line, and the result or the exception of the reducer", () => {
  for (const numbered of [false, true]) {
    const log = recordLog({ numbered });
    const tick = { type: "Tick" } as Message;
    assertEquals(log.step(FRESH, tick), step(FRESH, tick));
    const append = { ...MESSAGES.Append, to: 1, prev: undefined } as unknown as Message;
    assertThrows(() => log.step(FRESH, append), TypeError, assertThrows(() => step(FRESH, append), TypeError).message);

    const { hints, messages, verdict } = right(checkLog(log.text()));
    assertEquals([verdict, messages], ["failed", 2]);
    assertEquals(hints.map(({ message }) => message), [
      "node 1 gets a malformed Tick: random must be a number, got undefined",
      "node 1 gets a malformed Append: prev must be an object, got undefined",
    ]);
  }
});

Deno.test("the functions that return steps refuse a log with a malformed message", () => {
  const log = recordLog();
  log.step(FRESH, { type: "Applied" } as Message);
  for (const read of [readLog, foldLog, scanLog]) {
    const result = read(log.text());
    assertMatch(result._tag === "Left" ? result.left.message : "", /^log:2: .*malformed Applied: index/);
  }
});

Deno.test("a state that holds a malformed entry is not written, also when the states are due to be repeated", () => {
  const log = recordWith(new Numbering("a", () => 0), {});
  const entries = [{ index: 1, term: 1, type: "normal", data: [1], size: 9 }];
  const append = { type: "Append", from: 2, to: 1, term: 1, prev: { index: 0, term: 0 }, entries, commit: 0 };
  const [node] = log.step(FRESH, append as unknown as Message);
  log.step({ ...node }, { type: "Campaign" });
  assertEquals(log.lines.length, 3);
  assertEquals(right(checkLog(log.text())).causes[0], "broken-contract");
});

Deno.test("a first state that is invalid is named too", () => {
  const log = recordLog();
  const copy: Node = structuredClone(FRESH);
  log.step(copy, { type: "Tick", random: 0.5 });
  assertMatch(right(checkLog(log.text())).hints[0].message, /invalid state: log must be a Log/);
});
