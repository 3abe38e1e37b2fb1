// Reads a value in the format of format.ts. The bytes may come from a remote client, so time and memory are linear in their
// length, and the depth of the stack is bounded.
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import { parseJson } from "../../base/parse_json.ts";
import { HEADER, HEADER_WITH_FIELDS, isTagged } from "./format.ts";
import { invalid, Unpacker } from "./unpacker.ts";

const NEWLINE = 0x0a;
/** It always gets whole lines, so no character is split. */
const DECODER = new TextDecoder();

/** Throws if `data` is invalid. The error does not quote it. */
export function decodeValue(data: Bytes): unknown {
  if (!isTagged(data)) return parseLine(data);
  const decoder = new ValueDecoder();
  decoder.write(data);
  return decoder.end();
}

/** Like `decodeValue`, for chunks of any size. The checksums of the storage, and not this format, detect missing lines. */
export class ValueDecoder {
  readonly #unpacker = new Unpacker();
  /** The start of the current line, or all plain JSON so far. */
  #pending: Bytes[] = [];
  #isTagged: boolean | null = null;
  #hasHeader = false;

  /** Does not keep `chunk`. */
  write(chunk: Bytes): void {
    if (chunk.length === 0) return;
    this.#isTagged ??= isTagged(chunk);
    const rest = this.#isTagged ? this.#readLines(chunk) : chunk;
    if (rest.length > 0) this.#pending.push(new Uint8Array(rest));
  }

  /** Reads the lines that end in `chunk`, and returns the bytes after the last one. */
  #readLines(chunk: Bytes): Bytes {
    let start = 0;
    for (let newline = chunk.indexOf(NEWLINE); newline >= 0; newline = chunk.indexOf(NEWLINE, start)) {
      const ending = chunk.subarray(start, newline + 1);
      this.#readLine(this.#pending.length === 0 ? ending : concatBytes([...this.#pending, ending]));
      this.#pending = [];
      start = newline + 1;
    }
    return chunk.subarray(start);
  }

  end(): unknown {
    if (!this.#isTagged) return parseLine(concatBytes(this.#pending));
    if (this.#pending.length > 0) throw invalid("it is truncated");
    return this.#unpacker.result();
  }

  #readLine(line: Bytes): void {
    if (this.#hasHeader) return this.#unpacker.read(parseLine(line));
    const header = DECODER.decode(line);
    if (header !== HEADER && header !== HEADER_WITH_FIELDS) throw invalid("it has an unknown format");
    this.#hasHeader = true;
  }
}

function parseLine(line: Bytes): unknown {
  const text = DECODER.decode(line);
  try {
    return parseJson(text);
  } catch {
    throw invalid("it is not JSON"); // the parser's message would quote the data
  }
}
