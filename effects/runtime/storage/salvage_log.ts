// Reads what a corrupt log still proves: its intact prefix, and its metadata as of its true end. A node may rebuild its
// log only if it knows that end, because it must remember which entries it acknowledged and how it voted.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { Log } from "../../../core/log.ts";
import type { Folder } from "./folder.ts";
import { LogMetadata } from "./log/log_metadata.ts";
import { fingerprint } from "./log/record_parts.ts";
import { listSegments, recoverLog } from "./log/recover_log.ts";
import { readSegments } from "./log/read_segments.ts";
import type { Replay } from "./log/replay_records.ts";
import type { SalvagedLog } from "./rebuild_plan.ts";
import { findEnd } from "./find_log_end.ts";

/** Returns null if the metadata is lost too, so that the node cannot know what it acknowledged or voted for. */
export function salvageLog(folder: Folder): SalvagedLog | null {
  const recovered = recoverLog(folder);
  if (E.isRight(recovered) && O.isSome(recovered.right)) {
    const { replay, log, current } = recovered.right.value;
    return { ...prefixOf(replay), metadata: LogMetadata.of(replay, log), position: current.start + current.end };
  }
  const { sequences } = listSegments(folder);
  const end = findEnd(folder, sequences);
  if (end === null) return null;
  const read = readSegments(folder, sequences);
  if (E.isLeft(read)) return { prefix: Log.after(), commit: 0, ...end };
  const { replay } = read.right;
  if (O.isSome(replay.owner) && fingerprint(replay.owner) !== fingerprint(end.metadata.owner)) return null;
  return { ...prefixOf(replay), ...end };
}

function prefixOf(replay: Replay): Pick<SalvagedLog, "prefix" | "commit"> {
  const prefix = O.toNullable(replay.finish()) ?? Log.after();
  return { prefix, commit: Math.min(O.toNullable(replay.hard)?.commit ?? 0, prefix.last.index) };
}
