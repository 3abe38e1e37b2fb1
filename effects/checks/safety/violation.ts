// A violation as the checks find it: a kind and its facts. Its sentence is written last, by `describe_violation.ts`,
// and its causes are found by `../causes/`.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { type ProofLine, type SafetyRule, SECTIONS } from "./rules.ts";
import type { TracedStep, UnsafeKind } from "./traced_step.ts";

/**
 * What last happened to a state machine. `restart` is a snapshot that it restores after a crash.
 *
 * @ignore
 */
export type MachineEvent = "apply" | "crash" | "restart" | "compaction" | "restore";

/**
 * What the messages show of an index at which two nodes apply different commands.
 *
 * @ignore
 */
export type Divergence =
  /** The second node had applied the agreed command there itself. */
  | { readonly kind: "changedOwn" }
  /** The message on `line` commits the index on a node that never accepted the leader's entry. */
  | { readonly kind: "neverAccepted"; readonly node: NodeId; readonly line: number; readonly coversIndex: boolean }
  /** The node was sent the agreed entry of `term`, but had another before. If that is not shown, it had led. */
  | { readonly kind: "notReplaced"; readonly node: NodeId; readonly term: number; readonly isOldEntryShown: boolean }
  /** The nodes were sent different entries. */
  | { readonly kind: "differentEntries"; readonly areCommitted: boolean }
  | { readonly kind: "sameEntry" | "unknown" };

/**
 * By kind of violation, its facts besides the node at fault.
 *
 * @ignore
 */
export interface FactsByKind {
  "two-leaders": { term: number; rival: NodeId };
  /** `voters` is null if every supporter is one. */
  "leader-without-majority": {
    term: number;
    /** The node itself always counts, but the log shows its own vote only if it shows its campaign. */
    supporters: readonly NodeId[];
    showsCampaign: boolean;
    quorum: number;
    voters: readonly NodeId[] | null;
  };
  "two-votes": { term: number; first: NodeId; second: NodeId };
  /** The node held `held`, but votes for a log that ends at `last`. */
  "stale-vote": { term: number; candidate: NodeId; held: EntryId; last: EntryId };
  /** The node held `held`, but campaigns with a log that ends at `last`. */
  "entry-lost": { term: number; held: EntryId; last: EntryId };
  /** The node itself reports that its log ends before an index that it has acknowledged. */
  "loss-reported": { acked: string; lastIndex: number };
  "false-ack": { term: number; leader: NodeId; index: number; missing: EntryId };
  /** `voters` is null if the leader is one. */
  "commit-without-majority": { term: number; commit: number; quorum: number; voters: readonly NodeId[] | null };
  "commit-of-older-term": { term: number; commit: number };
  /** `previousTerms` is null if the entries differ in their data. */
  "entries-differ": { entry: EntryId; previousTerms: readonly [number, number] | null };
  "entries-out-of-order": { prevIndex: number; indexes: readonly [number, number] };
  /** `terms` are those that appends have given to the snapshot's last entry. */
  "wrong-snapshot-term": { snapshot: EntryId; terms: readonly number[] };
  /**
   * After a restart, the node campaigns or answers in `term`, although it had reached `stored`. `isImplied` means that
   * it had consented to a request of that term with an answer of an earlier one.
   */
  "term-forgotten": { term: number; stored: number; isImplied: boolean; isCampaign: boolean };
  "last-term-too-high": { term: number; last: EntryId };
  /** The node consents to a request of `requestTerm` with a response of the later `term`. */
  "old-request-granted": { term: number; requestTerm: number; request: "Append" | "RequestVote" };
  "old-append-accepted": { term: number; stored: number; isImplied: boolean };
  "wrong-restore": { index: number };
  "restore-goes-back": { index: number; reached: number; after: MachineEvent };
  "applied-again": { index: number; reached: number; after: MachineEvent };
  "apply-skipped": { index: number; skipped: number; after: MachineEvent };
  "applied-differ": { index: number; command: string; other: NodeId; otherCommand: string; divergence: Divergence };
  /** `divergence` is missing if only the stated logs and commit indexes prove it. */
  "commits-differ": { index: number; other: NodeId; divergence?: Divergence };
  /** The leader of `term` has another entry than the one that `other` has committed. */
  "leader-lacks-commit": { term: number; index: number; other: NodeId };
  "traced-step": { mistake: UnsafeKind; step: TracedStep; description: string };
  "unsent-message": { sent: PeerMessage };
  /** The replayed states break the invariant named `check`. The node is 0. */
  "reducer-invariant": { check: string; description: string };
}

