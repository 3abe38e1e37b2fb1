/**
 * Snapshot file names, which encode each file's origin and state.
 *
 * @module
 */
import type { EntryId, NodeId } from "../../../../core/entry.ts";

/** A parsed snapshot file name. */
export type SnapshotName =
  /** A complete snapshot. A received one is used for recovery only if the log records its installation. */
  | { readonly type: "Made" | "Received"; readonly at: EntryId }
  /** A local snapshot that is still being written. */
  | { readonly type: "Making" }
  /** A peer's snapshot that is still being received. */
  | { readonly type: "Incoming" };

export function completeName(type: "Made" | "Received", { index, term }: EntryId): string {
  return `${type === "Made" ? "snapshot" : "received"}-${index}-${term}.snap`;
}

/** The temporary name of a local snapshot. `count` keeps concurrent ones apart. */
export function partialSnapshotName(count: number): string {
  return `making-${count}.part`;
}

/** The temporary name of an incoming snapshot. It is deterministic so that a transfer can resume. */
export function incomingName(from: NodeId, { index, term }: EntryId, size: number): string {
  return `incoming-${from}-${index}-${term}-${size}.part`;
}

/** Parses a file name. Returns null if the file is not a snapshot. */
export function snapshotName(name: string): SnapshotName | null {
  const complete = /^(snapshot|received)-(\d+)-(\d+)\.snap$/.exec(name);
  if (complete !== null) {
    const at = { index: Number(complete[2]), term: Number(complete[3]) };
    return { type: complete[1] === "snapshot" ? "Made" : "Received", at };
  }
  if (/^making-\d+\.part$/.test(name)) return { type: "Making" };
  return /^incoming-\d+-\d+-\d+-\d+\.part$/.test(name) ? { type: "Incoming" } : null;
}
