// Reads the log of a storage directory. Unlike a node, it accepts the part before any damage, because every prefix of a
// log is a real history.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../core/entry.ts";
import { Log } from "../../core/log.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { decodeGuard } from "../machine/marks/stored_marks.ts";
import { loadMetadata } from "../runtime/node/state/metadata.ts";
import { listSegments, recoverLog } from "../runtime/storage/log/recover_log.ts";
import { readSegments } from "../runtime/storage/log/read_segments.ts";
import { readSegmentHeader } from "../runtime/storage/log/segment.ts";
import { folderOf } from "./read_only.ts";

export interface StoredLog {
  readonly log: Log;
  /** Why a node would refuse this log, or null if it is intact. */
  readonly damage: string | null;
  /**
   * Whether the node has stopped because the replicas' states had diverged, and none had a majority. Its last snapshot
   * then follows the faulty commands.
   */
  readonly isSplit?: boolean;
}

/** `files` has the segments and the sync point of the directory `path`, by name. */
export function readStoredLog(files: ReadonlyMap<string, Bytes>, path: string): StoredLog {
  const whole = recoverLog(folderOf(files, path));
  if (E.isRight(whole)) {
    if (O.isNone(whole.right)) return { log: Log.after(), damage: null };
    const { log, replay: { peers } } = whole.right.value;
    const { verdict } = decodeGuard(loadMetadata({ hardState: O.none, identity: O.none, peers }).marks);
    return { log, damage: null, isSplit: O.toNullable(verdict)?.type === "Split" };
  }
  if (whole.left.type === "UnknownVersion") throw new BadInput(whole.left.message);
  return { log: readIntactPrefix(files, path), damage: whole.left.message };
}

function readIntactPrefix(files: ReadonlyMap<string, Bytes>, path: string): Log {
  const folder = folderOf(new Map([...files].map(([name, bytes]) => [name, withFullSize(bytes)])), path);
  const { sequences } = listSegments(folder);
  // Reading ends by itself at a corrupt record, but fails at a segment that contradicts the earlier ones.
  for (let count = sequences.length; count > 0; count--) {
    const read = readSegments(folder, sequences.slice(0, count));
    if (E.isLeft(read)) continue;
    const { replay } = read.right;
    return O.getOrElse(() => replay.log)(replay.finish());
  }
  return Log.after();
}

/** Pads a truncated segment with zeros, so that its complete records can be read. */
function withFullSize(bytes: Bytes): Bytes {
  const found = readSegmentHeader(bytes);
  if (found.type !== "Header" || found.header.size <= bytes.length) return bytes;
  const padded = new Uint8Array(found.header.size);
  padded.set(bytes);
  return padded;
}
