/** Finding the writes to a key and their outcomes. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, proposal } from "../../../core/mod.ts";
import type { KvCommand } from "../../../effects/kv/machine/command.ts";
import { kvCommandCodec } from "../../../effects/kv/machine/command_codec.ts";
import type { Describer } from "../../../effects/debugger/explain/describe_entry.ts";
import { explainKey } from "../../../effects/debugger/explain/key.ts";
import { findKeyWrites, similarKeys } from "../../../effects/debugger/explain/key_writes.ts";
import { linesOfSentences } from "../../../effects/debugger/public.ts";
import { encodeEnvelope } from "../../../effects/runtime/session/envelope.ts";
import { bytes } from "../../support/bytes.ts";
import { timelineOf } from "../stories/chaos.ts";
import { singleNodeRun, singleNodeWith } from "../stories/single_node.ts";
import { LEADER_PARTITIONED, timelineIn } from "../stories/stories.ts";

const [A, B, ONE] = ["a", "b", "1"].map(bytes);

function entry(command: KvCommand): Bytes {
  return encodeEnvelope({ type: "InSession", session: 2, sequence: 1, acknowledged: 0, command: encoded(command) });
}

function encoded(command: KvCommand): Bytes {
  return kvCommandCodec.encode(command);
}

function put(key: Bytes): Extract<KvCommand, { type: "Set" }> {
  return { type: "Set", cf: "default", key, value: ONE, condition: "always", returnOld: false };
}

async function explanation(data: readonly Bytes[], key: string): Promise<readonly string[]> {
  const timeline = await singleNodeWith(data);
  return findKeyWrites(timeline, key).writes.map(({ id, what }) => `${id?.index} ${what}`);
}

Deno.test("every command that writes a key is found, and reduced to that key", async () => {
  const cf = "default";
  const commands: readonly (readonly [KvCommand, string | null])[] = [
    [put(A), 'put "a" = "1"'],
    [{ ...put(A), cf: "lock" }, 'put "a" = "1" in column family lock'],
    [
      { type: "SetMany", cf, pairs: [B, A].map((key) => ({ key, value: ONE })) },
      'put "a" = "1", along with 1 other key',
    ],
    [{ type: "SetNew", cf, pairs: [{ key: A, value: ONE }] }, 'put "a" = "1" if none of the keys exists'],
    [{ type: "Delete", cf, keys: [B, A, bytes("c")] }, 'delete "a", along with 2 other keys'],
    [{ type: "AppendValue", cf, key: A, value: ONE }, 'append "1" to "a"'],
    [{ type: "Increment", cf, key: A, by: 2n }, 'add 2 to "a"'],
    [{ type: "AddDecimal", cf, key: A, by: ONE }, 'add 1 to "a"'],
    [{ type: "CompareAndSet", cf, key: A, value: ONE, expected: O.none }, 'put "a" = "1" if the key does not exist'],
    [{ type: "Take", cf, key: A }, 'get and delete "a"'],
    [{ type: "SetRange", cf, key: A, offset: 3, value: B }, 'put "b" into "a" from byte 3 on'],
    [{ type: "SetBit", cf, key: A, offset: 3, on: false }, 'clear bit 3 of "a"'],
    [{ type: "Clear", cf }, "delete every key"],
    [{ type: "Copy", cf, key: B, to: A, replace: true, remove: false }, 'copy "b" to "a"'],
    [{ type: "Copy", cf, key: A, to: B, replace: true, remove: true }, 'move "a" to "b"'],
    [{ ...put(A), type: "SetLiving", cf, lifetime: { type: "For", ms: 50 } }, 'put "a" = "1" with a TTL of 50 ms'],
    [{ type: "Expire", cf, key: A, lifetime: { type: "Forever" }, condition: "always" }, 'update "a" with no TTL'],
    [
      {
        type: "Transaction",
        cf,
        expected: [{ key: A, value: O.none }],
        steps: [{ type: "Get", cf, keys: [A] }, put(B), put(A)],
        allOrNothing: true,
      },
      'transaction: put "a" = "1", along with 1 other key, if the keys it read were unchanged',
    ],
    [{ type: "Copy", cf, key: A, to: B, replace: true, remove: false }, null], // these do not write the key
    [{ type: "Publish", cf, channel: A, message: A }, null],
    [put(B), null],
  ];
  const found = await explanation(commands.map(([command]) => entry(command)), "a");
  const expected = commands.flatMap(([, words], i) => words === null ? [] : [`${i + 2} ${words}`]);
  assertEquals(found, expected.toReversed());
});

Deno.test("a key is found when quoted, escaped or URL-encoded", async () => {
  const keys = ["k41", "K41", "a b", "ü/1", "\u0000\u0001x", 'say "hi"', "100%", "k".repeat(40)];
  const timeline = await singleNodeWith([
    ...keys.map((key) => entry(put(bytes(key)))),
    entry(put(new Uint8Array([0xff, 0x61]))),
  ]);
  const typed: readonly (readonly [string, number | undefined])[] = [
    ["k41", 2],
    ['"k41"', 2],
    ["'k41'", 2],
    [" k41 ", 2],
    ["K41", 3],
    ["a b", 4],
    ["a%20b", 4],
    ["ü/1", 5],
    ["u\u0308/1", 5], // NFD, as on macOS
    ["%C3%BC%2F1", 5],
    ["\\x00\\x01x", 6],
    ['"\\x00\\x01x"', 6],
    ['say "hi"', 7],
    ['"say \\"hi\\""', 7],
    ["100%", 8],
    [`"${"k".repeat(32)}…"`, 9], // truncated as in our output
    ["\\xffa", 10],
    ["k4", undefined],
  ];
  for (const [text, index] of typed) assertEquals(findKeyWrites(timeline, text).writes[0]?.id?.index, index, text);
  assertEquals(similarKeys(timeline, "k4", 5), ['"k41"', '"K41"']);
});

Deno.test("the verbatim interpretation of a key takes precedence", async () => {
  const timeline = await singleNodeWith([entry(put(bytes('"a"'))), entry(put(A)), entry(put(bytes("a%20b")))]);
  assertEquals(findKeyWrites(timeline, '"a"').writes.map(({ id }) => id?.index), [2]);
  assertEquals(findKeyWrites(timeline, "a").writes.map(({ id }) => id?.index), [3]);
  assertEquals(findKeyWrites(timeline, "a%20b").writes.map(({ id }) => id?.index), [4]);
});

Deno.test("keys of other applications are found in descriptions and text payloads", async () => {
  const timeline = await singleNodeWith([
    bytes("SET a 1"),
    bytes('{"add":\n"ab"}'),
    new Uint8Array([7, 7]),
    entry(put(A)),
  ]);
  assertEquals(findKeyWrites(timeline, "a").writes.map(({ what }) => what), ['put "a" = "1"', '"SET a 1"']);
  assertEquals(findKeyWrites(timeline, "ab").writes.map(({ what }) => what), ['"{"add": "ab"}"']);
  const describe = (data: Bytes): string | null => data.length === 2 ? `count a up by ${data[0]}` : null;
  assertEquals(findKeyWrites(timeline, "a", { describe }).writes.map(({ id }) => id?.index), [5, 4, 2]);
});

Deno.test("commands with unrecorded payloads are counted as possible writes", async () => {
  const { segment, ...run } = singleNodeRun([
    { type: "Campaign" },
    { type: "Propose", ticket: 1, entries: [proposal(entry(put(A)))] },
  ]);
  const timeline = await timelineOf(new Map([[1, [{ ...run, segment: { ...segment, payloads: "hash" } }]]]));
  const found = findKeyWrites(timeline, "a");
  assertEquals([found.leftOut, found.writes], [1, []]);
  const { writes } = findKeyWrites(await singleNodeWith([entry(put(A))]), "a");
  assertStringIncludes(
    linesOfSentences(explainKey(timeline, { ...found, writes })).join("\n"),
    "1 other command cannot be searched, because their payloads were not recorded.",
  );
});

Deno.test("several writes are listed newest first, and a single write is explained in full", async () => {
  const timeline = await timelineIn(LEADER_PARTITIONED);
  const lines = (describe: Describer): readonly string[] =>
    linesOfSentences(explainKey(timeline, findKeyWrites(timeline, "k", { describe }), { describe }));
  const [cause, ...others] = lines(() => "put k").toReversed();
  assertMatch(cause, /between node 1 and nodes 2 and 3 was lost/); // why one write was lost
  assertEquals(others.toReversed(), [
    "4 writes, the newest first (use --index for details):",
    "  02:00:00.106 index 5: put k. It was committed after 6 ms.",
    "  02:00:00.055 index 4: put k. The write was discarded: entry 4/2 was committed at its index instead.",
    "  02:00:00.038 index 3: put k. It was committed after 8 ms.",
    "  02:00:00.020 index 2: put k. It was committed after 9 ms.",
  ]);
  assertEquals(lines((data) => data.length === 4 ? "put k" : null).slice(0, 2), [
    "02:00:00.038 index 3: put k. It was committed after 8 ms.",
    "  Entry 3 of term 1: put k.",
  ]);
});
