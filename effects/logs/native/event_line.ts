// Decodes the lines of a message log that state a disruption. These are not inputs of the reducer. A simulator or an
// export writes them so that the debugger can show why messages did not arrive:
//
//   {"event":"stop","node":1}                        a node has stopped
//   {"event":"links","blocked":[[1,2]]}              from now on, these links drop their messages
//   {"event":"loss","reason":"dropped","of":{…}}     one message was lost
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as t from "io-ts";
import { previewJson, required, struct } from "../../json/struct.ts";
import { nonNegativeInteger } from "../../json/values.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import type { JsonObject } from "./json_objects.ts";
import { decodeLine } from "./log_line.ts";
import { Message, type StatedDisruption } from "../../recorder/mod.ts";

const stopCodec = struct<{ readonly node: number }>("a stop", { node: required(nonNegativeInteger) });

const linksCodec = struct<{ readonly blocked: [number, number][] }>("a change of links", {
  blocked: required(t.array(t.tuple([nonNegativeInteger, nonNegativeInteger]))),
});

const lossCodec = struct<{ readonly reason: "dropped" | "partitioned" | "down"; readonly of: Message }>("a loss", {
  reason: required(t.keyof({ dropped: null, partitioned: null, down: null })),
  of: required(Message),
});

/** A `Left` describes the error. */
export function decodeEvent({ event, ...fields }: JsonObject["value"]): Either<string, StatedDisruption> {
  switch (event) {
    case "stop":
      return pipe(decodeLine(stopCodec, fields), E.map(({ node }) => ({ type: "stop", node })));
    case "links":
      return pipe(decodeLine(linksCodec, fields), E.map(({ blocked }) => ({ type: "links", blocked })));
    case "loss":
      return pipe(
        decodeLine(lossCodec, fields),
        E.flatMap(({ of: message, reason }) =>
          isFromPeer(message)
            ? E.right<string, StatedDisruption>({ type: "loss", reason, message })
            : E.left(`only a message between two nodes can be lost, got ${message.type}`)
        ),
      );
    default:
      return E.left(`"event" must be "stop", "links" or "loss", got ${previewJson(event)}`);
  }
}
