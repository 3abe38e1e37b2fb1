// Loads the property that `shrink` must keep violated, from the module of `--check` or `--with`.
import { step as coreStep } from "../../../core/step.ts";
import type { Check } from "../../checks/invariants/mod.ts";
import type { Reducer } from "../../recording/mod.ts";
import {
  type AnyProperty,
  type CheckedStep,
  doesTheSame,
  type PropertyForm,
  type StepCheck,
} from "../../debugger/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { loadModule, loadReducer } from "./load_module.ts";
import type { ShrinkOptions } from "./options.ts";

/** The property to violate, and how the generated test imports it. */
export interface ShrinkTarget {
  readonly property: AnyProperty;
  readonly form: PropertyForm;
  readonly reducer: Reducer | undefined;
}

export async function loadTarget({ check, with: other }: ShrinkOptions): Promise<ShrinkTarget> {
  const reducer = other === undefined ? undefined : await loadReducer(other);
  if (check === undefined) return { property: doesTheSame(reducer ?? coreStep), form: "same", reducer: undefined };
  return { ...toProperty(check, (await loadModule(check)).default), reducer };
}

/** The errors of the resulting property are thrown when it first runs, because only then does a function show its result. */
function toProperty(name: string, value: unknown): Pick<ShrinkTarget, "property" | "form"> {
  if (isStepCheck(value)) return { property: () => withCheckedResult(name, value), form: "step" };
  if (isFactory(value)) return { property: () => toChecks(name, value()), form: "factory" };
  if (isCheck(value)) return { property: () => value, form: "check" };
  const why = Array.isArray(value)
    ? "is a list. Export a function that creates the checks, because each attempt needs new ones"
    : "is neither a function nor a check with the method stepped or started";
  throw new BadInput(`${name}: its default export ${why}.`);
}

function toChecks(name: string, created: unknown): StepCheck | readonly Check[] {
  if (typeof created === "function") return withCheckedResult(name, (step) => created(step));
  const checks = [created].flat().filter(hasHook);
  if (checks.length > 0) return checks;
  throw new BadInput(
    `${name}: its default export returns nothing that can check a step. ` +
      "Return a function of the step, a check with the method stepped or started, or a list of checks.",
  );
}

function withCheckedResult(name: string, check: (step: CheckedStep) => unknown): StepCheck {
  return (step) => {
    const result = check(step) ?? null;
    if (result === null) return null;
    // Any other value reports a violation, so these would report one at the first step.
    const isMisuse = result === false || typeof result === "function" || result instanceof Promise ||
      [result].flat().some(hasHook);
    if (!isMisuse) return String(result);
    throw new BadInput(
      `${name}: a function of each step must return an error message or null, got ${typeof result}. ` +
        "If it creates a check, export a function without parameters that calls it.",
    );
  };
}

function isStepCheck(value: unknown): value is StepCheck {
  return typeof value === "function" && value.length > 0;
}

function isFactory(value: unknown): value is () => unknown {
  return typeof value === "function";
}

function isCheck(value: unknown): value is Check {
  return hasHook(value) && "name" in value;
}

/** Whether a script would call any method of a check. */
function hasHook(value: unknown): value is Check {
  return typeof value === "object" && value !== null &&
    ["stepped", "started", "crashed", "released"].some((hook) => hook in value);
}
