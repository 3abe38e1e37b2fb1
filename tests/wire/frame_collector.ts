import * as O from "fp-ts/lib/Option.js";
import { FrameStream } from "../../effects/runtime/transport/tcp/frame_stream.ts";
import type { FrameError } from "../../effects/wire/frame.ts";

/** Drives a `FrameStream` as a connection does: copies each payload and stops at the first error. */
export class FrameCollector {
  readonly #stream: FrameStream;
  #error: O.Option<FrameError> = O.none;

  constructor(maximum: number) {
    this.#stream = new FrameStream(maximum);
  }

  get waiting(): number {
    return this.#stream.waiting;
  }

  push(chunk: Uint8Array): { payloads: Uint8Array[]; error: O.Option<FrameError> } {
    const payloads: Uint8Array[] = [];
    if (O.isNone(this.#error)) this.#error = this.#stream.push(chunk, (payload) => payloads.push(payload.slice()) > 0);
    return { payloads, error: this.#error };
  }
}
