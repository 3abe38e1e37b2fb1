// Packet encoding.
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { readPacket } from "../../../effects/runtime/transport/tcp/packet.ts";
import { decode, FRAME_HEADER } from "../../../effects/wire/mod.ts";
import { left, right } from "../../support/either.ts";
import { goldenFrames, goldenPackets } from "./golden.ts";
import { frameOf } from "./stranger.ts";

function hexadecimal(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

Deno.test("packets match their golden frames and round-trip", () => {
  assertEquals(goldenPackets.map((packet) => hexadecimal(frameOf(packet))), goldenFrames);
  for (const packet of goldenPackets) {
    assertEquals(decode(frameOf(packet).slice(FRAME_HEADER), readPacket), E.right(packet));
  }
});

Deno.test("truncated, overlong and unknown packets are rejected", () => {
  for (const packet of goldenPackets) {
    const payload = frameOf(packet).slice(FRAME_HEADER);
    const isOpen = ["Messages", "Request", "Response", "Chunk"].includes(packet.type); // these extend to the end of the frame
    if (!isOpen) assert(E.isLeft(decode(payload.slice(0, -1), readPacket)), packet.type);
    if (!isOpen && packet.type !== "Hello" && packet.type !== "Welcome") {
      assert(E.isLeft(decode(Uint8Array.from([...payload, 0]), readPacket)), packet.type);
    }
  }
  for (const code of [0, 16, 255]) left(decode(new Uint8Array([code, 1]), readPacket));
});

Deno.test("a refusal's reason is truncated to fit a handshake frame", () => {
  const frame = frameOf({ type: "Refusal", reason: "long ".repeat(1_000) });
  const packet = right(decode(frame.slice(FRAME_HEADER), readPacket));
  assert(packet.type === "Refusal", packet.type);
  assertEquals(packet.reason.length, 500);
});
