// Turns what a finder has observed into a hint for the user, for `replay` and for `fuzz`. The tables in `kinds/` have
// one row for each kind of hint, with its public name, its sentence and its possible causes.
import { describeDiagnosis, diagnose, type Diagnosis } from "../../../checks/mod.ts";
import type { Hint } from "../../events/log_event.ts";
import { evidenceOf, type Quote } from "../../events/notes.ts";
import type { FoundHint, HintFacts, HintKind } from "./hint_facts.ts";
import { type Handler, type Named, type Names, ROLES, type Rows, type Setting } from "./kinds/row.ts";
import { LEADER_KINDS } from "./kinds/leaders.ts";
import { REPLICATION_KINDS } from "./kinds/replication.ts";
import { HANDLER_KINDS } from "./kinds/handlers.ts";

const KINDS: Rows = { ...LEADER_KINDS, ...REPLICATION_KINDS, ...HANDLER_KINDS };

/** The hints about one wrong answer or request, the most likely root cause first. */
export const HANDLER_HINTS: ReadonlyMap<string, Handler> = new Map(
  Object.entries(KINDS).flatMap(([kind, { handler }]) => handler === undefined ? [] : [[kind, handler]]),
);

export function isHandlerHint({ kind }: Pick<Hint, "kind">): boolean {
  return HANDLER_HINTS.has(kind);
}

/** Gives the facts their name, their sentence and their causes. */
export function hintOf<Kind extends HintKind>(
  { facts, quotes }: FoundHint<HintFacts<Kind>>,
  setting: Setting,
  names: Names,
): Hint & { readonly diagnosis: Diagnosis } {
  const { causes, name = facts.kind, says } = KINDS[facts.kind];
  const known = { ...facts, ...setting };
  const diagnosis = diagnose(causes, known);
  return {
    kind: typeof name === "string" ? name : name(known),
    message: says(withNodeNames(facts, names), names),
    evidence: evidenceOf(quotes),
    cause: describeDiagnosis(diagnosis),
    diagnosis,
  };
}

/** A hint that is not in the tables, because only a recorded log can show it. */
export function hintWith(kind: string, message: string, diagnosis: Diagnosis, quotes: readonly Quote[]): Hint {
  return { kind, message, evidence: evidenceOf(quotes), cause: describeDiagnosis(diagnosis), diagnosis };
}

/** Replaces each node's id by a phrase for the sentence, such as `node a` or `leader a`. */
function withNodeNames<Facts extends object>(facts: Facts, { nameOf }: Names): Named<Facts> {
  const fields = Object.entries(facts).map(([field, value]) => {
    if (!ROLES.some((role) => role === field)) return [field, value];
    return [field, `${field === "leader" ? "leader" : "node"} ${nameOf(Number(value))}`];
  });
  return Object.fromEntries(fields);
}
