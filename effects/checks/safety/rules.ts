// The safety rules that a message log can break, with their sections in the Raft paper.

/** The name of a safety rule. The last three come from comparing a log with the reducer. No release adds a case. */
export type SafetyRule =
  | "two-leaders"
  | "two-votes"
  | "log-matching"
  | "leader-without-majority"
  | "vote-for-stale-log"
  | "acked-entry-lost"
  | "false-ack"
  | "commit-without-majority"
  | "commit-of-older-term"
  | "figure-2"
  | "contradicts-reducer"
  | "invariant";

/** An earlier line that is part of the proof of a violation. */
export interface ProofLine {
  /** The line number, from 1. */
  readonly line: number;
  /** What the line shows. */
  readonly note: string;
}

/** A message that no correct Raft node could have sent, given the earlier messages. */
export interface SafetyViolation {
  /** The line of the message that completes the proof. */
  readonly line: number;
  /** The broken rule. */
  readonly rule: SafetyRule;
  /** Where the extended Raft paper states the rule, such as `§5.2`. */
  readonly section: string;
  /** What happened. */
  readonly message: string;
  /** The earlier lines of the proof, in order. */
  readonly evidence: readonly ProofLine[];
  /** The bug that the run proves, or else the bugs that it makes possible, most likely first. */
  readonly cause: string;
}

/** The rules that depend on the set of voters. */
export const MAJORITY_RULES: readonly SafetyRule[] = [
  "leader-without-majority",
  "commit-without-majority",
  "commit-of-older-term",
];

/** The rules that argue from the absence of a message, and so need a complete log. */
export const COMPLETE_LOG_RULES: readonly SafetyRule[] = [
  ...MAJORITY_RULES,
  "vote-for-stale-log",
  "acked-entry-lost",
  "false-ack",
];

/** Where the extended Raft paper states each rule. */
export const SECTIONS: Readonly<Record<SafetyRule, string>> = {
  "two-leaders": "§5.2",
  "two-votes": "§5.2",
  "log-matching": "§5.3",
  "leader-without-majority": "§5.2",
  "vote-for-stale-log": "§5.4.1",
  "acked-entry-lost": "§5.3",
  "false-ack": "§5.3",
  "commit-without-majority": "§5.3",
  "commit-of-older-term": "§5.4.2",
  "figure-2": "Figure 2",
  "contradicts-reducer": "Figure 2",
  "invariant": "Figure 3",
};
