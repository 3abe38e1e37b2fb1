/** Messages, effects and states as JSON that a person can write. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { bootstrap, DEFAULT_OPTIONS as options, type Message as AnyMessage, step } from "../../core/mod.ts";
import { Effect, Message, Node } from "../../effects/logs/public.ts";
import { describeErrors } from "../../effects/json/errors.ts";
import { left, right } from "../support/either.ts";
import { EFFECTS, FAULT_REASONS, REFUSED_REASONS, ROLE_CHANGE_REASONS } from "../wire/samples.ts";
import { singleNodeRun } from "../recording/node_runs.ts";
import { landingTest } from "../support/tiers.ts";

const NODE_RUN = singleNodeRun({ commands: 30, compactEvery: 10 });

/** Round-trips a value through JSON text. */
function roundTrip(json: unknown): unknown {
  return JSON.parse(JSON.stringify(json));
}

function decodeError(json: unknown): string {
  const decoded = Message.decode(json);
  assert(E.isLeft(decoded), "it was read");
  return describeErrors(decoded.left);
}

landingTest("messages, effects and states round-trip", () => {
  const messages = NODE_RUN.steps.map(({ message }) => message);
  const outbox = NODE_RUN.steps.flatMap(({ outbox }) => outbox);
  assertEquals(messages.map(Message.encode).map((json) => right(Message.decode(roundTrip(json)))), messages);
  assertEquals(outbox.map(Effect.encode).map((json) => right(Effect.decode(roundTrip(json)))), outbox);
  for (const { after } of NODE_RUN.steps) {
    const node = right(Node.decode(roundTrip(Node.encode(after))));
    assertEquals(Node.encode(node), Node.encode(after));
    assertEquals(
      node.log.slice(node.log.first, node.log.lastIndex),
      after.log.slice(after.log.first, after.log.lastIndex),
    );
  }
});

Deno.test("every effect and reason round-trips", () => {
  const effects: readonly Effect[] = [
    ...Object.values(EFFECTS),
    ...Object.values(ROLE_CHANGE_REASONS).map((reason) => ({ ...EFFECTS.RoleChanged, reason })),
    ...Object.values(REFUSED_REASONS).map((reason) => ({ type: "Refused", reason }) as const),
    ...Object.values(FAULT_REASONS).map((reason) => ({ type: "Fault", reason }) as const),
  ];
  for (const effect of effects) assertEquals(right(Effect.decode(roundTrip(Effect.encode(effect)))), effect);
  const unknown = { type: "Fault", reason: { type: "CompactBeyondSnapshot", index: 1, term: 2 } };
  assertStringIncludes(
    describeErrors(left(Effect.decode(unknown))),
    '"reason.term" is invalid: CompactBeyondSnapshot has no such field',
  );
});

Deno.test("a log that was decoded folds to the same state", () => {
  const log = right(
    E.sequenceArray(NODE_RUN.steps.map(({ message }) => Message.decode(roundTrip(Message.encode(message))))),
  );
  const last = log.reduce((node, message) => step(node, message)[0], NODE_RUN.first);
  assertEquals(Node.encode(last), Node.encode(NODE_RUN.steps[NODE_RUN.steps.length - 1].after));
});

Deno.test("fields with defaults may be omitted", () => {
  assertEquals(right(Message.decode({ type: "Tick" })), { type: "Tick", random: 0 });
  const vote = { type: "RequestVote", from: 1, to: 2, term: 1 };
  assertEquals(right(Message.decode(vote)), { ...vote, last: { index: 0, term: 0 }, transfer: false } as AnyMessage);
  const heartbeat = { type: "Heartbeat", from: 1, to: 2, term: 1 };
  assertEquals(right(Message.decode(heartbeat)), { ...heartbeat, commit: 0, read: O.none } as AnyMessage);
  const append = right(Message.decode({
    type: "Append",
    from: 1,
    to: 2,
    term: 3,
    prev: { index: 4, term: 2 },
    entries: ["a", { data: "b" }],
  }));
  assert(append.type === "Append", append.type);
  assertEquals(append.entries.map(({ index, size, term, type }) => [index, term, type, size]), [
    [5, 3, "normal", 7],
    [6, 3, "normal", 7],
  ]);
});

