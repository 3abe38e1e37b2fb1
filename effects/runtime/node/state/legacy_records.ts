// The encodings that preceded the cluster record, which packed extra facts into node ids and session names. They are
// needed only to open old data.
import type { NodeId } from "../../../../core/entry.ts";
import { readAddresses } from "../../../wire/configuration.ts";
import type { Reader } from "../../../wire/reader.ts";
import type { RecordUpdate } from "./cluster_record.ts";

// Offsets added to a node id in a replicated address list.
const PROMISED = 2 ** 40;
const INCARNATION = 2 ** 41;

// Keys in the storage's peer table. The last two are offsets added to a node id.
const CLUSTER_NAME = 0;
const SESSION = 2 ** 40;
const STOPPED_AT = 2 ** 41;

/** Reads an address list. A real id can exceed the offsets, so the form of the value decides what it means. */
export function readLegacyUpdate(reader: Reader): RecordUpdate {
  const addresses = new Map<NodeId, string>();
  const incarnations = new Map<NodeId, string>();
  const promised = new Set<NodeId>();
  for (const [key, value] of readAddresses(reader)) {
    if (key > PROMISED && value === "") promised.add(key - PROMISED);
    else if (key > INCARNATION && /^[0-9a-f]+$/.test(value)) incarnations.set(key - INCARNATION, value);
    else addresses.set(key, value);
  }
  return { addresses, promised, incarnations };
}

/** The start count in an old node's session name (seven zeros, five hex digits, four others), or 0 if it has none. */
export function legacyStartCount(session: string): number {
  return session.startsWith("0000000") ? parseInt(session.slice(7, -4), 16) : 0;
}

/** Old versions replaced the second half of the cluster name on recovery. Returns whether the first halves match. */
export function isRelatedName(a: string, b: string): boolean {
  return a.slice(0, 8) === b.slice(0, 8);
}

/** The contents of an old peer table. */
export interface LegacyMetadata {
  readonly name: string | null;
  readonly starts: number;
  readonly crashes: readonly number[];
  readonly stoppedAt: number | null;
  readonly peers: readonly { readonly id: NodeId; readonly incarnation: string; readonly session: string }[];
}

/** Unpacks the peer table of node `self`. */
export function readLegacyMetadata(table: ReadonlyMap<NodeId, string>, self: NodeId): LegacyMetadata {
  const own = table.get(SESSION + self) ?? "";
  const starts = legacyStartCount(own);
  const crashBits = starts === 0 ? 0 : parseInt(own.slice(-4), 16);
  const stoppedAt = table.get(STOPPED_AT + self);
  return {
    name: table.get(CLUSTER_NAME) ?? null,
    starts,
    crashes: Array.from({ length: 16 }, (_, i) => 15 - i).filter((i) => (crashBits >> i) & 1).map((i) => starts - i),
    stoppedAt: stoppedAt === undefined ? null : parseInt(stoppedAt, 16),
    peers: [...table]
      .filter(([key, value]) => key !== CLUSTER_NAME && (key < SESSION || !value.startsWith("00000")))
      .map(([id, incarnation]) => ({ id, incarnation, session: table.get(SESSION + id) ?? "" })),
  };
}
