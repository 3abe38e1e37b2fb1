// A caller without type checking gets an error that names its mistake, and never a default in silence.
import { assertEquals, assertMatch, assertThrows } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../core/configuration.ts";
import { bootstrap, DEFAULT_OPTIONS, Log, type Message, type Node, options, start, step } from "../../core/mod.ts";
import { left, right } from "../support/either.ts";

const SETTINGS = { id: 1, options: DEFAULT_OPTIONS };

const DURABLE = {
  hardState: O.none,
  log: Log.after(),
  snapshot: O.none,
  applied: 0,
  configuration: { ...NO_MEMBERS, voters: [1] },
};

Deno.test("bootstrap and start refuse settings that they do not understand", () => {
  const cases: readonly (readonly [unknown, string, RegExp])[] = [
    [{ id: 1, options: { ...DEFAULT_OPTIONS, prevote: true } }, "prevote", /Did you mean `preVote`/],
    [{ id: 1, options: options({ preVote: true }) }, "options", /Either.*`right`/],
    [{ id: 1, options: 5 }, "", /must be an object, got 5/],
    [{ ...SETTINGS, preVote: true }, "preVote", /belongs inside `options`/],
    [{ id: 1 }, "options", /DEFAULT_OPTIONS/],
    [undefined, "options", /DEFAULT_OPTIONS/],
  ];
  for (const [settings, option, advice] of cases) {
    for (const error of [left(bootstrap(settings as never, [1])), left(start(settings as never, DURABLE))]) {
      assertEquals(error.type === "OptionsError" && error.option, option);
      assertMatch(error.type === "OptionsError" ? error.message : "", advice);
    }
  }
  assertEquals(left(bootstrap(SETTINGS, undefined as never)), { type: "InvalidConfiguration", error: "NoVoters" });
});

Deno.test("start refuses a stored state whose fields do not have their types", () => {
  const hardState = { term: 3, vote: O.some(2), commit: 0 };
  const changes = { hardState, log: [], snapshot: null, configuration: { voters: [1] } };
  for (const [field, value] of Object.entries(changes)) {
    const error = left(start(SETTINGS, { ...DURABLE, [field]: value }));
    assertEquals(error.type === "OptionsError" && error.option, field);
  }
  const bareVote = O.some({ ...hardState, vote: 2 as never });
  assertEquals(left(start(SETTINGS, { ...DURABLE, hardState: bareVote })).type, "InvalidHardState");
});

Deno.test("step says what it got in place of a node", () => {
  const started = bootstrap(SETTINGS, [1]);
  const messages: Message[] = [{ type: "Campaign" }, { type: "Beat" }];
  assertThrows(() => messages.reduce<Node>(step as never, right(started)), TypeError, "pass on only its first item");
  assertThrows(() => step(started as never, messages[0]), TypeError, "an Either");
  assertThrows(() => step(undefined as never, messages[0]), TypeError, "got undefined");
});
