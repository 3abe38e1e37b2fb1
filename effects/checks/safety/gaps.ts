// Why the rules that argue from a missing message cannot be checked in a log.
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

/** @ignore */
export interface Gap {
  readonly kind: GapKind;
  /** The line that shows it. */
  readonly line?: number;
  /** Whether it holds only from that line on. */
  readonly isOnset?: true;
  readonly nodes?: readonly NodeId[];
  readonly term?: number;
}

/** @ignore */
export interface SkippedRules {
  readonly rules: readonly SafetyRule[];
  readonly gap: Gap;
  /** Whether the gap makes the whole log partial. */
  readonly isPartial: boolean;
}
