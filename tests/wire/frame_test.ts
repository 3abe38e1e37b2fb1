// Complete, corrupt and fragmented frames.
import { assert, assertEquals } from "@std/assert";
import fc from "fast-check";
import * as O from "fp-ts/lib/Option.js";
import { beginFrame, endFrame, FRAME_HEADER, frameAt, type FrameError, Writer } from "../../effects/wire/mod.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import { some } from "../support/either.ts";
import { times } from "../support/times.ts";
import { FrameCollector } from "./frame_collector.ts";
import { landingTest } from "../support/tiers.ts";

/** The largest payload that the length field can express. */
const MAX_PAYLOAD_BYTES = 0xffff_ffff;

const MAXIMUM = 1 << 20;

landingTest("A frame", async (t) => {
  await t.step("round-trips any payload", () => {
    for (const length of [0, 1, 39, 40, 41, 127, 128, 1000, 70_000]) {
      const payload = filled(length);
      const bytes = framed(payload);
      assertEquals(bytes.length, FRAME_HEADER + length);
      assertEquals(frameAt(bytes, 0, MAXIMUM), { type: "Frame", payload, next: bytes.length });
    }
  });

  await t.step("has a stable layout: length, CRC-8, CRC-32, payload", () => {
    const payload = new TextEncoder().encode("123456789");
    assertEquals(framed(payload), Uint8Array.of(9, 0, 0, 0, 0xf3, 0x26, 0x39, 0xf4, 0xcb, ...payload));
  });

  await t.step("follows another one in the same writer", () => {
    const bytes = framed(filled(5), filled(0), filled(300));
    const found: Uint8Array[] = [];
    for (let at = 0; at < bytes.length;) {
      const frame = frameAt(bytes, at, MAXIMUM);
      assert(frame.type === "Frame", frame.type);
      found.push(frame.payload);
      at = frame.next;
    }
    assertEquals(found, [filled(5), filled(0), filled(300)]);
  });

  await t.step("can start at any offset, including where the buffer grows", () => {
    for (let before = 0; before < 40; before++) {
      const writer = new Writer(1);
      for (let i = 0; i < before; i++) writer.u8(0);
      const at = beginFrame(writer);
      writer.raw(filled(20));
      endFrame(writer, at);
      assertEquals(writer.copy(before), framed(filled(20)));
    }
  });

  await t.step("is not complete without its last byte", () => {
    const bytes = framed(filled(50));
    for (let length = 0; length < bytes.length; length++) {
      assertEquals(frameAt(bytes.subarray(0, length), 0, MAXIMUM), { type: "CutShort" });
    }
    assertEquals(frameAt(bytes, bytes.length, MAXIMUM), { type: "CutShort" });
  });

  await t.step("detects any flipped bit without waiting for more data", () => {
    for (const length of [0, 1, 8, 64, 300]) {
      const bytes = framed(filled(length));
      for (let bit = 0; bit < 8 * bytes.length; bit++) {
        const expected = bit < 40 ? "BadHeader" : "BadChecksum";
        const damaged = flipped(bytes, bit);
        assertEquals(frameAt(damaged, 0, MAX_PAYLOAD_BYTES).type, expected, `length ${length}, bit ${bit}`);
        assertEquals(errorOf(new FrameCollector(MAX_PAYLOAD_BYTES).push(damaged)).type, expected);
        // Also when enough data follows to satisfy the corrupt length.
        const more = Uint8Array.of(...damaged, ...new Uint8Array(600));
        assertEquals(frameAt(more, 0, MAX_PAYLOAD_BYTES).type, expected, `length ${length}, bit ${bit}, and more`);
      }
    }
  });

  await t.step("detects up to three flipped bits in its length", () => {
    for (const length of [0, 1, 64, 4096, 0x123456]) {
      const header = framed(filled(0)).slice();
      const whole = header.subarray(0, 5);
      whole.set(framedHeader(length));
      for (let a = 0; a < 40; a++) {
        for (let b = a; b < 40; b++) {
          for (let c = b; c < 40; c++) {
            // Flipping a bit twice restores it, so one or three bits end up flipped.
            const damaged = flipped(flipped(flipped(header, a), b), c);
            if (a === b && b === c) assertEquals(frameAt(damaged, 0, MAX_PAYLOAD_BYTES).type, "BadHeader");
            else if (a !== b && b !== c) assertEquals(frameAt(damaged, 0, MAX_PAYLOAD_BYTES).type, "BadHeader");
          }
          if (a !== b) assertEquals(frameAt(flipped(flipped(header, a), b), 0, MAX_PAYLOAD_BYTES).type, "BadHeader");
        }
      }
    }
  });

  await t.step("cannot be all zeros or all ones", () => {
    assertEquals(frameAt(new Uint8Array(100), 0, MAXIMUM).type, "BadHeader");
    assertEquals(frameAt(new Uint8Array(100).fill(255), 0, MAX_PAYLOAD_BYTES).type, "BadHeader");
  });

  await t.step("is refused above the limit before its payload arrives", () => {
    const header = framed(filled(101)).subarray(0, FRAME_HEADER);
    const error = frameAt(header, 0, 100);
    const message = "Cannot read a frame: 101 bytes exceed the limit of 100.";
    assertEquals(error, { type: "TooLarge", length: 101, message });
    assertEquals(frameAt(header, 0, 101), { type: "CutShort" });
  });
});

