// The safety checker: a pure fold over the messages of any Raft implementation.
//
// It reports only what the messages prove. Messages may be lost, delayed or duplicated, and timeouts are invisible, so
// it never assumes that a receiver acted on a message. It also ignores the fields of rejections and heartbeat
// responses, whose meaning varies between implementations.
import * as O from "fp-ts/lib/Option.js";
import { isConfChange } from "../../../core/entry.ts";
import type { Append, Heartbeat, Message, PeerMessage } from "../../../core/message.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { diagnoseViolation } from "../causes/diagnose_violation.ts";
import { History } from "../causes/history.ts";
import { describeDiagnosis } from "../diagnosis.ts";
import { describeViolation } from "./describe_violation.ts";
import { checkGrantedVote, checkLeader, checkVoteRequest } from "./elections.ts";
import {
  type CheckResult,
  countsIn,
  type Evidence,
  lastOwnTerm,
  majorityIndex,
  nodeFacts,
  type Observed,
  quorumSize,
  type TermFacts,
  termFacts,
  updateTerm,
  voterSets,
  votersLine,
} from "./evidence.ts";
import { descending } from "./int_map.ts";
import { checkAck, checkAppend, recordSnapshot } from "./replication.ts";
import type { ProofLine, SafetyViolation } from "./rules.ts";
import { violation, withProof } from "./violation.ts";

/** A cause shows shortly before its effect, and each call copies these messages. */
const MAX_RECENT_MESSAGES = 128;

/** The prefix avoids the fields that a program has added to its evidence. `structuredClone` would drop a symbol. */
const RECENT = "raftfold.recent";

interface EvidenceWithRecent extends Evidence {
  /** The latest messages. They help to find the cause of a violation, but prove none. */
  readonly [RECENT]?: readonly { readonly message: PeerMessage; readonly line: number }[];
}

/**
 * Checks one delivered message against the earlier ones, without modifying `evidence`. `line` labels the message in
 * violations, and defaults to the previous line plus 1.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { checkMessage, initialEvidence } from "@raftfold/raftfold/log";
 *
 * const vote = { type: "RequestVoteResponse", from: 2, term: 1, granted: true } as const;
 * const [evidence] = checkMessage(initialEvidence({ exactTerms: true }), { ...vote, to: 1 });
 * const [, violations] = checkMessage(evidence, { ...vote, to: 3 });
 * assertEquals(violations.map(({ line, rule }) => [line, rule]), [[2, "two-votes"]]);
 * ```
 */
export function checkMessage(
  evidence: Evidence,
  message: Message,
  line: number = evidence.line + 1,
): readonly [Evidence, readonly SafetyViolation[]] {
  // Messages do not show when each node switches to a new configuration, so majorities are unknown from here on.
  const assumptions = changesMembership(message) ? { ...evidence.assumptions, voters: [] } : evidence.assumptions;
  const { [RECENT]: earlier = [] }: EvidenceWithRecent = evidence;
  const recent = isFromPeer(message) ? earlier.slice(1 - MAX_RECENT_MESSAGES).concat({ message, line }) : earlier;
  const current: EvidenceWithRecent = { ...evidence, assumptions, line, [RECENT]: recent };
  const [after, violations] = checkWithVoters(current, message);
  if (violations.length === 0) return [after, []];
  const history = new History(recent.map((one, at) => ({ ...one, at })), [], {
    hasAllDeliveries: assumptions.complete && recent.length < MAX_RECENT_MESSAGES,
    hasAllSends: false,
    hasAllCrashes: false,
    hasExactArrivals: true,
  });
  const explained = violations.map((found): SafetyViolation => {
    const diagnosis = diagnoseViolation(found, { history, violations, quorum: null, isDriven: false, indexOffset: 0 });
    const { facts, rule, section } = found;
    const evidence = withProof(found, diagnosis.proof);
    const cause = describeDiagnosis(diagnosis);
    return { line, rule, section, message: describeViolation(facts), evidence, cause };
  });
  return [after, explained];
}

