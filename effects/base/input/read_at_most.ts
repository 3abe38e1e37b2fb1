// Reads an HTTP body of unknown length with a size limit.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes } from "../bytes.ts";

/** Reads the whole stream. If it exceeds `max` bytes, or `reserve` refuses a chunk, cancels it and returns none. */
export async function readAtMost(
  stream: ReadableStreamDefaultReader<Bytes>,
  max: number,
  reserve: (bytes: number) => boolean = () => true,
): Promise<Option<Bytes>> {
  const chunks: Bytes[] = [];
  let length = 0;
  for (let next = await stream.read(); !next.done; next = await stream.read()) {
    length += next.value.length;
    if (length > max || !reserve(next.value.length)) {
      await stream.cancel();
      return O.none;
    }
    chunks.push(next.value);
  }
  return O.some(concatBytes(chunks));
}
