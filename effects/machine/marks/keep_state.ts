// Reads the operator's choice of a state (`core/marks/choice.ts`) from the environment. Unlike a command or a route, a
// variable reaches a process that stops at every start, whatever its storage is.
import type { Option } from "fp-ts/lib/Option.js";
import { O } from "../../../core/fp_ts.ts";
import { type Choice, parseChoice } from "../../../core/marks/choice.ts";
import { mayReadVariable } from "../../base/platform/permissions.ts";

export const KEEP_STATE = "RAFTFOLD_KEEP_STATE";

/** A healthy program needs no permission for the environment, so without one the variable counts as unset. */
export function mayReadChoice(): boolean {
  return "process" in globalThis && mayReadVariable(KEEP_STATE);
}

/** @throws {TypeError} If the value is malformed. */
export function readChoice(): Option<Choice> {
  const text = (mayReadChoice() ? globalThis.process.env[KEEP_STATE] : undefined)?.trim() ?? "";
  const choice = parseChoice(text);
  if (text === "" || O.isSome(choice)) return choice;
  throw new TypeError(
    `${KEEP_STATE} must be NODE@CODE, such as 1@5e0c41b2a7, got ${JSON.stringify(text.slice(0, 40))}. ` +
      "Copy the value from the node's error, or remove the variable.",
  );
}
