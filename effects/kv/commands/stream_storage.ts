// How a stream is stored. Its main tree maps entry ids to their encoded fields. Its secondary tree holds three
// counters, each stored in the format of an id.
import type { Bytes } from "../../../core/entry.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { readList, writeList } from "../engine/call_codec.ts";
import type { Args, Collection } from "../engine/context.ts";
import { bulk, list, type RespReply } from "../engine/reply.ts";
import { mapSteps, type Steps } from "../engine/steps.ts";
import { copyWord } from "../engine/words.ts";
import type { Pair } from "../store/pair.ts";
import { decodeId, encodeId, formatId, MAX_ID } from "./stream_ids.ts";

/** The key of the highest id that was ever added. */
export const LAST_ID = Uint8Array.of(0);

/** The key of the number of entries that were ever added. */
export const ENTRIES_ADDED = Uint8Array.of(1);

/** The key of the highest id that `XDEL` has deleted. */
export const MAX_DELETED_ID = Uint8Array.of(2);

const SCRATCH_BYTES = 1_024;

const scratch = new Writer(SCRATCH_BYTES);

/** Reads one of the three counters, which start at 0. */
export function counter({ secondary }: Collection, name: Bytes): bigint {
  const stored = secondary.get(name);
  return stored === undefined ? 0n : decodeId(stored);
}

/** Encodes an entry's fields and values as one list. */
export function encodeFields(fields: Args): Bytes {
  const isSmall = fields.reduce((sum, { length }) => sum + length + 1, 0) <= SCRATCH_BYTES;
  const writer = isSmall ? scratch : new Writer(SCRATCH_BYTES);
  writer.reset();
  writeList(writer, fields, (_, field) => writer.bytes(field));
  return copyWord(writer.view());
}

export function entryReply(stream: Collection, { key, value }: Pair): RespReply {
  stream.chargeElements(1 + new Reader(value).count());
  return list([bulk(formatId(decodeId(key))), list(readList(new Reader(value), (reader) => bulk(reader.bytes())))]);
}

/** Up to `count` entries with ids in [first, last]. */
export function entries(
  stream: Collection,
  first: bigint,
  last: bigint,
  count: number,
  isReversed = false,
): Steps<RespReply[]> {
  const { size, tree } = stream;
  const [from, to] = [first, last + 1n].map((id) => id > MAX_ID ? size : tree.rank(encodeId(id)));
  return mapSteps(
    isReversed ? tree.items(Math.max(from, to - count), to, true) : tree.items(from, Math.min(to, from + count)),
    (item) => entryReply(stream, item),
  );
}
