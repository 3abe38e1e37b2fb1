// The Redis commands for streams, without consumer groups. `stream_storage.ts` describes how a stream is stored, and
// `stream_writes.ts` and `stream_reads.ts` implement the longer commands.
import type { DataCommand } from "../engine/context.ts";
import { command, parentCommand } from "../engine/definition.ts";
import { fail } from "../engine/errors.ts";
import { countSteps, mapSteps } from "../engine/steps.ts";
import { cardinality, replyAffected } from "./members.ts";
import { encodeId, parseId } from "./stream_ids.ts";
import { counter, MAX_DELETED_ID } from "./stream_storage.ts";
import { parseTrim, trim } from "./stream_trim.ts";
import { add, setId } from "./stream_writes.ts";
import { describeStream, range, read } from "./stream_reads.ts";

const TRIM = "<MAXLEN | MINID> [= | ~] threshold [LIMIT count]";

export const STREAM_COMMANDS: readonly DataCommand[] = [
  command(
    `XADD key [NOMKSTREAM] [${TRIM}] id field value [field value ...]`,
    "5.0.0 O(1) write denyoom fast",
    "Appends an entry",
    add,
  ),
  command(`XTRIM key ${TRIM}`, "5.0.0 O(N) write", "Removes the oldest entries", (context, args) => {
    const options = parseTrim(args);
    return trim(context.find(args[0], "stream"), options);
  }),
  command("XLEN key", "5.0.0 O(1) readonly fast", "Returns the number of entries", cardinality("stream")),
  command("XDEL key id [id ...]", "5.0.0 O(1) write fast", "Deletes entries", function* (context, [key, ...words]) {
    const stream = context.find(key, "stream");
    const ids = yield* mapSteps(stream.exists ? words : [], parseId);
    const deleted = yield* countSteps(ids, (id) => {
      if (stream.tree.delete(encodeId(id)) === undefined) return false;
      if (id > counter(stream, MAX_DELETED_ID)) stream.secondary.put(MAX_DELETED_ID, encodeId(id));
      return true;
    });
    return replyAffected(stream, "xdel", deleted);
  }),
  command(
    "XRANGE key start end [COUNT count]",
    "5.0.0 O(N) readonly",
    "Returns a range of entries",
    range("ascending"),
  ),
  command(
    "XREVRANGE key end start [COUNT count]",
    "5.0.0 O(N) readonly",
    "Returns a range of entries, newest first",
    range("descending"),
  ),
  command(
    "XREAD [COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
    "5.0.0 O(N) readonly blocking movablekeys",
    "Returns or waits for newer entries",
    read,
  ),
  command(
    "XSETID key id [ENTRIESADDED count] [MAXDELETEDID id]",
    "5.0.0 O(1) write denyoom fast",
    "Sets the last id",
    setId,
  ),
  parentCommand("xinfo", "Describes streams", [
    command(
      "XINFO|STREAM key [FULL [COUNT count]]",
      "5.0.0 O(1) readonly",
      "Describes a stream",
      describeStream,
    ),
    command(
      "XINFO|GROUPS key",
      "5.0.0 O(1) readonly",
      "Is not supported",
      () => fail("RaftKV does not support consumer groups"),
    ),
    command(
      "XINFO|CONSUMERS key group",
      "5.0.0 O(1) readonly",
      "Is not supported",
      () => fail("RaftKV does not support consumer groups"),
    ),
  ]),
];
