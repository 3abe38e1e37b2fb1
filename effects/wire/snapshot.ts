// Encodes the reducer's view of a snapshot: its position, configuration and opaque data (§7).
import type { Snapshot } from "../../core/snapshot.ts";
import { readConfiguration, writeConfiguration } from "./configuration.ts";
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

export function writeSnapshot(writer: Writer, snapshot: Snapshot): void {
  writer.varint(snapshot.index);
  writer.varint(snapshot.term);
  writeConfiguration(writer, snapshot.configuration);
  writer.bytes(snapshot.data);
}

/** Reads a snapshot. Its data is a view of the input. */
export function readSnapshot(reader: Reader): Snapshot {
  return {
    index: reader.varint(),
    term: reader.varint(),
    configuration: readConfiguration(reader),
    data: reader.bytes(),
  };
}