Deno.test("bytes encode as text if printable, and otherwise as base64", () => {
  const written = (...data: number[]): unknown => {
    const proposal = { type: "normal", data: Uint8Array.from(data), size: data.length + 2 } as const;
    const message = { type: "Propose", ticket: 1, entries: [proposal] } as const;
    assertEquals(right(Message.decode(roundTrip(Message.encode(message)))), message);
    return roundTrip(Message.encode(message));
  };
  const withData = (data: unknown): unknown => ({ type: "Propose", ticket: 1, entries: [{ type: "normal", data }] });
  assertEquals(written(0x61, 0xc3, 0xa4), withData("aä"));
  assertEquals(written(0xef, 0xbb, 0xbf, 0x61), withData("\ufeffa"));
  assertEquals(written(0xff), withData({ base64: "/w==" }));
  assertEquals(written(0x00, 0x61), withData({ base64: "AGE=" }));
});

Deno.test("bytes are read as JSON.stringify writes them", () => {
  for (const data of [new TextEncoder().encode("ab"), new Uint8Array(0), Buffer.from([0, 255])]) {
    const message = right(Message.decode(roundTrip({ type: "Propose", entries: [{ data }] })));
    assert(message.type === "Propose", message.type);
    assertEquals(message.entries[0].data, Uint8Array.from(data));
  }
});

Deno.test("errors name the invalid field", () => {
  for (const data of [7, [97], { "0": 256 }, { "1": 97 }, { "0": 97, end: 1 }, { type: "Buffer", data: ["a"] }]) {
    assertStringIncludes(decodeError({ type: "Propose", entries: [{ data }] }), "expected a string or");
  }
  assertStringIncludes(decodeError({ type: "Propose", entries: [{ data: { base64: "?" } }] }), "it is not base64");
  assertStringIncludes(decodeError({ type: "Propose", entries: ["\ud800"] }), "the string contains a lone surrogate");
  assertStringIncludes(decodeError({ type: "Propose", entries: "a" }), '"entries" is invalid: expected array, got "a"');
  assertStringIncludes(
    decodeError({ type: "Tick", randm: 0.5 }),
    '"randm" is invalid: a Tick has no such field (did you mean "random"?); it accepts random',
  );
  const vote = { type: "RequestVoteResponse", from: 1, to: 2, term: 1 };
  assertStringIncludes(decodeError(vote), '"granted" is invalid: it is missing');
  assertStringIncludes(decodeError({ ...vote, granted: "yes" }), '"granted" is invalid');
  assertStringIncludes(decodeError({ type: "Vote" }), `unknown message type "Vote"`);
});

Deno.test("a configuration change can be proposed by hand", () => {
  const json = { type: "Propose", entries: [{ change: { changes: [{ type: "addNode", id: 2 }] } }] };
  const alone = right(bootstrap({ id: 1, options }, [1]));
  const own = { type: "RequestVoteResponse", from: 1, to: 1, term: 1, granted: true } as const;
  const [, outbox] = [{ type: "Campaign" } as const, own, right(Message.decode(json))].reduce(
    ([node], message) => step(node, message),
    step(alone, { type: "Beat" }),
  );
  assertEquals(outbox.some(({ type }) => type === "Appended"), true);
});

Deno.test("the reducer refuses commands that are not byte arrays", () => {
  const alone = right(bootstrap({ id: 1, options }, [1]));
  const own = { type: "RequestVoteResponse", from: 1, to: 1, term: 1, granted: true } as const;
  const [leader] = step(step(alone, { type: "Campaign" })[0], own);
  const data = new TextEncoder().encode("ab");
  const propose: AnyMessage = { type: "Propose", ticket: 1, entries: [{ type: "normal", data, size: 4 }] };
  for (
    const broken of [
      roundTrip(propose),
      roundTrip({ ...propose, entries: [{ data: data.toBase64() }] }),
      roundTrip({ ...propose, entries: [{}] }),
    ]
  ) {
    const [after, outbox] = step(leader, broken as AnyMessage);
    assertEquals([after === leader, outbox.map(({ type }) => type)], [true, ["Refused"]]);
  }
});
