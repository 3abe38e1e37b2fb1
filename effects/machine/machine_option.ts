// The type of an option or an argument that is a `HostMachine`, for callers without type checking.
import { findInvalidOption, type OptionType } from "../../core/arguments/option_check.ts";
import { hasMethod } from "../base/options/guards.ts";

/** A machine is the user's own object, so it may have any other fields. */
export const MACHINE: OptionType = {
  name: "an object with initial and apply",
  is: (machine) => hasMethod("apply")(machine) && "initial" in Object(machine),
};

/** Throws a `TypeError` unless the first argument of a function is a machine. */
export function requireMachine(machine: unknown): void {
  if (!MACHINE.is(machine) && hasMethod("endsBatch")(machine)) {
    throw new TypeError("Pass the machine with initial and apply, and not the result of stateMachineOf.");
  }
  const invalid = findInvalidOption({ machine }, { machine: { ...MACHINE, isRequired: true } });
  if (invalid !== null) throw new TypeError(invalid.message);
}
