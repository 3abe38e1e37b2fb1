// Collects the ways in which one traced step differs from Figure 2 (see `../figure_2.ts`).
//
// Correct solutions deviate in many harmless ways, such as ignoring a stale request. Those are listed here, each with
// its likely cause, and become hints that are shown if the test failed. Any other difference endangers safety, and is a
// violation.
import type { ProofLine } from "../rules.ts";
import type { TracedStep, UnsafeKind } from "../traced_step.ts";
import { type FoundViolation, violation } from "../violation.ts";

/** A harmless way in which a step differs from Figure 2. */
export interface Deviation {
  readonly kind: DeviationKind;
  /** The line of the wrong message or state. */
  readonly line: number;
  readonly message: string;
  readonly input: ProofLine;
  readonly cause: string;
  /** What the reducer replies from the same state. */
  readonly reducer: string | undefined;
}

/** The likely cause of each kind of deviation, in the names of TinyKV. */
const LIKELY_CAUSES = {
  "higher-term-ignored": "Any message with a higher term makes its receiver a follower in that term, in every role.",
  "old-message-obeyed": "A message with a lower term must not change the role, the vote or the leader.",
  "leader-not-recorded":
    "Set r.Lead on every append and heartbeat of the current term, and clear it when the term rises.",
  "wrong-append":
    "The entries of an append start at m.Index + 1. Take the address of each entry, not of a loop variable.",
  "vote-cleared": "becomeFollower must keep r.Vote unless the term increases.",
  "vote-refused": "A new term must clear r.Vote, and a log that is exactly as up to date as the voter's is enough.",
  "no-reply": "The message type is not handled in this role, or the handler returns before it replies.",
  "leader-not-accepted": "A candidate becomes a follower when it hears from a leader of its own term (§5.2).",
  "timer-not-reset": "Reset electionElapsed on every heartbeat from the current leader.",
  "match-rejected": "The consistency check is off by one, or fails for index 0 or the last compacted entry.",
  "wrong-ack":
    "A successful response acknowledges m.Index + len(m.Entries). Later entries may differ from the leader's.",
  "wrong-commit": "After a successful append, raise committed to min(m.Commit, m.Index + len(m.Entries)).",
  "no-campaign": "A campaign increments the term, votes for the node itself and asks every peer.",
  "wrong-vote-request": "A vote request carries the index and term of the candidate's last entry.",
  "majority-ignored": "The candidate's own vote is not counted, or the quorum is too large. It is len(r.Prs)/2 + 1.",
  "old-response-counted": "Responses with a lower term must be ignored.",
  "no-entry-of-term":
    "A new leader appends an empty entry. Without it, entries of earlier terms cannot commit (§5.4.2).",
  "match-not-reset": "becomeLeader must reset each peer's Match to 0.",
  "match-not-updated": "A successful response raises the peer's Match to the acknowledged index, and never lowers it.",
  "commit-not-advanced": "The leader's own Match is not updated, the quorum is too large, or no commit is attempted.",
  "commit-not-announced": "TinyKV's tests expect the leader to send appends as soon as its commit index advances.",
  "no-retry": "After a rejection, the leader must lower Next and send another append.",
  "follower-left-behind": "On a heartbeat response, the leader must send an append if the follower's log is behind.",
  "not-sent-to-all": "The leader must send heartbeats and new entries to every peer.",
} as const;

export type DeviationKind = keyof typeof LIKELY_CAUSES;

export interface CheckedStep {
  readonly violations: readonly (FoundViolation & { readonly reducer?: string })[];
  readonly deviations: readonly Deviation[];
}

function isHarmless(kind: DeviationKind | UnsafeKind): kind is DeviationKind {
  return kind in LIKELY_CAUSES;
}

/**
 * Reports a difference from Figure 2. `text` completes a sentence about the node. `line` defaults to the line of the
 * state after the step, and `reducer` says what the reducer replies instead.
 */
export type Report = (kind: DeviationKind | UnsafeKind, text: string, line?: number, reducer?: string) => void;

/** Sorts what the rules report about one step into harmless deviations and violations. */
export class StepFindings {
  readonly deviations: Deviation[] = [];
  readonly violations: CheckedStep["violations"][number][] = [];

  constructor(readonly step: TracedStep) {}

  readonly report: Report = (kind, text, line = this.step.afterLine, reducer) => {
    const { step } = this;
    const { node } = step;
    const input = { line: step.line, note: `the state of node ${node}, and its input` };
    const description = `node ${node} ${text}`;
    if (isHarmless(kind)) {
      this.deviations.push({ kind, line, message: description, input, cause: LIKELY_CAUSES[kind], reducer });
      return;
    }
    const found = violation(line, { kind: "traced-step", node, mistake: kind, step, description }, [input]);
    this.violations.push(reducer === undefined ? found : { ...found, reducer });
  };
}
