// The public JSON codec of messages.
import { E, pipe } from "../../core/fp_ts.ts";
import * as t from "io-ts";
import type * as core from "../../core/message.ts";
import { MESSAGE_TYPES } from "../wire/message_table.ts";
import { withFieldPaths } from "../json/errors.ts";
import { isObject, previewJson } from "../json/struct.ts";
import { LOG_CODECS, withPositions } from "./dialect.ts";
import { closestName } from "../../core/arguments/closest_name.ts";

/** Any input of the reducer. */
export type Message = core.Message;

/**
 * The codec of a message: `JSON.stringify(Message.encode(message))` and `Message.decode(JSON.parse(text))`. Decoding
 * fills in defaults, such as a `Tick`'s random number, and accepts a string as an entry.
 */
export const Message: t.Type<Message, unknown> = withFieldPaths(
  new t.Type<Message, unknown>(
    "Message",
    LOG_CODECS.message.is,
    (value, context) => {
      if (!isObject(value)) return t.failure(value, context, `a message must be an object, got ${previewJson(value)}`);
      const { type } = value;
      if (!TYPES.has(type)) return t.failure(value, context, describeUnknownType(type));
      return pipe(
        LOG_CODECS.message.validate(value, context),
        E.map((message) =>
          message.type === "Append"
            ? { ...message, entries: withPositions(message.entries, message.prev, message.term) }
            : message
        ),
      );
    },
    LOG_CODECS.message.encode,
  ),
);

const TYPES: ReadonlySet<unknown> = new Set<string>(MESSAGE_TYPES.names);

/** What the paper, tutorials and other implementations call the usual types. */
const OTHER_NAMES: ReadonlyMap<string, core.MessageType> = new Map([
  ["AppendEntries", "Append"],
  ["AppendEntriesResponse", "AppendResponse"],
  ["AppendEntriesReply", "AppendResponse"],
  ["Ack", "AppendResponse"],
  ["VoteRequest", "RequestVote"],
  ["RequestVoteReply", "RequestVoteResponse"],
  ["Vote", "RequestVoteResponse"],
  ["VoteGranted", "RequestVoteResponse"],
  ["VoteReply", "RequestVoteResponse"],
  ["VoteResponse", "RequestVoteResponse"],
  ["PreVote", "RequestPreVote"],
  ["PreVoteResponse", "RequestPreVoteResponse"],
  ["Snapshot", "InstallSnapshot"],
  ["Timeout", "Campaign"],
  ["ElectionTimeout", "Campaign"],
  ["StartElection", "Campaign"],
  ["HeartbeatTimeout", "Beat"],
  ["ClientRequest", "Propose"],
  ["Command", "Propose"],
]);

const USUAL_TYPES = "The usual types are Campaign (an election timeout), RequestVote, RequestVoteResponse, " +
  "Propose (a client's command), Append (the paper's AppendEntries), AppendResponse and Tick. " +
  "docs/reference/reducer.md lists all types";

function describeUnknownType(type: unknown): string {
  if (type === undefined) return `"type" is missing. ${USUAL_TYPES}`;
  const unknown = `unknown message type ${previewJson(type)}`;
  const closest = closestName(typeof type === "string" ? type : "", [...MESSAGE_TYPES.names, ...OTHER_NAMES.keys()]);
  if (closest === undefined) return `${unknown}. ${USUAL_TYPES}`;
  const meant = OTHER_NAMES.get(closest) ?? closest;
  return `${unknown}. Did you mean "${meant}"${meant === "Append" ? ", the paper's AppendEntries" : ""}?`;
}
