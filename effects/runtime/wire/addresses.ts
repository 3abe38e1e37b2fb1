// Encodes a map from node ids to addresses.
import type { NodeId } from "../../../core/entry.ts";
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

export function writeAddresses(writer: Writer, addresses: ReadonlyMap<NodeId, string>): void {
  writer.varint(addresses.size);
  for (const [id, address] of addresses) {
    writer.varint(id);
    writer.string(address);
  }
}

export function readAddresses(reader: Reader): ReadonlyMap<NodeId, string> {
  return new Map(Array.from({ length: reader.count() }, () => [reader.varint(), reader.string()]));
}