/** @ignore */
export type ViolationKind = keyof FactsByKind;

/** @ignore */
export type ViolationFacts<Kind extends ViolationKind = ViolationKind> = {
  [K in Kind]: { readonly kind: K; readonly node: NodeId } & Readonly<FactsByKind[K]>;
}[Kind];

/** @ignore */
export interface FoundViolation {
  /** The line that completes the proof. */
  readonly line: number;
  readonly rule: SafetyRule;
  readonly section: string;
  readonly facts: ViolationFacts;
  /** The other lines of the proof, in order. */
  readonly evidence: readonly ProofLine[];
}

const STATE_MACHINE_SAFETY = ["invariant", "§5.4.3"] as const;

/** The rule that each kind breaks, and its section if that is not the rule's own. */
const BROKEN_RULES: Readonly<Record<ViolationKind, readonly [rule: SafetyRule, section?: string]>> = {
  "two-leaders": ["two-leaders"],
  "leader-without-majority": ["leader-without-majority"],
  "two-votes": ["two-votes"],
  "stale-vote": ["vote-for-stale-log"],
  "entry-lost": ["acked-entry-lost"],
  "loss-reported": ["acked-entry-lost"],
  "false-ack": ["false-ack"],
  "commit-without-majority": ["commit-without-majority"],
  "commit-of-older-term": ["commit-of-older-term"],
  "entries-differ": ["log-matching"],
  "entries-out-of-order": ["log-matching"],
  "wrong-snapshot-term": ["log-matching"],
  "term-forgotten": ["figure-2"],
  "last-term-too-high": ["figure-2"],
  "old-request-granted": ["figure-2"],
  "old-append-accepted": ["figure-2"],
  "wrong-restore": STATE_MACHINE_SAFETY,
  "restore-goes-back": STATE_MACHINE_SAFETY,
  "applied-again": STATE_MACHINE_SAFETY,
  "apply-skipped": STATE_MACHINE_SAFETY,
  "applied-differ": STATE_MACHINE_SAFETY,
  "commits-differ": STATE_MACHINE_SAFETY,
  "leader-lacks-commit": STATE_MACHINE_SAFETY,
  "traced-step": ["figure-2"],
  "unsent-message": ["contradicts-reducer"],
  "reducer-invariant": ["invariant"],
};

export function violation(line: number, facts: ViolationFacts, proof: readonly ProofLine[] = []): FoundViolation {
  const [rule, section = SECTIONS[rule]] = BROKEN_RULES[facts.kind];
  return { line, rule, section, facts, evidence: inOrder(proof, line) };
}

/** The evidence of a violation, and the other lines that point at its first cause. */
export function withProof({ evidence, line }: FoundViolation, proof: readonly ProofLine[]): readonly ProofLine[] {
  const known = new Set(evidence.map((one) => one.line));
  return inOrder([...evidence, ...proof.filter((one) => !known.has(one.line))], line);
}

/** Sorts the lines of a proof. Those that are unknown (0) or equal to `line` are omitted. */
function inOrder(proof: readonly ProofLine[], line: number): readonly ProofLine[] {
  return proof.filter((one) => one.line > 0 && one.line !== line).sort((a, b) => a.line - b.line);
}
