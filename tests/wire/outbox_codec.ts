// Encodes a whole outbox. The product encodes one effect at a time.
import type { Outbox } from "../../core/outbox.ts";
import { readList, writeList } from "../../effects/wire/list.ts";
import { EFFECT, writeEffect } from "../../effects/wire/outbox.ts";
import type { Reader } from "../../effects/wire/reader.ts";
import type { Writer } from "../../effects/wire/writer.ts";

export function writeOutbox(writer: Writer, outbox: Outbox): void {
  writeList(writer, outbox, writeEffect);
}

export function readOutbox(reader: Reader): Outbox {
  return readList(reader, EFFECT.read);
}
