// Encodes watch events as server-sent events, and decodes them.
//
// ```text
// id: 17
// data: {"type":"Applied","time":1767225600000,"command":5,"reply":12}
//
// id: 18
// data: {"type":"TimePassed","time":1767225660000}
//
// data: {"type":"Chunk","bytes":"…"}                   a base64 chunk of the snapshot that follows
//
// id: 100000
// data: {"type":"Snapshot","time":1767225600000}
//
// id: 100000
// data: {"type":"Missed"}
// ```
//
// Commands and replies are embedded as JSON if their codec produces JSON, and as base64 otherwise. A value in the encoding
// of `value_encoding.ts` is a string, in a field such as `commandText` in place of `command`.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import { parseJson } from "../../base/parse_json.ts";
import type { Bytes } from "../../../core/entry.ts";
import { fromBase64, toBase64 } from "../../base/bytes.ts";
import { type EventId, formatEventId, parseEventId } from "../http/event_id.ts";
import { beginsWith, hasArrayFields, HEADER } from "../../machine/values/format.ts";
import type { ClientCodec } from "./client_codec.ts";
import { mediaTypeOf, VALUES_TYPE } from "./value_encoding.ts";
import type { ServerEvent } from "../http/event_stream.ts";
import type { WatchEvent } from "../node/contract/raft_node.ts";
import type { Codec } from "../../machine/state_machine.ts";
import { reasonOf } from "../../base/problem.ts";

type EventJson = Readonly<Record<string, unknown>>;

type WatchedCodec<Command, Reply> = Pick<ClientCodec<Command, Reply>, "command" | "reply">;

/** A client that does not accept the exact encoding gets `Missed` in place of a snapshot that has it. */
export async function* encodeWatchEvents<Command, Reply>(
  events: AsyncIterable<WatchEvent<Command, Reply>>,
  codec: WatchedCodec<Command, Reply>,
  acceptsSnapshots: boolean,
): AsyncGenerator<ServerEvent<string>, void, void> {
  for await (const given of events) {
    const isSent = given.type !== "Snapshot" || (yield* encodeChunks(given.chunks, acceptsSnapshots));
    const event: WatchEvent<Command, Reply> = isSent
      ? given
      : { type: "Missed", index: given.index, epoch: given.epoch };
    const data = E.tryCatch(() => eventJson(event, codec), reasonOf);
    // The codec would fail on every node, so the client must not keep reconnecting.
    if (E.isLeft(data)) return yield { data: JSON.stringify({ type: "Failed", message: data.left }) };
    yield { id: formatEventId(event), data: data.right };
  }
}

/** Returns false, having sent nothing, if the client cannot read the snapshot. */
async function* encodeChunks(
  chunks: AsyncIterable<Bytes>,
  acceptsSnapshots: boolean,
): AsyncGenerator<ServerEvent<string>, boolean, void> {
  let isReadable = acceptsSnapshots;
  for await (const chunk of chunks) {
    isReadable ||= !beginsWith(chunk, HEADER) && !hasArrayFields(chunk);
    if (!isReadable) return false;
    yield { data: JSON.stringify({ type: "Chunk", bytes: toBase64(chunk) }) };
  }
  return true;
}

function eventJson<Command, Reply>(event: WatchEvent<Command, Reply>, codec: WatchedCodec<Command, Reply>): string {
  const optional = (name: string, value?: Reply): string =>
    value === undefined ? "" : jsonField(name, codec.reply, value);
  let json = `{"type":"${event.type}"`;
  if (event.type !== "Missed") json += `,"time":${event.time}`;
  if (event.type === "Applied") {
    json += jsonField("command", codec.command, event.command) + optional("reply", event.reply);
  }
  if ("expired" in event) json += optional("expired", event.expired);
  return `${json}}`;
}

/** Decodes the events of one connection. */
export class WatchDecoder<Command, Reply> {
  readonly #codec: WatchedCodec<Command, Reply>;
  /** The chunks received so far of the next snapshot. */
  #chunks: Bytes[] = [];

  constructor(codec: WatchedCodec<Command, Reply>) {
    this.#codec = codec;
  }

  /** Returns null for a keep-alive, a snapshot chunk or an unknown event type. */
  decode({ data = "null", id }: ServerEvent<string>): Either<string, WatchEvent<Command, Reply> | null> {
    return E.tryCatch(() => this.#read(positionOf(id), Object(parseJson(data))), reasonOf);
  }

  #read(position: EventId, json: EventJson): WatchEvent<Command, Reply> | null {
    const time = Number(json.time);
    const expired = hasField(json, "expired") ? { expired: decodeField(this.#codec.reply, json, "expired") } : {};
    switch (json.type) {
      case "Applied": {
        const command = decodeField(this.#codec.command, json, "command");
        const reply = hasField(json, "reply") ? { reply: decodeField(this.#codec.reply, json, "reply") } : {};
        return { type: "Applied", ...position, time, command, ...reply, ...expired };
      }
      case "Chunk":
        this.#chunks.push(fromBase64(String(json.bytes)));
        return null;
      case "Snapshot": {
        const chunks = this.#chunks;
        this.#chunks = [];
        return { type: "Snapshot", ...position, time, chunks: toAsyncIterable(chunks) };
      }
      case "TimePassed":
        return { type: "TimePassed", ...position, time, ...expired };
      case "Missed":
        return { type: "Missed", ...position };
      case "Failed":
        throw new Error(`the node could not encode it (${json.message})`);
      default:
        return null;
    }
  }
}

/** The `index` and `epoch` fields of the event with this id. */
export function positionOf(id = ""): Pick<EventId, "index" | "epoch"> {
  const { index = NaN, epoch } = parseEventId(id) ?? {};
  return epoch ? { index, epoch } : { index };
}

const JSON_TYPE = "application/json";

/** Formats one JSON field with a leading comma. Omits `undefined`, which has no JSON form. */
function jsonField<A>(name: string, codec: Codec<A>, value: A): string {
  const bytes = codec.encode(value);
  if (mediaTypeOf(codec, bytes) === VALUES_TYPE) {
    return `,"${name}Text":${JSON.stringify(new TextDecoder().decode(bytes))}`;
  }
  const json = codec.mediaType === JSON_TYPE ? new TextDecoder().decode(bytes) : JSON.stringify(toBase64(bytes));
  return json === "" ? "" : `,"${name}":${json}`;
}

function hasField(event: EventJson, name: string): boolean {
  return event[name] !== undefined || event[`${name}Text`] !== undefined;
}

function decodeField<A>(codec: Codec<A>, event: EventJson, name: string): A {
  const bytes = codec.mediaType === JSON_TYPE
    ? new TextEncoder().encode(String(event[`${name}Text`] ?? JSON.stringify(event[name]) ?? ""))
    : fromBase64(String(event[name]));
  const decoded = codec.decode(bytes);
  if (E.isLeft(decoded)) throw new Error(decoded.left);
  return decoded.right;
}

async function* toAsyncIterable(chunks: readonly Bytes[]): AsyncGenerator<Bytes, void, void> {
  yield* chunks;
}
