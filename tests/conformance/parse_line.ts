// Parses and validates a line of an etcd-io/raft recording.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { reasonOf } from "../../effects/base/problem.ts";
import { isInstance } from "../../effects/base/realm.ts";
import { describeErrors } from "../../effects/json/errors.ts";
import { type Line, LINE_CODECS } from "./recorded.ts";

/** Parses one line, or describes what is wrong with it. */
export function parseLine(text: string): Either<string, Line> {
  try {
    return decodeLine(JSON.parse(text));
  } catch (error) {
    if (isInstance(error, RangeError)) return E.left("the line is nested too deeply.");
    return E.left(`not JSON (${reasonOf(error)}). Every line must hold one JSON object; copy the file again.`);
  }
}

function decodeLine(value: unknown): Either<string, Line> {
  const codec = t.UnknownRecord.is(value) ? LINE_CODECS.find(([field]) => field in value)?.[1] : undefined;
  if (codec === undefined) {
    return E.left(
      `a line must be a JSON object with one of the fields ${LINE_CODECS.map(([field]) => field).join(", ")}.`,
    );
  }
  // The codecs convert nothing, and their guards are much faster than decoding, which tracks error paths.
  return codec.is(value) ? E.right(value) : E.mapLeft(describeErrors)(codec.decode(value));
}
