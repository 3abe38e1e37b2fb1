// Classifies the reasons for which a check skips rules. The checker reports a "gap": a specific thing that the log does
// not show. The verdict needs the coarser `Omission`, because lost or unreadable lines make a check incomplete, while a
// format that cannot support a rule does not.
import type { GapKind } from "../../checks/mod.ts";
import type { CheckedGroup, ParsedLog } from "../check/checked_log.ts";
import { type Events, isDamagedMessage } from "../events/log_event.ts";
import type { Omission } from "../events/notes.ts";

/** The usual class of each gap. `describe_gap.ts` explains the gaps. */
const OMISSIONS: Readonly<Record<GapKind, Omission>> = {
  defaultLog: "limited-format",
  trace: "limited-format",
  outputOff: "limited-format",
  afterCall: "limited-format",
  outOfOrder: "limited-format",
  failedCall: "limited-format",
  otherNames: "limited-format",
  onlySends: "limited-format",
  noEntries: "limited-format",
  noEntryTerms: "limited-format",
  negativeEntryTerm: "limited-format",
  misplacedEntries: "limited-format",
  repeatedEntries: "limited-format",
  noLastEntry: "limited-format",
  termZero: "limited-format",
  unpaired: "limited-format",
  possibleDuplicate: "limited-format",
  noSnapshots: "limited-format",
  oldTerms: "limited-format",
  noOrder: "limited-format",
  unmergedMembership: "limited-format",
  existingState: "limited-format",
  noAcks: "limited-format",
  leaderlessLastTerm: "limited-format",
  brokenEntries: "limited-format",
  earlierMembership: "limited-format",
  membershipChange: "limited-format",
  neverSent: "missing-lines",
  oneReceiver: "missing-lines",
  orphan: "missing-lines",
  noLogOf: "missing-lines",
  missingNode: "missing-lines",
  linesEnded: "missing-lines",
  missingInputs: "missing-lines",
  noHeader: "missing-lines",
  noStepAfterHeader: "missing-lines",
  unfolded: "missing-lines",
  lostSteps: "missing-lines",
  rotated: "missing-lines",
  noMessageToLeader: "missing-lines",
  omittedElection: "missing-lines",
  firstMessagesMissing: "missing-lines",
  leaderBeforeElection: "missing-lines",
  missingElection: "missing-lines",
  missingRequest: "missing-lines",
  undeliveredRequest: "missing-lines",
  unknownMessage: "unreadable-lines",
  possibleSnapshot: "unreadable-lines",
  noMessages: "unreadable-lines",
  unreadable: "unreadable-lines",
  unreadableUpToTerm: "unreadable-lines",
  mixed: "unchecked-lines",
  strayMessage: "unchecked-lines",
};

/** Classifies a gap in `group`. A few gaps depend on the kind of log. */
export function omissionOf(gap: GapKind, group: CheckedGroup, log: ParsedLog): Omission {
  if (gap === "unreadable" || gap === "unreadableUpToTerm") return omissionOfUnreadable(group.events);
  // The log has the start of the test, so the program does not log its elections.
  if (gap === "leaderBeforeElection" && group.test !== null) return "limited-format";
  return OMISSIONS[gap] === "missing-lines" ? omissionOfMissingSteps(group, log) : OMISSIONS[gap];
}

/** A line that only mentions an RPC may be debug output, from which nothing is lost. */
export function omissionOfUnreadable(events: Events): Omission {
  return events.some(isDamagedMessage) ? "unreadable-lines" : "limited-format";
}

/**
 * Missing steps mean lost lines only in a log that should have every step. A handwritten log leaves out what is not of
 * interest, a unit test makes up messages, and an export has only what its recordings have.
 */
export function omissionOfMissingSteps({ isUnit }: CheckedGroup, { origin }: ParsedLog): Omission {
  const isPartial = origin.kind === "foreign" ? isUnit : origin.kind === "handwritten" || origin.isPartial;
  return isPartial ? "limited-format" : "missing-lines";
}
