// `/watch`: changes to keys as server-sent events.
//
// If a log entry changes several keys, every event but the last has a part in its id (`17.1`, `17.2`, `17`), so that a
// client can resume in the middle of the entry.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { Bytes } from "../../../../core/entry.ts";
import { type EventId, formatEventId, parseEventId } from "../../../runtime/http/event_id.ts";
import type { ServerEvent } from "../../../runtime/http/event_stream.ts";
import { badRequest, type HttpProblem, quote } from "../../../runtime/http/http_problem.ts";
import { both, enumParameter, type Parameters, parseQuery } from "../../../runtime/http/query_string.ts";
import { type AllDeleted, type KeyChange, keyChanges } from "../../machine/key_changes.ts";
import type { ColumnFamily } from "../../store/pair.ts";
import type { Call, HttpResult, KvNode } from "../call.ts";
import { bytesOf, type Encoding, familyOf } from "../encoding.ts";
import { jsonOf } from "../json_bytes.ts";
import type { KvCommand, KvReply } from "../../machine/command.ts";
import type { WatchEvent } from "../../../runtime/node/contract/raft_node.ts";

export function getWatch(call: Call): HttpResult {
  const { node, streams } = call.service;
  return pipe(
    parseQuery(call.query, ["cf", "prefix", "after", "encoding"]),
    E.flatMap((parameters) => both(parseFilter(call, parameters), positionOf(call, parameters))),
    E.flatMap(([filter, from]) =>
      streams.reply(call.request, formatEventId(from), (signal) => changesAfter(node, from, filter, signal))
    ),
    TE.fromEither,
  );
}

/** Selects and formats the changes for one watcher. */
interface WatchFilter {
  readonly cf: ColumnFamily;
  readonly prefix: Bytes;
  readonly encoding: Encoding;
  /** Longer values are reported by their length. */
  readonly maxValue: number;
}

function parseFilter({ service }: Call, parameters: Parameters): Either<HttpProblem, WatchFilter> {
  const { maxWatchedSize: maxValue } = service.limits;
  return pipe(
    both(familyOf(parameters.get("cf") ?? "default"), enumParameter(parameters, "encoding", ["utf8", "base64"])),
    E.flatMap(([cf, encoding]) =>
      pipe(
        bytesOf(parameters.get("prefix") ?? "", encoding),
        E.map((prefix) => ({ cf, prefix, encoding, maxValue })),
      )
    ),
  );
}

/** The header takes precedence, because `EventSource` reconnects with its original URL. */
function positionOf({ request, service }: Call, parameters: Parameters): Either<HttpProblem, EventId> {
  const text = request.headers.get("last-event-id") ?? parameters.get("after");
  if (text === undefined) {
    const { applied, epoch } = service.node.status();
    return E.right({ index: applied, epoch });
  }
  const id = parseEventId(text);
  return id === undefined
    ? E.left(badRequest(`The watch position must be an event id such as 17 or 17.1, got ${quote(text)}.`))
    : E.right(id);
}

async function* changesAfter(
  node: KvNode,
  from: EventId,
  filter: WatchFilter,
  signal: AbortSignal,
): AsyncGenerator<ServerEvent, void, void> {
  // To resume in the middle of an entry, the watch must deliver that entry again.
  const after = from.part === undefined ? from.index : Math.max(0, from.index - 1);
  for await (const event of node.watch({ after, epoch: from.epoch ?? 0, snapshot: false, signal })) {
    if (event.type === "Missed") yield { id: formatEventId(event), data: JSON.stringify({ type: "missed" }) };
    if (event.type !== "Applied" && event.type !== "TimePassed") continue;
    for (const serverEvent of eventsOfEntry(event, countSent(event, from), filter)) yield serverEvent;
  }
}

/** What a watch of the node reports for a log entry that may have changed keys. */
type EntryEvent = Extract<WatchEvent<KvCommand, KvReply>, { type: "Applied" | "TimePassed" }>;

/** The number of the entry's changes that a client which resumes at `from` has already received. */
function countSent({ index, epoch }: EntryEvent, from: EventId): number {
  const isResumedEntry = index === from.index && (epoch ?? 0) === (from.epoch ?? 0);
  return isResumedEntry ? from.part ?? 0 : 0;
}

/** One event for each change of the entry, except for the first `skipped`. Expired keys precede the command's changes. */
function* eventsOfEntry(entry: EntryEvent, skipped: number, filter: WatchFilter): Generator<ServerEvent, void, void> {
  const { epoch, index, time } = entry;
  const expired = expiredKeys(entry);
  const changes = entry.type === "Applied" ? [...expired, ...keyChanges(entry)] : expired;
  // The cache key for the formatted text. All watchers of a recent entry see the same object here.
  const source = entry.type === "Applied" ? entry.command : entry.expired ?? entry;
  for (let i = skipped; i < changes.length; i++) {
    const change = changes[i];
    const isLast = i === changes.length - 1;
    const isExpiry = i < expired.length;
    const id = formatEventId({ index, epoch, part: isLast ? undefined : i + 1 });
    const text = (): string => formatChange(change, time, filter, isExpiry);
    // An event without data still advances the client's position.
    yield matchesFilter(change, filter) ? { id, data: { source, form: filter.encoding, text } } : { id };
  }
}

/** The deletions of the keys that had expired by the entry's time. */
function expiredKeys({ expired }: EntryEvent): readonly KeyChange[] {
  const changes = expired?.type === "Ran" ? expired.changes ?? [] : [];
  return changes.filter((change) => change.type === "Deleted");
}

function matchesFilter(change: KeyChange | AllDeleted, { cf, prefix }: WatchFilter): boolean {
  if (change.cf !== cf) return false;
  if (change.type === "AllDeleted") return true;
  const { key } = change;
  return key.length >= prefix.length && prefix.every((byte, i) => key[i] === byte);
}

function formatChange(
  change: KeyChange | AllDeleted,
  time: number,
  { encoding, maxValue }: WatchFilter,
  isExpiry: boolean,
): string {
  if (change.type === "AllDeleted") return JSON.stringify({ type: "cleared", time });
  const key = jsonOf(change.key, encoding);
  if (change.type === "Deleted") {
    return JSON.stringify({ type: "deleted", time, key, expired: isExpiry ? true : undefined });
  }
  if (change.type === "Changed") return JSON.stringify({ type: "changed", time, key, event: change.event });
  if (change.type === "Expires") return JSON.stringify({ type: "expires", time, key, ...expiresAt(change.deadline) });
  const { length, value } = change;
  const content = value === undefined || length > maxValue ? { length } : { value: jsonOf(value, encoding) };
  return JSON.stringify({ type: "set", time, key, ...content, ...expiresAt(change.deadline) });
}

function expiresAt(deadline = Infinity): { readonly expires?: number } {
  return deadline === Infinity ? {} : { expires: deadline };
}
