// Decodes a message given on the command line or in the viewer.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import { describeErrors } from "../../json/errors.ts";
import { message as recorded } from "../../recording/mod.ts";
import { Message } from "../../recorder/mod.ts";

/** Accepts a message copied from a recording or written as in a message log. A `Left` describes the error. */
export function decodeAnyMessage(json: unknown): Either<string, Message> {
  return pipe(recorded.decode(json), E.orElse(() => Message.decode(json)), E.mapLeft(describeErrors));
}
