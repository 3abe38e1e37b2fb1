// Checks the arguments of `start`, `bootstrap` and `step` for callers without type checking. Each check names the usual
// mistake, because a wrong value would otherwise select a default in silence, or throw deep inside the reducer.
import { formatValue } from "./format_value.ts";
import { type InvalidOption, isOptionsObject } from "./option_check.ts";

const ID_LISTS = ["voters", "votersOutgoing", "learners", "learnersNext"];

/** Finds `options` that are missing or still wrapped, and an option that stands beside them. */
export function findMisplacedOption(settings: unknown, names: readonly string[]): InvalidOption | null {
  const { options }: Readonly<Record<string, unknown>> = isOptionsObject(settings) ? settings : {};
  if (!isOptionsObject(settings) || options === undefined || options === null) {
    return { option: "options", message: "`options` is missing. Pass { id, options: DEFAULT_OPTIONS }." };
  }
  if (hasTag(options, "Left", "Right")) {
    const message = "`options` must be an object of options, got the Either that options() returns. Pass its `right`.";
    return { option: "options", message };
  }
  const stray = names.find((name) => settings[name] !== undefined);
  if (stray === undefined) return null;
  return { option: stray, message: `\`${stray}\` belongs inside \`options\`, as in { ...DEFAULT_OPTIONS, ${stray} }.` };
}

/** Finds a field of `Durable` that does not have its type. A bare hard state, for one, would be taken for none. */
export function findInvalidDurable(durable: unknown): InvalidOption | null {
  const fields: Readonly<Record<string, unknown>> = isOptionsObject(durable) ? durable : {};
  const invalid = (option: string, requirement: string): InvalidOption => ({
    option,
    message: `\`${option}\` of the stored state must be ${requirement}, got ${formatValue(fields[option])}.`,
  });
  if (!isOption(fields.hardState)) return invalid("hardState", "an Option, such as O.some(hardState) or O.none");
  if (!isLog(fields.log)) return invalid("log", "a Log, such as Log.of({ index: 0, term: 0 }, entries)");
  if (!isOption(fields.snapshot)) return invalid("snapshot", "an Option, such as O.some(snapshot) or O.none");
  const { configuration } = fields;
  const hasLists = isOptionsObject(configuration) &&
    ID_LISTS.every((name) => Array.isArray(configuration[name]));
  return hasLists ? null : invalid("configuration", `an object with the arrays ${ID_LISTS.join(", ")}`);
}

export function isOption(value: unknown): boolean {
  return hasTag(value, "Some", "None");
}

/** A program may load two copies of the class, so this looks for a method, which a copied log has lost. */
export function isLog(value: unknown): boolean {
  return typeof value === "object" && value !== null && "termAt" in value;
}

/** The error for a first argument of `step` that is not a node. */
export function notANode(value: unknown): TypeError {
  let got = formatValue(value);
  if (Array.isArray(value)) got = "an array. step returns [node, outbox], so pass on only its first item";
  if (hasTag(value, "Left", "Right")) got = "an Either. Pass the node in its `right`";
  return new TypeError(`The first argument of step must be a node, got ${got}.`);
}

function hasTag(value: unknown, ...tags: readonly unknown[]): boolean {
  return isOptionsObject(value) && tags.includes(value._tag);
}
