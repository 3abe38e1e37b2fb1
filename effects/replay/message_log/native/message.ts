// The public JSON codec of messages.
import { pipe } from "fp-ts/lib/function.js";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import type * as core from "../../../../core/message.ts";
import { MESSAGE_TYPES } from "../../../runtime/wire/message_table.ts";
import { isObject, previewJson } from "../../recording/json_struct.ts";
import { LOG_CODECS, withPositions } from "./dialect.ts";
import { listInWords } from "../../../runtime/words.ts";

/** Any input of the reducer. */
export type Message = core.Message;

/**
 * The codec of a message: `JSON.stringify(Message.encode(message))` and `Message.decode(JSON.parse(text))`. Decoding
 * fills in defaults, such as a `Tick`'s random number, and accepts a string as an entry.
 */
export const Message: t.Type<Message, unknown> = new t.Type<Message, unknown>(
  "Message",
  LOG_CODECS.message.is,
  (value, context) => {
    if (!isObject(value)) return t.failure(value, context, `a message must be an object, got ${previewJson(value)}`);
    const { type } = value;
    if (!TYPES.has(type)) {
      return t.failure(
        value,
        context,
        `${describeUnknownType(type)}. The types are ${listInWords(MESSAGE_TYPES.names)}`,
      );
    }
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
);

const TYPES: ReadonlySet<unknown> = new Set<string>(MESSAGE_TYPES.names);

function describeUnknownType(type: unknown): string {
  return type === undefined ? '"type" is missing' : `unknown message type ${previewJson(type)}`;
}
