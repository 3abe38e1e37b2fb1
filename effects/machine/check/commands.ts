// Helps `checkMachine` blame the right function for a fault. A command passes through the user's `commandCodec.decode`,
// then `withTime`, and then `apply`. These functions run the first two again on a single command, given by its position
// in the history (from 1). A `Left` is the text of an exception or of a decoding error.
import type { Either } from "fp-ts/lib/Either.js";
import { E } from "../../../core/fp_ts.ts";
import { logCodec } from "../machine_codecs.ts";
import { capture } from "./capture.ts";
import type { Given } from "./copy.ts";
import { type Difference, findDifference } from "./difference.ts";
import { Environment, type Setting, withWrappedGlobals } from "./environment.ts";
import { REFERENCE_SETTING } from "./reference.ts";

export function decodedAt({ history, machine }: Given, position: number): Either<string, unknown> {
  const codec = logCodec("commandCodec", machine.commandCodec);
  return E.flatten(E.tryCatch(() => codec.decode(history.commands[position - 1].data), String));
}

/** The command as `apply` gets it. */
export function preparedAt(given: Given, position: number): Either<string, unknown> {
  const decoded = decodedAt(given, position);
  const { prepare } = given;
  return E.isLeft(decoded) || prepare === undefined
    ? decoded
    : E.tryCatch(() => prepare(decoded.right, position), String);
}

/** Names the first of the user's functions that reads the clock or a random number for this command. */
export function callerOf(given: Given, position: number, source: keyof Setting): string {
  const callsSource = (stage: typeof decodedAt): boolean => {
    const environment = new Environment(REFERENCE_SETTING);
    withWrappedGlobals("global", ({ within }) => within(environment, () => stage(given, position)));
    return environment.called[source].size > 0;
  };
  if (position === 0 || !callsSource(preparedAt)) return "apply";
  return callsSource(decodedAt) ? "commandCodec.decode" : "withTime";
}

/** How the `commandCodec` changes one of the test's own commands. */
export function changeByCodec(given: Given, position: number): Difference | null {
  const { originals } = given.history;
  return originals?.has(position) ? differenceOf(E.right(originals.get(position)), decodedAt(given, position)) : null;
}

/** How the two releases differ in decoding a command, for example by a new default. */
export function changeOfCodecs(given: Given, previous: Given["machine"], position: number): Difference | null {
  return differenceOf(decodedAt({ ...given, machine: previous }, position), decodedAt(given, position));
}

function differenceOf(one: Either<string, unknown>, other: Either<string, unknown>): Difference | null {
  return E.isRight(one) && E.isRight(other) ? findDifference(capture(one.right).root, capture(other.right).root) : null;
}
