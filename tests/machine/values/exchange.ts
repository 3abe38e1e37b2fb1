// Is bundled for other runtimes. `exchange` reads the bytes that Deno has written, and writes them again.
import { fromBase64, toBase64 } from "../../../effects/base/bytes.ts";
import { STATE_ENCODING } from "../../../effects/machine/machine_codecs.ts";
import { hashValue } from "../../../effects/machine/marks/state_hash.ts";
import { decodeValue } from "../../../effects/machine/values/decode.ts";
import { encodeValue } from "../../../effects/machine/values/encode.ts";

export function exchange(encoded: readonly string[]): readonly string[] {
  return encoded.map((text) => {
    const value = decodeValue(fromBase64(text));
    return `${hashValue(value)} ${toBase64(encodeValue(value, STATE_ENCODING))}`;
  });
}

Object.assign(globalThis, { exchange });
