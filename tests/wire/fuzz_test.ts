// Random or corrupt input either fails with a WireError or decodes to a value that encodes to the same bytes. No other
// error is thrown, and lengths are checked before allocating.
import { assert, assertEquals, assertInstanceOf, equal } from "@std/assert";
import fc from "fast-check";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import {
  beginFrame,
  decode,
  decodePeerMessage,
  encode,
  endFrame,
  readMessage,
  readNode,
  WireError,
  writeMessage,
  writeNode,
  Writer,
} from "../../effects/wire/mod.ts";
import { type Random, seededRandom } from "../../effects/base/random/random.ts";
import { anyMessage } from "./arbitraries.ts";
import { type Codec, observable } from "./round_trip.ts";
import { EFFECTS, MESSAGES, NODES } from "./samples.ts";
import { times } from "../support/times.ts";
import { readOutbox, writeOutbox } from "./outbox_codec.ts";
import { FrameCollector } from "./frame_collector.ts";
import { landingTest } from "../support/tiers.ts";

const ROUNDS = times(40_000);

/** Encoded messages of all types. */
const VALID: readonly Uint8Array[] = [
  ...Object.values(MESSAGES),
  ...fc.sample(anyMessage, { seed: 1, numRuns: 400 }),
].map((message) => encode(message, writeMessage));

landingTest("decodePeerMessage() rejects or round-trips", async (t) => {
  await t.step("random bytes", () => {
    const random = seededRandom(1);
    const read = count(ROUNDS, () => {
      const bytes = random.bytes(below(random, 48));
      // Otherwise most inputs would fail on their tag.
      if (bytes.length > 0) bytes[0] = below(random, 18);
      return isRead(bytes);
    });
    assert(read > ROUNDS / 400, `Only ${read} of them were messages.`);
  });

  await t.step("truncated messages", () => {
    const random = seededRandom(2);
    const read = count(ROUNDS, () => {
      const bytes = pick(random, VALID);
      return isRead(bytes.subarray(0, below(random, bytes.length)));
    });
    assertEquals(read, 0);
  });

  await t.step("messages with flipped bits", () => {
    const random = seededRandom(3);
    count(ROUNDS, () => {
      const bytes = pick(random, VALID).slice();
      for (let flips = 1 + below(random, 3); flips > 0; flips--) flip(bytes, below(random, 8 * bytes.length));
      return isRead(bytes);
    });
  });

  await t.step("spliced messages", () => {
    const random = seededRandom(4);
    count(ROUNDS, () => {
      const [one, two] = [pick(random, VALID), pick(random, VALID)];
      return isRead(Uint8Array.of(
        ...one.subarray(0, below(random, one.length + 1)),
        ...two.subarray(below(random, two.length + 1)),
      ));
    });
  });

  await t.step("messages in which a byte became a huge number", () => {
    const random = seededRandom(5);
    count(ROUNDS, () => {
      const bytes = pick(random, VALID);
      const at = below(random, bytes.length);
      const huge = encode(pick(random, HUGE), (writer, n) => writer.varint(n));
      return isRead(Uint8Array.of(...bytes.subarray(0, at), ...huge, ...bytes.subarray(at + 1)));
    });
  });
});

landingTest("The recording codecs reject or round-trip", async (t) => {
  const kinds: readonly Kind[] = [
    kind({ write: writeMessage, read: readMessage }, Object.values(MESSAGES)),
    kind({ write: writeNode, read: readNode }, Object.values(NODES)),
    kind({ write: writeOutbox, read: readOutbox }, [Object.values(EFFECTS)]),
  ];

  await t.step("messages, nodes and outboxes that are corrupt, truncated or contain huge numbers", () => {
    const random = seededRandom(6);
    count(ROUNDS, () => {
      const { valid, check } = pick(random, kinds);
      let bytes: Uint8Array = pick(random, valid).slice();
      if (below(random, 2) === 0) bytes = bytes.subarray(0, below(random, bytes.length) + 1);
      const at = below(random, bytes.length);
      const huge = encode(pick(random, HUGE), (writer, n) => writer.varint(n));
      if (below(random, 4) === 0) bytes = Uint8Array.of(...bytes.subarray(0, at), ...huge, ...bytes.subarray(at + 1));
      else flip(bytes, below(random, 8 * bytes.length));
      return check(bytes);
    });
  });
});

