// Encodes the hard state (Figure 2: persistent state).
import type { HardState } from "../../core/outbox.ts";
import { readOptionalNumber, writeOptionalNumber } from "./option.ts";
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

export function writeHardState(writer: Writer, { term, vote, commit }: HardState): void {
  writer.varint(term);
  writeOptionalNumber(writer, vote);
  writer.varint(commit);
}

export function readHardState(reader: Reader): HardState {
  return { term: reader.varint(), vote: readOptionalNumber(reader), commit: reader.varint() };
}
