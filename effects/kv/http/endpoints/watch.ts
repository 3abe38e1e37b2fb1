/**
 * `/watch?prefix=&after=`: what happens to the keys that begin with `prefix` (to all if it is not given), as server-sent events.
 *
 * ```text
 * id: 17
 * data: {"type":"set","time":1767225600000,"key":"a","value":"1"}
 * ```
 *
 * An `id` is an index of the log. Of a command that has changed several keys, all changes but the last have a place behind it:
 * `17.1` is the first. `Last-Event-ID`, which browsers send by themselves, or `after` is the last one that is known: on every
 * node it goes on after that. Without either, it begins now. `type` is `set`, `deleted`, or `missed` where the log has been cut
 * after that: then the keys have to be read again. A key that lives until a time has that in `expires`, and is not told when it is
 * gone; `expires` is also a `type`, where nothing but that has changed.
 *
 * A value that is longer than the limit, or that an `APPEND` has made longer, is not told, but its `length`. `cf` names another
 * column family than `default`. Keys and values are text; with `encoding=base64`, or as `{"base64": "…"}` where they are no
 * UTF-8, base64.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { Bytes } from "../../../../core/entry.ts";
import type { ServerEvent } from "../../../runtime/http/event_stream.ts";
import { badRequest, type HttpProblem } from "../../../runtime/http/http_problem.ts";
import { both, choice, type Parameters, parseQuery } from "../../../runtime/http/query_string.ts";
import { type AllDeleted, type KeyChange, keyChanges } from "../../machine/key_changes.ts";
import type { ColumnFamily } from "../../store/pair.ts";
import type { Call, HttpResult, KvNode } from "../call.ts";
import { familyOf } from "../column_family.ts";
import { bytesOf, type Encoding } from "../encoding.ts";
import { jsonOf } from "../json_bytes.ts";

/** Tells what happens to keys. */
export function getWatch(call: Call): HttpResult {
  const { node, streams } = call.service;
  return pipe(
    parseQuery(call.query, ["cf", "prefix", "after", "encoding"]),
    E.flatMap((parameters) => both(wantedOf(call, parameters), positionOf(call, parameters))),
    E.flatMap(([wanted, from]) =>
      streams.reply(call.request, from.id, (signal) => changesAfter(node, from, wanted, signal))
    ),
    TE.fromEither,
  );
}

/** Which changes are told, and how. */
interface Wanted {
  readonly cf: ColumnFamily;
  readonly prefix: Bytes;
  readonly encoding: Encoding;
  /** A longer value is not told. */
  readonly maxValue: number;
}

function wantedOf({ service }: Call, parameters: Parameters): Either<HttpProblem, Wanted> {
  const { maxWatchedSize: maxValue } = service.limits;
  return pipe(
    both(familyOf(parameters.get("cf") ?? "default"), choice(parameters, "encoding", ["utf8", "base64"])),
    E.flatMap(([cf, encoding]) =>
      pipe(
        bytesOf(parameters.get("prefix") ?? "", encoding),
        E.map((prefix) => ({ cf, prefix, encoding, maxValue })),
      )
    ),
  );
}

/** How far a watcher has come: everything up to the index `after`, and `told` changes of the next command. */
interface Position {
  readonly id: string;
  readonly after: number;
  readonly told: number;
}

/** A browser that connects again repeats its URL: what it says in the header is newer. */
function positionOf({ request, service }: Call, parameters: Parameters): Either<HttpProblem, Position> {
  const id = request.headers.get("last-event-id") ?? parameters.get("after") ?? `${service.node.status().applied}`;
  const [, index, told] = /^(\d{1,15})(?:\.([1-9]\d{0,8}))?$/.exec(id) ?? [];
  if (index === undefined) return E.left(NO_POSITION);
  return E.right(
    told === undefined
      ? { id, after: Number(index), told: 0 }
      : { id, after: Math.max(0, Number(index) - 1), told: Number(told) },
  );
}

const NO_POSITION = badRequest("Cannot go on after this event: its id is an index of the log, such as 17 or 17.1.");

async function* changesAfter(
  node: KvNode,
  from: Position,
  wanted: Wanted,
  signal: AbortSignal,
): AsyncGenerator<ServerEvent, void, void> {
  for await (const event of node.watch({ after: from.after, snapshot: false, signal })) {
    const { index } = event;
    if (event.type === "Missed") yield { id: `${index}`, data: JSON.stringify({ type: "missed" }) };
    if (event.type !== "Applied") continue;
    const changes = keyChanges(event);
    for (let told = index === from.after + 1 ? from.told : 0; told < changes.length;) {
      const change = changes[told++];
      const id = told === changes.length ? `${index}` : `${index}.${told}`;
      if (isWanted(change, wanted)) yield { id, data: formatChange(change, event.time, wanted) };
      else if (told === changes.length) yield { id };
    }
  }
}

function isWanted(change: KeyChange | AllDeleted, { cf, prefix }: Wanted): boolean {
  if (change.cf !== cf || change.type === "AllDeleted") return change.cf === cf;
  const { key } = change;
  return key.length >= prefix.length && prefix.every((byte, i) => key[i] === byte);
}

function formatChange(change: KeyChange | AllDeleted, time: number, { encoding, maxValue }: Wanted): string {
  if (change.type === "AllDeleted") return JSON.stringify({ type: "cleared", time });
  const key = jsonOf(change.key, encoding);
  if (change.type === "Deleted") return JSON.stringify({ type: "deleted", time, key });
  if (change.type === "Expires") return JSON.stringify({ type: "expires", time, key, ...expiresAt(change.deadline) });
  const { length, value } = change;
  const content = value === undefined || length > maxValue ? { length } : { value: jsonOf(value, encoding) };
  return JSON.stringify({ type: "set", time, key, ...content, ...expiresAt(change.deadline) });
}

function expiresAt(deadline = Infinity): { readonly expires?: number } {
  return deadline === Infinity ? {} : { expires: deadline };
}
