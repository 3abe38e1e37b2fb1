// Reads a value in the format of format.ts. The bytes may come from a remote client, so time and memory are linear in their
// length, and the depth of the stack is bounded.
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import { parseJson } from "../../base/parse_json.ts";
import { HEADER, HEADER_WITH_FIELDS, isTagged } from "./format.ts";
import { invalid, Unpacker } from "./unpacker.ts";

const NEWLINE = 0x0a;
/** A larger chunk is read in pieces, because its text might not fit into one string. */
const MAX_PIECE_BYTES = 1 << 20;
/** It always gets whole lines, so no character is split. */
const DECODER = new TextDecoder();

/** Throws if `data` is invalid. The error does not quote it. */
export function decodeValue(data: Bytes): unknown {
  if (!isTagged(data)) return parseLine(DECODER.decode(data));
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
    for (let at = 0; at < chunk.length; at += MAX_PIECE_BYTES) {
      const piece = chunk.subarray(at, at + MAX_PIECE_BYTES);
      const rest = this.#isTagged ? this.#readLines(piece) : piece;
      if (rest.length > 0) this.#pending.push(new Uint8Array(rest));
    }
  }

  /** Reads the lines that end in `chunk`, and returns the bytes after the last one. */
  #readLines(chunk: Bytes): Bytes {
    const end = chunk.lastIndexOf(NEWLINE) + 1;
    if (end === 0) return chunk;
    const ending = chunk.subarray(0, end - 1);
    // Splitting text is many times faster than searching bytes.
    const text = DECODER.decode(this.#pending.length === 0 ? ending : concatBytes([...this.#pending, ending]));
    this.#pending = [];
    for (const line of text.split("\n")) this.#readLine(line);
    return chunk.subarray(end);
  }

  end(): unknown {
    if (!this.#isTagged) return parseLine(DECODER.decode(concatBytes(this.#pending)));
    if (this.#pending.length > 0) throw invalid("it is truncated");
    return this.#unpacker.result();
  }

  #readLine(line: string): void {
    if (this.#hasHeader) return this.#unpacker.read(parseLine(line));
    const header = `${line}\n`;
    if (header !== HEADER && header !== HEADER_WITH_FIELDS) throw invalid("it has an unknown format");
    this.#hasHeader = true;
  }
}

function parseLine(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    throw invalid("it is not JSON"); // the parser's message would quote the data
  }
}
