// Encoding of every message type.
import { assert, assertEquals, assertInstanceOf, assertMatch } from "@std/assert";
import fc from "fast-check";
import type { Message, MessageType } from "../../core/mod.ts";
import { decodePeerMessage, encode, readMessage, WireError, writeMessage } from "../../effects/wire/mod.ts";
import { left, right } from "../support/either.ts";
import { messages } from "./arbitraries.ts";
import { assertRefused, assertRoundTrip, type Codec, observable } from "./round_trip.ts";
import { MESSAGES } from "./samples.ts";
import { times } from "../support/times.ts";
import { landingTest } from "../support/tiers.ts";

const codec: Codec<Message> = { write: writeMessage, read: readMessage };
const TYPES = Object.keys(MESSAGES) as readonly MessageType[];

/** Host messages, which peers must not send. */
const HOST: readonly MessageType[] = [
  ...["Tick", "Campaign", "Beat", "CheckQuorum", "Propose", "ReadIndex", "TransferLeader", "ForgetLeader"] as const,
  ...["Unreachable", "SnapshotStatus", "ApplyConfChange", "Persisted", "Applied", "SnapshotAvailable"] as const,
  ...["SnapshotUnavailable", "Compact", "LeaseRead", "WitnessedRead", "TimeElapsed", "PromiseInherited"] as const,
  ...["OwnStatus", "PeerStatus", "EntriesLost", "EntriesRecovered", "ClusterFound", "TermAnnounced"] as const,
  "MessageIgnored",
  "Resign",
];

landingTest("A message round-trips:", async (t) => {
  for (const type of TYPES) {
    await t.step(type, () => {
      assertRoundTrip(codec, MESSAGES[type]);
      fc.assert(fc.property(messages[type], (message) => assertRoundTrip(codec, message)), {
        seed: 1,
        numRuns: times(200),
      });
    });
  }

  await t.step("and each type has a tag of its own", () => {
    const tags = TYPES.map((type) => encode(MESSAGES[type], writeMessage)[0]);
    assertEquals(new Set(tags).size, TYPES.length);
  });
});

Deno.test("decodePeerMessage()", async (t) => {
  for (const type of TYPES.filter((type) => !HOST.includes(type))) {
    await t.step(`accepts ${type}`, () => {
      const decoded = right(decodePeerMessage(encode(MESSAGES[type], writeMessage)));
      assertEquals(observable(decoded), observable(MESSAGES[type]));
    });
  }

  for (const type of HOST) {
    await t.step(`rejects the host message ${type}`, () => {
      assertRefusedFromPeer(encode(MESSAGES[type], writeMessage));
      // Also with trailing bytes.
      assertRefusedFromPeer(Uint8Array.of(...encode(MESSAGES[type], writeMessage), ...new Uint8Array(30)));
    });
  }

  await t.step("rejects unknown tags", () => {
    for (const tag of [0, 16, 63, 64, 80, 255]) {
      const message = assertRefusedFromPeer(Uint8Array.of(tag, 1, 2, 3, 0, 0));
      assertMatch(message, new RegExp(`unknown peer message type ${tag}`));
    }
    assertMatch(assertRefused(Uint8Array.of(127), readMessage), /unknown host message type 127/);
  });

  await t.step("rejects empty input and trailing bytes", () => {
    assertMatch(assertRefusedFromPeer(new Uint8Array(0)), /unexpected end of input/);
    const bytes = Uint8Array.of(...encode(MESSAGES.TimeoutNow, writeMessage), 0);
    assertMatch(assertRefusedFromPeer(bytes), /left over/);
  });

  await t.step("returns views of the input", () => {
    const bytes = encode(MESSAGES.ReadIndexResponse, writeMessage);
    const message = right(decodePeerMessage(bytes));
    bytes.fill(0);
    assert(message.type === "ReadIndexResponse", message.type);
    assertEquals(message.context, new Uint8Array(message.context.length));
  });
});

function assertRefusedFromPeer(bytes: Uint8Array): string {
  const error = left(decodePeerMessage(bytes));
  assertInstanceOf(error, WireError);
  return error.message;
}
