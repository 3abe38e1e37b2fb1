// Programs see an entry's data through `step` and `node`, so it must fill a buffer of its own.
import type { Bytes } from "../../../core/entry.ts";

const ENCODER = new TextEncoder();

export function pooledEncoder(): (text: string) => Bytes {
  return (text) => ENCODER.encode(text);
}