Deno.test("FrameStream finds", async (t) => {
  await t.step("no frames in random bytes", () => {
    const random = seededRandom(7);
    const found = count(ROUNDS, () => {
      const reader = new FrameCollector(1 << 16);
      const { payloads } = reader.push(random.bytes(below(random, 40)));
      return payloads.length > 0;
    });
    assertEquals(found, 0);
  });

  await t.step("only the intact prefix of a corrupt or truncated stream", () => {
    const random = seededRandom(8);
    for (let round = 0; round < ROUNDS; round++) {
      const sent = Array.from({ length: 1 + below(random, 4) }, () => pick(random, VALID));
      const stream = framed(sent);
      const bit = below(random, 8 * stream.length);
      const isDamaged = below(random, 4) > 0;
      if (isDamaged) flip(stream, bit);
      const end = below(random, 2) === 0 ? stream.length : below(random, stream.length + 1);
      const cut = below(random, end + 1);
      const reader = new FrameCollector(1 << 16);
      const [one, two] = [reader.push(stream.slice(0, cut)), reader.push(stream.slice(cut, end))];
      const found = [...one.payloads, ...two.payloads];
      const complete = completeBefore(sent, isDamaged ? bit >> 3 : end, end);
      assertEquals(found.length, complete);
      for (let i = 0; i < found.length; i++) assertEquals(found[i], sent[i]);
      if (isDamaged && end === stream.length) {
        assert(O.isSome(two.error), "Damage in a whole stream is always noticed.");
      }
    }
  });
});

const HUGE: readonly number[] = [2 ** 14, 2 ** 21, 2 ** 31, 2 ** 32 - 1, 2 ** 40, Number.MAX_SAFE_INTEGER];

/** Valid encodings of one type, and the check for mutated ones. */
interface Kind {
  readonly valid: readonly Uint8Array[];
  readonly check: (bytes: Uint8Array) => boolean;
}

function kind<A>(codec: Codec<A>, values: readonly A[]): Kind {
  return { valid: values.map((value) => encode(value, codec.write)), check: (bytes) => isReadBy(codec, bytes) };
}

function isRead(bytes: Uint8Array): boolean {
  const result = decodePeerMessage(bytes);
  if (E.isLeft(result)) return isWireError(result.left);
  assert("from" in result.right, "Only messages of peers come from peers.");
  assert(equal(encode(result.right, writeMessage), bytes), `${bytes} are another form of ${observable(result.right)}`);
  return true;
}

function isReadBy<A>({ write, read }: Codec<A>, bytes: Uint8Array): boolean {
  const result = decode(bytes, read);
  if (E.isLeft(result)) return isWireError(result.left);
  const again = encode(result.right, write);
  // NaN has many bit patterns, but only one is written.
  assert(equal(again, bytes) || observable(result.right).includes("NaN"), `${bytes} are another form of a value`);
  return true;
}

function isWireError(error: WireError): false {
  assertInstanceOf(error, WireError);
  return false;
}

// How many frames end at or before `end`, and before the byte `damage`.
function completeBefore(sent: readonly Uint8Array[], damage: number, end: number): number {
  let at = 0;
  let complete = 0;
  for (const payload of sent) {
    at += 9 + payload.length;
    if (at > end || at > damage) break;
    complete++;
  }
  return complete;
}

function framed(payloads: readonly Uint8Array[]): Uint8Array {
  const writer = new Writer();
  for (const payload of payloads) {
    const at = beginFrame(writer);
    writer.raw(payload);
    endFrame(writer, at);
  }
  return writer.copy();
}

function count(rounds: number, round: () => boolean): number {
  let hits = 0;
  for (let i = 0; i < rounds; i++) if (round()) hits++;
  return hits;
}

function below(random: Random, limit: number): number {
  return Math.floor(random.next() * limit);
}

function pick<A>(random: Random, list: readonly A[]): A {
  return list[below(random, list.length)];
}

function flip(bytes: Uint8Array, bit: number): void {
  bytes[bit >> 3] ^= 1 << (bit & 7);
}
