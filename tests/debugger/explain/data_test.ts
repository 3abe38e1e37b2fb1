/** Descriptions of RaftKV commands and retried requests. */
import { assert, assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import fc from "fast-check";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, type Message, proposal } from "../../../core/mod.ts";
import { describeEntry } from "../../../effects/debugger/explain/describe_entry.ts";
import { quoted } from "../../../effects/describe/quoted.ts";
import { describeKvData, kvRequestIn } from "../../../effects/debugger/explain/kv_data.ts";
import { nodeCommandWords } from "../../../effects/debugger/explain/node_commands.ts";
import { explainIndex, explainStep, linesOfSentences } from "../../../effects/debugger/public.ts";
import type { KvCommand } from "../../../effects/kv/machine/command.ts";
import { kvCommandCodec } from "../../../effects/kv/machine/command_codec.ts";
import { LeftOut } from "../../../effects/wire/left_out.ts";
import { encodeEnvelope, entryTagger } from "../../../effects/runtime/session/envelope.ts";
import { writeStamp } from "../../../effects/runtime/session/stamp.ts";
import { bytes } from "../../support/bytes.ts";
import { singleNodeTimeline, singleNodeWith } from "../stories/single_node.ts";

const [A, B, ONE] = ["a", "b", "1"].map(bytes);
const PUT: KvCommand = { type: "Set", cf: "default", key: A, value: ONE, condition: "always", returnOld: false };

Deno.test("every RaftKV command has a description", () => {
  const cases: readonly (readonly [KvCommand, string])[] = [
    [PUT, 'put "a" = "1"'],
    [{ ...PUT, condition: "ifAbsent", cf: "lock" }, 'put "a" = "1" if the key does not exist in column family lock'],
    [{ ...PUT, condition: "ifPresent" }, 'put "a" = "1" if the key exists'],
    [
      { type: "SetMany", cf: "default", pairs: [A, B, A, B].map((key) => ({ key, value: ONE })) },
      'put "a" = "1", "b" = "1", "a" = "1" and 1 more',
    ],
    [{ type: "Delete", cf: "default", keys: [A, B] }, 'delete "a", "b"'],
    [{ type: "AppendValue", cf: "default", key: A, value: ONE }, 'append "1" to "a"'],
    [{ type: "Increment", cf: "default", key: A, by: -5n }, 'add -5 to "a"'],
    [
      { type: "CompareAndSet", cf: "default", key: A, value: ONE, expected: O.some(B) },
      'put "a" = "1" if its value is "b"',
    ],
    [
      { type: "CompareAndSet", cf: "default", key: A, value: ONE, expected: O.none },
      'put "a" = "1" if the key does not exist',
    ],
    [{ type: "Take", cf: "default", key: A }, 'get and delete "a"'],
    [{ type: "SetNew", cf: "default", pairs: [{ key: A, value: ONE }] }, 'put "a" = "1" if none of the keys exists'],
    [{ type: "SetRange", cf: "default", key: A, offset: 5, value: B }, 'put "b" into "a" from byte 5 on'],
    [{ type: "SetBit", cf: "default", key: A, offset: 5, on: true }, 'set bit 5 of "a"'],
    [{ type: "Clear", cf: "lock" }, "delete every key in column family lock"],
    [{ type: "AddDecimal", cf: "default", key: A, by: bytes("1.5") }, 'add 1.5 to "a"'],
    [{ type: "Copy", cf: "default", key: A, to: B, replace: true, remove: true }, 'move "a" to "b"'],
    [
      { type: "Copy", cf: "default", key: A, to: B, replace: false, remove: false },
      'copy "a" to "b" if the target does not exist',
    ],
  ];
  for (const [command, words] of cases) {
    assertEquals(describeKvData(encodeEnvelope({ type: "Plain", command: kvCommandCodec.encode(command) })), words);
  }
});

Deno.test("a command is recognized after a leader timestamp", () => {
  const stamp = { time: 1_700_000_000_000, rememberMs: 50_000 };
  const data = inSession(7, 3);
  assertEquals(describeKvData(writeStamp(stamp, data)), describeKvData(data));
  assertEquals(kvRequestIn(writeStamp(stamp, data)), kvRequestIn(data));
  assertEquals(describeKvData(writeStamp(stamp, new Uint8Array())), "advance the clock");
});

Deno.test("a command is recognized after an extended timestamp and a follower's tag", () => {
  const stamp = { time: 1_700_000_000_000, rememberMs: 50_000, resets: 0, replyBytes: 1_000 };
  const tagged = entryTagger(2, "0a1b2c3d")(inSession(7, 3));
  for (const data of [writeStamp(stamp, inSession(7, 3)), tagged, writeStamp(stamp, tagged)]) {
    assertEquals(describeKvData(data), 'put "a" = "1" for session 7, request 3');
  }
});

Deno.test("session requests, opens and closes are described", () => {
  const command = kvCommandCodec.encode(PUT);
  assertEquals(describeKvData(inSession(7, 3)), 'put "a" = "1" for session 7, request 3');
  assertEquals(kvRequestIn(inSession(7, 3)), "request 3 of session 7");
  const keyed = encodeEnvelope({ type: "Keyed", key: "order-9", command });
  assertEquals(describeKvData(keyed), 'put "a" = "1" for the request with idempotency key "order-9"');
  assertEquals(kvRequestIn(keyed), 'the request with idempotency key "order-9"');
  assertEquals(kvRequestIn(encodeEnvelope({ type: "Plain", command })), null);
  assertEquals(
    describeKvData(encodeEnvelope({ type: "Open", nonce: new Uint8Array(8) })),
    "open a session, whose ID is the log index",
  );
  assertEquals(describeKvData(encodeEnvelope({ type: "Close", session: 7 })), "close session 7");
});

