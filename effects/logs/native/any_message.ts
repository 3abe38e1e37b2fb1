// Decodes a message that a user gives on the command line or in the viewer. Recordings and message logs write messages
// in two different JSON dialects, and the user may have copied from either, so both are tried.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import { describeErrors } from "../../json/errors.ts";
import { message as recorded } from "../../recording/mod.ts";
import { Message } from "../../recorder/mod.ts";

/** If neither dialect fits, the `Left` describes the error in that of message logs, which people also write by hand. */
export function decodeAnyMessage(json: unknown): Either<string, Message> {
  return pipe(recorded.decode(json), E.orElse(() => Message.decode(json)), E.mapLeft(describeErrors));
}
