/** The sender and the receiver agree on the frame size limit. */
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { FrameStream } from "../../../effects/runtime/transport/tcp/frame_stream.ts";
import { Outgoing } from "../../../effects/runtime/transport/tcp/outgoing.ts";
import { FRAME_HEADER } from "../../../effects/wire/frame.ts";
import { heartbeat } from "./world.ts";

/** Returns the bytes written under a frame limit of `limit`, or none if the frame is too large. */
function sent(limit: number, say: (out: Outgoing) => boolean): Uint8Array | null {
  const written: Uint8Array[] = [];
  const write = (bytes: Uint8Array): Promise<void> => {
    written.push(bytes.slice());
    return Promise.resolve();
  };
  const out = new Outgoing({ write }, limit, { writing() {}, written() {}, broke() {} });
  if (!say(out)) return null;
  out.flush();
  return written[0];
}

for (
  const [name, say] of [
    ["message", (out: Outgoing) => out.message(heartbeat(1, 2))],
    ["packet", (out: Outgoing) => out.packet({ type: "Request", id: 1, payload: new Uint8Array(100) })],
  ] as const
) {
  Deno.test(`a ${name} at the frame size limit is sent and accepted, and one byte more is not`, () => {
    const frame = sent(1_000, say) ?? new Uint8Array(0);
    const size = frame.length - FRAME_HEADER;
    assertEquals(sent(size, say), frame);
    assertEquals(sent(size - 1, say), null);
    const taken = (limit: number): readonly [boolean, number] => {
      const sizes: number[] = [];
      const error = new FrameStream(limit).push(frame, ({ length }) => sizes.push(length) > 0);
      return [O.isNone(error), sizes.length];
    };
    assertEquals([taken(size), taken(size - 1)], [[true, 1], [false, 0]]);
  });
}
