// A gap is something that a message log does not show. Several safety rules argue from a missing message, as in "the
// leader never received a majority of votes", and must be skipped in a log with a gap.
//
// The parsers and `Survey` report gaps. `logs/report/describe_gap.ts` has a sentence that explains each kind.
import type { NodeId } from "../../../core/entry.ts";
import type { SafetyRule } from "./rules.ts";

/**
 * What the log lacks.
 *
 * @ignore
 */
export type GapKind =
  // What a format never shows.
  | "defaultLog"
  | "trace"
  | "outputOff"
  // What the lines of RPCs lack.
  | "afterCall"
  | "outOfOrder"
  | "failedCall"
  | "neverSent"
  | "oneReceiver"
  | "otherNames"
  | "onlySends"
  | "noEntries"
  | "noEntryTerms"
  | "negativeEntryTerm"
  | "misplacedEntries"
  | "repeatedEntries"
  | "noLastEntry"
  | "termZero"
  | "unpaired"
  | "orphan"
  | "possibleDuplicate"
  | "noSnapshots"
  | "unknownMessage"
  | "possibleSnapshot"
  // What keeps several logs or tests from being put into one order.
  | "noLogOf"
  | "mixed"
  | "oldTerms"
  | "noOrder"
  | "unmergedMembership"
  | "missingNode"
  | "linesEnded"
  | "missingInputs"
  | "strayMessage"
  // What the saved form has lost.
  | "noHeader"
  | "noStepAfterHeader"
  | "unfolded"
  | "lostSteps"
  | "rotated"
  // What the messages show to be missing.
  | "noMessages"
  | "unreadable"
  | "unreadableUpToTerm"
  | "existingState"
  | "noMessageToLeader"
  | "omittedElection"
  | "noAcks"
  | "leaderlessLastTerm"
  | "firstMessagesMissing"
  | "leaderBeforeElection"
  | "brokenEntries"
  | "missingElection"
  | "missingRequest"
  | "undeliveredRequest"
  | "earlierMembership"
  | "membershipChange";

/**
 * A gap, with the details that its sentence needs.
 *
 * @ignore
 */
export interface Gap {
  readonly kind: GapKind;
  /** The line that shows it. */
  readonly line?: number;
  /** Whether it holds only from that line on. */
  readonly isOnset?: true;
  readonly nodes?: readonly NodeId[];
  readonly term?: number;
}

/**
 * The rules that were not checked because of one gap.
 *
 * @ignore
 */
export interface SkippedRules {
  readonly rules: readonly SafetyRule[];
  readonly gap: Gap;
  /** Whether the gap makes the whole log partial. */
  readonly isPartial: boolean;
}