landingTest("FrameStream", async (t) => {
  await t.step("finds frames at any chunk boundary", () => {
    const random = seededRandom(1);
    const payloads = fc.array(fc.oneof(fc.nat({ max: 12 }), fc.nat({ max: 300 }), fc.nat({ max: 20_000 })), {
      maxLength: 12,
    });
    fc.assert(
      fc.property(payloads, fc.constantFrom(1, 3, 10, 100, 5000, 100_000), (lengths, longest) => {
        const sent = lengths.map(filled);
        const stream = framed(...sent);
        const reader = new FrameCollector(MAXIMUM);
        const found: Uint8Array[] = [];
        for (let at = 0; at < stream.length;) {
          const to = Math.min(at + 1 + Math.floor(random.next() * longest), stream.length);
          const { payloads, error } = reader.push(stream.slice(at, to));
          assertEquals(error, O.none);
          found.push(...payloads);
          at = to;
        }
        assertEquals(found, sent);
        assertEquals(reader.waiting, 0);
      }),
      { seed: 1, numRuns: times(200) },
    );
  });

  await t.step("finds them one byte at a time, and each as soon as it is complete", () => {
    const stream = framed(filled(3), filled(0), filled(200));
    const ends = [12, 21, 230];
    const reader = new FrameCollector(MAXIMUM);
    for (let i = 0; i < stream.length; i++) {
      const { payloads } = reader.push(stream.subarray(i, i + 1));
      assertEquals(payloads.length, ends.includes(i + 1) ? 1 : 0);
    }
  });

  await t.step("reassembles a large frame from small chunks", () => {
    const large = filled(3 << 20);
    const stream = framed(filled(1), large, filled(2));
    const reader = new FrameCollector(4 << 20);
    const found: Uint8Array[] = [];
    for (let at = 0; at < stream.length; at += 1000) {
      found.push(...reader.push(stream.subarray(at, at + 1000)).payloads);
    }
    assertEquals(found.map(({ length }) => length), [1, large.length, 2]);
    assertEquals(found[1], large);
  });

  await t.step("reports the buffered size of a partial frame", () => {
    const stream = framed(filled(100), filled(5));
    const reader = new FrameCollector(MAXIMUM);
    assertEquals(reader.waiting, 0);
    reader.push(stream.subarray(0, 50));
    assertEquals(reader.waiting, 50);
    reader.push(stream.subarray(50, 112));
    assertEquals(reader.waiting, 3);
    reader.push(stream.subarray(112));
    assertEquals(reader.waiting, 0);
  });

  await t.step("accepts empty chunks", () => {
    const stream = framed(filled(10));
    const reader = new FrameCollector(MAXIMUM);
    for (const at of [0, 5, 15]) {
      assertEquals(reader.push(new Uint8Array(0)), { payloads: [], error: O.none });
      const { payloads } = reader.push(stream.subarray(at, at === 0 ? 5 : at === 5 ? 15 : 19));
      assertEquals(payloads.length, at === 15 ? 1 : 0);
    }
  });

  await t.step("yields the frames before a corrupt one", () => {
    for (const cut of [0, 5, 30, 60, 89, 1000]) {
      const stream = framed(filled(20), filled(20), filled(20));
      stream[70] ^= 1;
      const reader = new FrameCollector(MAXIMUM);
      const one = reader.push(stream.subarray(0, cut));
      const two = reader.push(stream.subarray(cut));
      assertEquals([...one.payloads, ...two.payloads], [filled(20), filled(20)]);
      const error = O.isSome(one.error) ? one : two;
      assertEquals(errorOf(error).type, "BadChecksum");
      assertEquals(reader.push(framed(filled(1))), { payloads: [], error: two.error });
    }
  });

  await t.step("rejects an oversized frame as soon as its header is complete", () => {
    const stream = framed(filled(101));
    for (let cut = 0; cut <= FRAME_HEADER; cut++) {
      const reader = new FrameCollector(100);
      const one = reader.push(stream.subarray(0, cut));
      const two = reader.push(stream.subarray(cut, FRAME_HEADER));
      assertEquals(errorOf(O.isSome(one.error) ? one : two).type, "TooLarge");
      assertEquals([...one.payloads, ...two.payloads], []);
    }
  });

  await t.step("accepts a frame at exactly the size limit", () => {
    const reader = new FrameCollector(100);
    assertEquals(reader.push(framed(filled(100))), { payloads: [filled(100)], error: O.none });
    assertEquals(errorOf(reader.push(framed(filled(101)))).type, "TooLarge");
  });

  await t.step("does not allocate for an announced length", () => {
    const header = Uint8Array.of(...framedHeader(MAX_PAYLOAD_BYTES - 1), 0, 0, 0, 0);
    const readers = Array.from({ length: 4000 }, () => new FrameCollector(MAX_PAYLOAD_BYTES));
    // Allocating these lengths would take 16 TB.
    for (const reader of readers) {
      assertEquals(reader.push(header.slice()).error, O.none);
      assertEquals(reader.push(Uint8Array.of(1)).error, O.none);
      assertEquals(reader.waiting, FRAME_HEADER + 1);
    }
  });
});

function framed(...payloads: readonly Uint8Array[]): Uint8Array {
  const writer = new Writer();
  for (const payload of payloads) {
    const at = beginFrame(writer);
    writer.raw(payload);
    endFrame(writer, at);
  }
  return writer.copy();
}

// Builds a frame's length and CRC-8 without allocating its payload.
function framedHeader(length: number): Uint8Array {
  const word = Uint8Array.of(length & 255, (length >>> 8) & 255, (length >>> 16) & 255, length >>> 24);
  let crc = 0;
  for (const byte of word) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 128) === 0 ? (crc << 1) & 255 : ((crc << 1) ^ 7) & 255;
  }
  return Uint8Array.of(...word, crc ^ 0x55);
}

function filled(length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, i) => (i * 7 + length) & 255);
}

function flipped(bytes: Uint8Array, bit: number): Uint8Array {
  const copy = bytes.slice();
  copy[bit >> 3] ^= 1 << (bit & 7);
  return copy;
}

function errorOf({ error }: { readonly error: O.Option<FrameError> }): FrameError {
  return some(error);
}
