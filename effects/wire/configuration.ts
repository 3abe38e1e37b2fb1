// Encodes a cluster configuration (§6), preserving the order of its lists, and the members' addresses.
import type { Change, ChangeType, ConfChange, Transition } from "../../core/conf_change.ts";
import type { ConfigurationIds } from "../../core/configuration.ts";
import type { NodeId } from "../../core/entry.ts";
import { Enumeration } from "./enumeration.ts";
import { readList, writeList } from "./list.ts";
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

const TRANSITIONS = new Enumeration<Transition>("transition", { auto: 0, jointImplicit: 1, jointExplicit: 2 });
const CHANGES = new Enumeration<ChangeType>("change", { addNode: 0, removeNode: 1, updateNode: 2, addLearnerNode: 3 });

/** The minimum size of an encoded change: one byte each for the type and the node id. */
const MIN_CHANGE_BYTES = 2;

export function writeConfiguration(writer: Writer, ids: ConfigurationIds): void {
  writeIds(writer, ids.voters);
  writeIds(writer, ids.votersOutgoing);
  writeIds(writer, ids.learners);
  writeIds(writer, ids.learnersNext);
  writer.boolean(ids.autoLeave);
}

export function readConfiguration(reader: Reader): ConfigurationIds {
  return {
    voters: readIds(reader),
    votersOutgoing: readIds(reader),
    learners: readIds(reader),
    learnersNext: readIds(reader),
    autoLeave: reader.boolean(),
  };
}

function writeIds(writer: Writer, ids: readonly NodeId[]): void {
  writeList(writer, ids, writeId);
}

function readIds(reader: Reader): readonly NodeId[] {
  return readList(reader, readId);
}

function writeId(writer: Writer, id: NodeId): void {
  writer.varint(id);
}

function readId(reader: Reader): NodeId {
  return reader.varint();
}

/** Writes the change in an `ApplyConfChange` message. Log entries use the core's own encoding. */
export function writeConfChange(writer: Writer, { transition, changes, context }: ConfChange): void {
  TRANSITIONS.write(writer, transition);
  writeList(writer, changes, writeChange);
  writer.bytes(context);
}

/** Reads a change. Its context is a view of the input. */
export function readConfChange(reader: Reader): ConfChange {
  return {
    transition: TRANSITIONS.read(reader),
    changes: readList(reader, readChange, MIN_CHANGE_BYTES),
    context: reader.bytes(),
  };
}

function writeChange(writer: Writer, { type, id }: Change): void {
  CHANGES.write(writer, type);
  writer.varint(id);
}

function readChange(reader: Reader): Change {
  return { type: CHANGES.read(reader), id: reader.varint() };
}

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