/** Checks the message at `current.line`. The caller keeps track of the membership. */
export function checkWithVoters(current: Evidence, message: Message): CheckResult {
  const unchanged: CheckResult = [current, []];
  if (!isFromPeer(message)) return unchanged;
  if (message.type === "RequestVoteResponse") return message.granted ? checkGrantedVote(current, message) : unchanged;
  if (message.type === "AppendResponse") return O.isNone(message.hint) ? checkAck(current, message) : unchanged;
  // TinyKV's own tests send snapshots without a term, so a follower may install one.
  if (message.term === 0 && message.type === "InstallSnapshot") {
    const term = lastOwnTerm(current, message.from);
    return [recordSnapshot(current, { ...message, term }, message.snapshot.index), []];
  }
  if (message.term === 0) return unchanged;
  switch (message.type) {
    case "RequestVote":
      return checkVoteRequest(current, message);
    case "Append":
      return checkAll(current, message, [checkLeader, checkAppend, checkCommit]);
    case "Heartbeat":
      return checkAll(current, message, [checkLeader, checkCommit]);
    case "InstallSnapshot":
      return checkLeader(recordSnapshot(current, message, message.snapshot.index), message);
    default:
      return unchanged;
  }
}

/** Whether a message proposes, replicates or applies a membership change. */
export function changesMembership(message: Message): boolean {
  return message.type === "ApplyConfChange" || ("entries" in message && message.entries.some(isConfChange));
}

function checkAll<M>(
  evidence: Evidence,
  message: M,
  checks: readonly ((evidence: Evidence, message: NoInfer<M>) => CheckResult)[],
): CheckResult {
  return checks.reduce<CheckResult>(([before, violations], check) => {
    const [after, found] = check(before, message);
    return [after, found.length === 0 ? violations : [...violations, ...found]];
  }, [evidence, []]);
}

// ---- Commits ----
// The safety rules for a leader's commit index (§5.3, §5.4.2).

/** A commit index must be justified in the leader's term or, because a new leader inherits it, in an earlier one. */
function checkCommit(before: Evidence, { commit, from, term }: Append | Heartbeat): CheckResult {
  const current = termFacts(before, term);
  if (commit <= current.commit || current.leader?.node !== from) return [before, []];
  const sets = voterSets(before, {
    kind: "commit",
    leader: from,
    term,
    lastIndex: Math.max(current.lastIndex, commit),
  });
  if (sets.length === 0) return [before, []];
  const evidence = updateTerm(before, term, { commit });
  let older: { readonly facts: TermFacts; readonly base: Observed<{ readonly index: number }> } | null = null;
  for (const [earlier, facts] of descending(before.terms, term)) {
    if (facts.commit >= commit) return [evidence, []];
    const leader = facts.leader?.node ?? 0;
    const own = earlier === term
      ? sets
      : voterSets(before, { kind: "commit", leader, term: earlier, lastIndex: facts.lastIndex });
    // A leader is assumed to hold every entry, except those that a later leader created.
    const held = earlier === term ? Infinity : Math.max(facts.lastIndex, current.base?.index ?? Infinity);
    const acks = Array.from(descending(facts.acks), ([node, { index }]) => [node, index] as const);
    const replicated = Math.max(0, ...own.map((set) => majorityIndex(set, [[leader, held], ...acks])));
    if (replicated < commit) continue;
    const base = facts.base ?? nodeFacts(before, leader, earlier).shortestLog;
    if (base === null || facts.hasTwoLeaders || replicated > base.index) return [evidence, []];
    older ??= { facts, base };
  }
  const found = older !== null
    ? violation(
      evidence.line,
      { kind: "commit-of-older-term", node: from, term, commit },
      [
        { line: older.base.line, note: `the leader's own entries start at index ${older.base.index + 1}` },
        ...ackLines(older.facts),
      ],
    )
    : violation(
      evidence.line,
      {
        kind: "commit-without-majority",
        node: from,
        term,
        commit,
        quorum: quorumSize(sets[0]),
        voters: countsIn(sets[0], from) ? null : sets[0].voters,
      },
      [
        { line: current.leader.line, note: `node ${from} acts as leader` },
        ...ackLines(current),
        votersLine(sets[0]),
      ],
    );
  return [evidence, [found]];
}

function ackLines({ acks }: TermFacts): readonly ProofLine[] {
  return Array.from(
    descending(acks),
    ([node, { index, line }]) => ({ line, note: `node ${node} acknowledges up to index ${index}` }),
  );
}
