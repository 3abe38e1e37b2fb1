// The breaches of the host's contract that may explain an objection, which is a `Refused` or `Fault` effect of the
// reducer. The list is in order of likelihood.
//
// It also has the two helpers with which all tables of causes are written. A breach is one way to break a rule of the
// contract (see `rules.ts`).
import { type Cause, possibleIf, provenIf } from "../../../checks/mod.ts";
import type { Objection } from "./mistake_facts.ts";
import { type Breach, BREACHES, type ErrorType } from "./rules.ts";

/** The breach is the cause whenever `holds`. */
export function proven<Facts>(breach: Breach, holds: (facts: Facts) => boolean = () => true): Cause<Facts> {
  return { id: breach, when: (facts) => provenIf(holds(facts)), text: BREACHES[breach].text };
}

/** The breach may be the cause if `holds`. */
export function possible<Facts>(breach: Breach, holds: (facts: Facts) => boolean = () => true): Cause<Facts> {
  return { id: breach, when: (facts) => possibleIf(holds(facts)), text: BREACHES[breach].text };
}

function is(...types: readonly ErrorType[]): (objection: Objection) => boolean {
  return ({ type }) => types.includes(type);
}

const isLoss = is("CommitBeyondLog", "ConflictWithCommitted");

export const OBJECTION_CAUSES: readonly Cause<Objection>[] = [
  possible("entries", (facts) => isLoss(facts) && facts.mayHaveRestarted),
  possible("truncation", (facts) => isLoss(facts) && facts.mayHaveRestarted && facts.mayHaveOverwritten),
  // Without a crash, a node that contradicts its own reports can only have lost a step.
  possible("oldState", (facts) => isLoss(facts) && !facts.mayHaveRestarted),
  possible("send", (facts) => isLoss(facts) && !facts.mayHaveRestarted),

  possible("appliedIndex", (facts) => facts.type === "AppliedOutOfRange" && facts.isAtStart),
  possible("discard", (facts) => facts.type === "AppliedOutOfRange" && facts.mayHaveSnapshot),
  possible("apply", (facts) => facts.type === "AppliedOutOfRange" && !facts.isAtStart),
  possible("oldState", (facts) => facts.type === "AppliedOutOfRange" && !facts.isAtStart),
  possible("oldState", is("PersistedFromTheFuture")),
  possible("writeOrder", is("PersistedFromTheFuture")),

  proven("apply", (facts) => facts.lacksApplied === true),
  possible("apply", (facts) => facts.type === "CompactBeyondApplied" && facts.lacksApplied === null),
  possible("compact", is("CompactBeyondApplied")),
  proven("compact", is("CompactBeyondSnapshot")),
  possible("confChange", is("ConfChangeNotApplicable")),
  proven("random", is("RandomOutOfRange")),
  proven("request", is("EmptyProposal", "PayloadNotBytes", "UnreadableConfChange")),
  proven("snapshot", is("InvalidSnapshot")),

  possible("truncation", (facts) => facts.type === "LogHasGap" && facts.mayHaveOverwritten),
  possible("entries", is("CommitOutOfRange")),
  possible("wholeWrites", is("LogHasGap", "CommitOutOfRange", "InconsistentWrite")),
];
