// Encodes lists as a count followed by the elements.
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

export function writeList<A>(writer: Writer, list: readonly A[], write: (writer: Writer, element: A) => void): void {
  writer.varint(list.length);
  for (let i = 0; i < list.length; i++) write(writer, list[i]);
}

/** Reads a list. `minBytes` is the minimum element size, which bounds the allocation for a corrupt count. */
export function readList<A>(reader: Reader, read: (reader: Reader) => A, minBytes = 1): readonly A[] {
  const count = reader.count(minBytes);
  const list = new Array<A>(count);
  for (let i = 0; i < count; i++) list[i] = read(reader);
  return list;
}
