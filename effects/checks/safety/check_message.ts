// The safety checker: a pure fold over the messages of any Raft implementation.
//
// It reports only what the messages prove. Messages may be lost, delayed or duplicated, and timeouts are invisible, so
// it never assumes that a receiver acted on a message. It also ignores the fields of rejections and heartbeat
// responses, whose meaning varies between implementations.
import * as O from "fp-ts/lib/Option.js";
import { isConfChange } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { diagnoseViolation } from "../causes/diagnose_violation.ts";
import { History } from "../causes/history.ts";
import { describeDiagnosis } from "../diagnosis.ts";
import { checkCommit } from "./commits.ts";
import { describeViolation } from "./describe_violation.ts";
import { checkGrantedVote, checkLeader, checkVoteRequest } from "./elections.ts";
import { type CheckResult, type Evidence, lastOwnTerm } from "./evidence.ts";
import { checkAppend, recordSnapshot } from "./replication.ts";
import { checkAck } from "./acknowledgements.ts";
import type { SafetyViolation } from "./rules.ts";
import { type FoundViolation, withProof } from "./violation.ts";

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
  return [after, violations.length === 0 ? [] : explain(violations, current)];
}

/** Words the violations, and finds their causes in the recent messages. */
function explain(violations: readonly FoundViolation[], current: EvidenceWithRecent): readonly SafetyViolation[] {
  const { assumptions, [RECENT]: recent = [] } = current;
  const history = new History(recent.map((logged, at) => ({ ...logged, at })), [], {
    hasAllDeliveries: assumptions.complete && recent.length < MAX_RECENT_MESSAGES,
    hasAllSends: false,
    hasAllCrashes: false,
    hasExactArrivals: true,
  });
  return violations.map((found): SafetyViolation => {
    const diagnosis = diagnoseViolation(found, { history, violations, quorum: null, isDriven: false, indexOffset: 0 });
    const { facts, rule, section } = found;
    const evidence = withProof(found, diagnosis.proof);
    const cause = describeDiagnosis(diagnosis);
    return { line: current.line, rule, section, message: describeViolation(facts), evidence, cause };
  });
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