Deno.test("a command is recognized after the simulator's serial number", () => {
  for (const number of [1, 300, 70_000]) {
    const command = kvCommandCodec.encode(PUT);
    const numbered = new Uint8Array(4 + command.length);
    new DataView(numbered.buffer).setUint32(0, number);
    numbered.set(command, 4);
    assertEquals(describeKvData(encodeEnvelope({ type: "Plain", command: numbered })), 'put "a" = "1"');
  }
});

Deno.test("payloads of other applications are not mistaken for RaftKV commands", () => {
  for (const foreign of ["", "hello", '{"put":"a"}', "\x00", "\x00\x00", "\x02\x07\x03", "\x03", "\x01abc"]) {
    assertEquals(describeKvData(bytes(foreign)), null, JSON.stringify(foreign));
  }
  assertEquals(describeKvData(new Uint8Array(64)), null);
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (data) => {
      const words = describeKvData(data);
      assert(words === null || (words.length < 400 && !/[\p{Cc}]/u.test(words)), words ?? "");
    }),
    { seed: 1 },
  );
});

Deno.test("quoted bytes are truncated and printable", () => {
  assertEquals(quoted(bytes('ü "x"\\\n\u202e')), '"ü \\"x\\"\\\\\\n\\u{202e}"');
  assertEquals(quoted(Uint8Array.of(0, 255, 65)), '"\\x00\\xffA"');
  assertEquals(quoted(bytes("€".repeat(30))), '"€€€€€€€€€€…" (90 bytes)');
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), (data) => {
      const words = quoted(data);
      assert(words.length <= 2 + 32 * 10 + 20 && !/[\p{C}]/u.test(words), words);
    }),
    { seed: 1 },
  );
});

Deno.test("unrecorded payloads are flagged, and a custom describer takes precedence", () => {
  assertEquals(
    describeEntry(proposal(new LeftOut(12, O.none))),
    "a command of 12 bytes (payload not recorded)",
  );
  assertEquals(describeEntry(proposal(bytes("hello"))), 'the command "hello"');
  assertEquals(describeEntry(proposal(bytes("\xffhi\x01"))), "a command of 5 bytes");
  const describe = (data: Bytes): string => `say ${new TextDecoder().decode(data)}`;
  assertEquals(describeEntry(proposal(bytes("hello")), { describe }), "say hello");
});

Deno.test("a retried request lists all its log positions and failed attempts", async () => {
  const propose = (ticket: number, data: Bytes): Message => ({ type: "Propose", ticket, entries: [proposal(data)] });
  const timeline = await singleNodeTimeline([
    propose(1, inSession(2, 3, 1)),
    { type: "Campaign" },
    propose(2, inSession(2, 3, 1)),
    propose(3, inSession(2, 3, 2)),
    propose(4, inSession(2, 4)),
  ]);
  const explanation = linesOfSentences(explainIndex(timeline, 2));
  assertEquals(explanation[0], 'Entry 2 of term 1: put "a" = "1" for session 2, request 3.');
  assertEquals(explanation.slice(2, 4), [
    "  Request 3 of session 2 was also proposed in step 1, but never appended: no leader is known.",
    "  Request 3 of session 2 is also at 3/1 (proposed in step 13): only the first committed copy is applied, and the duplicates return its result.",
  ]);
  assertNotMatch(linesOfSentences(explainIndex(timeline, 4)).join("\n"), /also/);
  const first = linesOfSentences(explainStep(timeline, 1)).join("\n");
  assertStringIncludes(first, '\n  The proposal contains put "a" = "1" for session 2, request 3.\n');
  assertStringIncludes(
    first,
    "\n    Request 3 of session 2 is at 2/1 (proposed in step 8) and 3/1 (proposed in step 13): only the first committed copy is applied",
  );
});

Deno.test("a step shows new entries as commands, not bytes", async () => {
  const timeline = await singleNodeWith([inSession(2, 3)]);
  const explanation = linesOfSentences(explainStep(timeline, 7)).join("\n");
  assertStringIncludes(explanation, '\n    log.2: nothing → 2/1, put "a" = "1" for session 2, request 3\n');
});

Deno.test("without a session, an identical payload counts as a retry only if it failed", async () => {
  const data = encodeEnvelope({ type: "Plain", command: kvCommandCodec.encode(PUT) });
  const twice = await singleNodeWith([data, data]);
  assertNotMatch(linesOfSentences(explainIndex(twice, 2)).join("\n"), /also/);
  const vain = await singleNodeTimeline([
    { type: "Propose", ticket: 1, entries: [proposal(data)] },
    { type: "Campaign" },
    { type: "Propose", ticket: 2, entries: [proposal(data)] },
  ]);
  assertStringIncludes(
    linesOfSentences(explainIndex(vain, 2)).join("\n"),
    "\n  The same bytes were also proposed in step 1, but never appended: no leader is known.",
  );
});

function inSession(session: number, sequence: number, acknowledged = sequence - 1): Bytes {
  return encodeEnvelope({ type: "InSession", session, sequence, acknowledged, command: kvCommandCodec.encode(PUT) });
}

Deno.test("a command that JSON cannot hold is shown as its value", () => {
  const command = bytes('RFV1\n["\\u0000","Object","amount",["\\u0000","bigint","3039"]]\n');
  const entry = proposal(encodeEnvelope({ type: "Plain", command }));
  assertEquals(describeEntry(entry, nodeCommandWords()), "{ amount: 12345n }");
});
