// The command and reply codecs.
import { assert, assertEquals, assertThrows } from "@std/assert";
import fc from "fast-check";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/mod.ts";
import { kvReplyCodec } from "../../../effects/kv/machine/reply_codec.ts";
import type { KvCommand, KvReply } from "../../../effects/kv/mod.ts";
import { kvCommandCodec } from "../../../effects/kv/machine/command_codec.ts";
import type { Codec } from "../../../effects/machine/state_machine.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { bytes } from "../../support/bytes.ts";
import { right } from "../../support/either.ts";
import { anyCommand, cas, del, record, set } from "../store/kv_support.ts";
import { times } from "../../support/times.ts";
import { landingTest } from "../../support/tiers.ts";

const anyPlainReply = fc.oneof(
  record({
    type: fc.constant("Written" as const),
    written: fc.boolean(),
    old: fc.option(fc.uint8Array()).map((old) => old === null ? O.none : O.some(old)),
  }),
  record({ type: fc.constant("Value" as const), value: fc.uint8Array() }),
  record({ type: fc.constant("Count" as const), count: fc.maxSafeNat() }),
  record({ type: fc.constant("Integer" as const), value: fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n) }),
  record({
    type: fc.constant("Failed" as const),
    reason: fc.constantFrom("NotAnInteger" as const, "Overflow" as const, "TooLong" as const),
  }),
);

const anyReply: fc.Arbitrary<KvReply> = fc.oneof(
  anyPlainReply,
  record({ type: fc.constant("Executed" as const), executed: fc.boolean(), replies: fc.array(anyPlainReply) }),
  record({
    type: fc.constant("Executed" as const),
    executed: fc.constant(false),
    replies: fc.constant([]),
    unexpected: fc.nat(),
  }),
);

/** Golden bytes from the first release, which must always stay readable. */
const GOLDEN_COMMANDS: readonly (readonly [string, KvCommand])[] = [
  ["0000016b76", set("k", "v")],
  ["1000016b", set("k", "", "lock")],
  ["2006016b76", {
    type: "Set",
    cf: "write",
    key: bytes("k"),
    value: bytes("v"),
    condition: "ifPresent",
    returnOld: true,
  }],
  ["0001016b76", {
    type: "Set",
    cf: "default",
    key: bytes("k"),
    value: bytes("v"),
    condition: "ifAbsent",
    returnOld: false,
  }],
  ["010201610131016200", {
    type: "SetMany",
    cf: "default",
    pairs: [{ key: bytes("a"), value: bytes("1") }, { key: bytes("b"), value: bytes("") }],
  }],
  ["0201016b", del("k")],
  ["03016b7676", { type: "AppendValue", cf: "default", key: bytes("k"), value: bytes("vv") }],
  ["04016bfeffffffffffffff", { type: "Increment", cf: "default", key: bytes("k"), by: -2n }],
  ["05016b0076", cas("k", null, "v")],
  ["05016b01016f76", cas("k", "o", "v")],
  ["06016b", { type: "Take", cf: "default", key: bytes("k") }],
  ["070101610131", { type: "SetNew", cf: "default", pairs: [{ key: bytes("a"), value: bytes("1") }] }],
  ["08016b0576", { type: "SetRange", cf: "default", key: bytes("k"), offset: 5, value: bytes("v") }],
  ["0f0105016b", { type: "SetBit", cf: "default", key: bytes("k"), offset: 5, on: true }],
  ["60", { type: "Clear", cf: "write" }],
  ["0a0301610162", {
    type: "Copy",
    cf: "default",
    key: bytes("a"),
    to: bytes("b"),
    replace: true,
    remove: true,
  }],
];

const GOLDEN_REPLIES: readonly (readonly [string, KvReply])[] = [
  ["00", { type: "Written", written: false, old: O.none }],
  ["10", { type: "Written", written: true, old: O.none }],
  ["206f6c64", { type: "Written", written: false, old: O.some(bytes("old")) }],
  ["30", { type: "Written", written: true, old: O.some(bytes("")) }],
  ["01ac02", { type: "Count", count: 300 }],
  ["02ffffffffffffffff", { type: "Integer", value: -1n }],
  ["0300", { type: "Failed", reason: "NotAnInteger" }],
  ["0301", { type: "Failed", reason: "Overflow" }],
  ["0302", { type: "Failed", reason: "TooLong" }],
  ["0303", { type: "Failed", reason: "NotADecimal" }],
  ["0304", { type: "Failed", reason: "NoKey" }],
  ["0305", { type: "Failed", reason: "Exists" }],
  ["04312e35", { type: "Value", value: bytes("1.5") }],
];

