// The public JSON codec of a node's state.
import { E } from "../../core/fp_ts.ts";
import type * as t from "io-ts";
import type { Entry, EntryId } from "../../core/entry.ts";
import { Log } from "../../core/log.ts";
import type * as core from "../../core/node.ts";
import { withFieldPaths } from "../json/errors.ts";
import { nodeCodec } from "../json/node.ts";
import { type JsonCodec, mapCodec, nonNegativeInteger } from "../json/values.ts";
import { LOG_CODECS, withPositions } from "./dialect.ts";
import { Message } from "./message.ts";
import { optional, struct } from "../json/struct.ts";

/** The state of a node. */
export type Node = core.Node;

interface LogJson extends EntryId {
  readonly entries: readonly Entry[];
}

/** A log as its snapshot position and the entries after it. */
const log: JsonCodec<Log> = mapCodec(
  "a log",
  struct<LogJson>("a log", {
    index: optional(nonNegativeInteger, 0),
    term: optional(nonNegativeInteger, 0),
    entries: optional(LOG_CODECS.entries, []),
  }),
  (value): value is Log => value instanceof Log,
  ({ entries, index, term }) => {
    const all = withPositions(entries, { index, term });
    const gap = all.findIndex((entry, i) => entry.index !== index + 1 + i);
    return gap < 0 ? E.right(Log.of({ index, term }, all)) : E.left(`entry ${index + 1 + gap} is missing`);
  },
  (value) => ({ ...value.snapshot, entries: value.slice(value.first, value.lastIndex) }),
);

/** The codec of a state, with its whole log. Use it to copy or store a state, which `structuredClone` would break. */
export const Node: t.Type<Node, unknown> = withFieldPaths(nodeCodec({
  log,
  message: Message,
  snapshot: LOG_CODECS.snapshot,
  hasQuirksByDefault: false, // a program may run a state that it has stored; in a log, the header's version decides
}));