landingTest("the codec of commands", async (t) => {
  await t.step("round-trips", () => assertRoundTrip(kvCommandCodec, anyCommand));

  await t.step("matches the golden bytes", () => assertGolden(kvCommandCodec, GOLDEN_COMMANDS));

  await t.step("adds 3 bytes to the key and the value of a SET", () => {
    assertEquals(kvCommandCodec.encode(set("k".repeat(16), "v".repeat(64))).length, 83);
  });

  await t.step("reads and writes values of many megabytes, and small ones after them", () => {
    for (const command of [set("k", "v".repeat(5_000_000)), set("k", "v")]) {
      assertEquals(kvCommandCodec.decode(kvCommandCodec.encode(command)), E.right(command));
    }
  });

  await t.step("does not alias its input", () => {
    const source = kvCommandCodec.encode(set("key", "value")).slice();
    const command = kvCommandCodec.decode(source);
    source.fill(0);
    assertEquals(command, E.right(set("key", "value")));
  });

  await t.step("rejects truncated input, except within a trailing value", () => {
    for (const [hex, command] of GOLDEN_COMMANDS) {
      const valueLength = "value" in command ? command.value.length : 0;
      const all = Uint8Array.fromHex(hex);
      for (let length = 0; length < all.length - valueLength; length++) assertRefused(all.subarray(0, length));
    }
  });

  await t.step("rejects unknown opcodes, families and conditions, and trailing bytes", () => {
    for (const hex of ["0b016b76", "0f016b76", "0a0401610162", "3000016b76", "f000016b76"]) {
      assertRefused(Uint8Array.fromHex(hex));
    }
    for (const hex of ["0003016b76", "0008016b76", "00ff016b76"]) assertRefused(Uint8Array.fromHex(hex));
    for (const hex of ["0201016b00", "0100ff", "04016b000000000000000000"]) assertRefused(Uint8Array.fromHex(hex));
  });

  await t.step(
    "rejects lengths beyond the input and non-canonical varints",
    () => {
      for (const hex of ["0000026b", "0000ffffffffffffff0f6b", "01ffffff7f", "02ffffff7f"]) {
        assertRefused(Uint8Array.fromHex(hex));
      }
      for (const hex of ["000081006b76", "0281000161", "05016b02016f76"]) assertRefused(Uint8Array.fromHex(hex));
    },
  );

  await t.step("refuses to write a number of more than 64 bits", () => {
    const increment = (by: bigint): KvCommand => ({ type: "Increment", cf: "default", key: bytes("k"), by });
    for (const by of [2n ** 63n, -(2n ** 63n) - 1n]) assertThrows(() => kvCommandCodec.encode(increment(by)));
  });

  // This lets nodes skip decoding a command before they propose it.
  await t.step("never encodes a malformed command as undecodable bytes", () => {
    const members = ["type", "cf", "key", "value", "condition", "returnOld", "pairs", "keys", "by", "expected"];
    const odd = fc.oneof(fc.anything({ withBigInt: true }), fc.array(fc.anything()), fc.constant(O.some("text")));
    const wrong = fc.tuple(anyCommand, fc.constantFrom(...members), odd).map(([command, member, value]) => {
      return Object.assign({}, command, { [member]: value });
    });
    fc.assert(
      fc.property(wrong, (command) => {
        const written = E.tryCatch(() => kvCommandCodec.encode(command), String);
        if (E.isRight(written)) right(kvCommandCodec.decode(written.right));
      }),
      { seed: 1 },
    );
  });

  await t.step(
    "never throws on random bytes and accepts only canonical encodings",
    () => assertFuzzed(kvCommandCodec),
  );
});

landingTest("the codec of replies", async (t) => {
  await t.step("round-trips", () => assertRoundTrip(kvReplyCodec, anyReply));

  await t.step("matches the golden bytes", () => assertGolden(kvReplyCodec, GOLDEN_REPLIES));

  await t.step("does not alias its input", () => {
    const source = Uint8Array.fromHex("206f6c64");
    const reply = kvReplyCodec.decode(source);
    source.fill(0);
    assertEquals(reply, E.right({ type: "Written", written: false, old: O.some(bytes("old")) }));
  });

  await t.step("rejects invalid replies", () => {
    for (const hex of ["", "05", "40", "0309", "0100ff", "1000", "01", "0200", "03"]) {
      assert(E.isLeft(kvReplyCodec.decode(Uint8Array.fromHex(hex))), hex);
    }
  });

  await t.step(
    "never throws on random bytes and accepts only canonical encodings",
    () => assertFuzzed(kvReplyCodec),
  );
});

function assertRoundTrip<A>(codec: Codec<A>, any: fc.Arbitrary<A>): void {
  fc.assert(
    fc.property(any, (value) => {
      const encoded = codec.encode(value);
      assertEquals(codec.decode(encoded), E.right(value));
      // Later encodings must not overwrite earlier ones.
      const copy = encoded.slice();
      codec.encode(value);
      assertEquals(encoded, copy);
    }),
    { seed: 1, numRuns: times(2000) },
  );
}

function assertGolden<A>(codec: Codec<A>, golden: readonly (readonly [string, A])[]): void {
  for (const [hex, value] of golden) {
    assertEquals(codec.encode(value).toHex(), hex);
    assertEquals(codec.decode(Uint8Array.fromHex(hex)), E.right(value));
  }
}

function assertRefused(bytes: Bytes): void {
  assert(E.isLeft(kvCommandCodec.decode(bytes)), `${bytes.toHex()} was accepted`);
}

function assertFuzzed<A>(codec: Codec<A>): void {
  const random = seededRandom(7);
  let accepted = 0;
  for (let i = 0; i < times(100_000); i++) {
    const bytes = random.bytes(Math.floor(random.next() * 12)).map((byte) => random.next() < 0.7 ? byte & 7 : byte);
    const decoded = codec.decode(bytes);
    if (E.isLeft(decoded)) continue;
    accepted++;
    assertEquals(codec.encode(decoded.right).toHex(), bytes.toHex());
  }
  assert(accepted > times(1000), `only ${accepted} were accepted`);
}
