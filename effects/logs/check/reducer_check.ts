// Compares a native log with the reducer, for `native_check.ts`. It checks that each logged message is one that its
// sender's reducer has produced, and runs the invariants on every replayed step.
//
// A message that the reducer has not produced is a "difference". A log may omit inputs, so a difference is a violation
// only where no omission explains it. After the first difference, the replayed states may be wrong. A conflict between
// nodes then counts only if it follows from the messages and from the "stated" states, which the log itself gives.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { capital } from "../../base/words.ts";
import {
  checkLeader,
  CommitProof,
  type Evidence,
  type FoundViolation,
  initialEvidence,
  violation,
} from "../../checks/mod.ts";
import { forEachSent, isFromLeader, isFromPeer } from "../../../core/message_origin.ts";
import { COMPARED_TYPES, type LogStep } from "../fold/log_fold.ts";
import { SentMessages } from "./sent_messages.ts";
import { explainDifference, isOppositeAnswer } from "./message_difference.ts";
import type { LatestSends } from "./latest_sends.ts";
import { type BrokenInvariant, ReplayedInvariants } from "./replayed_invariants.ts";
import { CertainRefusals } from "./certain_refusals.ts";

/** The violation for a message that its sender's reducer never produced. */
export function unsentMessageViolation(logged: PeerMessage, line: number, inputLine = 0): FoundViolation {
  const proof = { line: inputLine, note: `the input of node ${logged.from} that the reducer answers differently` };
  return violation(line, { kind: "unsent-message", node: logged.from, sent: logged }, [proof]);
}

export interface ReducerCheckOptions {
  /** Whether the log is complete up to the current line. */
  readonly isComplete: () => boolean;
  /** Whether a program wrote the log, so that it has every input of the nodes that it covers. */
  readonly isRecorded: boolean;
  /** Whether an initial state is a guess, so that its log cannot be compared with later states. */
  readonly isStartAssumed: boolean;
  /** The nodes whose inputs the log covers. */
  readonly receivers: ReadonlySet<NodeId>;
  /** Whether the lost end of its sender's recording can explain a message. The replayed states then stay exact. */
  readonly mayBeLost?: (message: PeerMessage, line: number) => boolean;
  /** Called for a difference that proves no violation. Returns true if the caller explains it, so that it needs no note. */
  readonly explain: (message: PeerMessage, line: number) => boolean;
  readonly sends: LatestSends;
  readonly report: (violation: FoundViolation) => void;
  readonly note: (text: string) => void;
  readonly describeLine: (line: number, word?: string) => string;
}

export class ReducerCheck {
  /** Whether a recorded log differs from the reducer at its first message, which means that its beginning is missing. */
  hasWrongStart = false;
  /** Whether a node whose inputs are logged has sent a message that its reducer did not produce. */
  hasDifference = false;
  readonly #options: ReducerCheckOptions;
  readonly #sent = new SentMessages();
  readonly #invariants: ReplayedInvariants;
  /** Election Safety over both kinds of leaders: those that the reducer elects and those that only send messages. */
  #leaders = initialEvidence();
  readonly #commits: CommitProof;
  readonly #refusals = new CertainRefusals();
  /** Whether a reducer has produced every message so far. A message from a node without inputs also makes it false. */
  #areAllMessagesReplayed = true;
  /** Whether the replayed states can be trusted. A recorded node's state does not depend on the logs of its peers. */
  #areStatesExact = true;
  /** The first conflict between replayed states that may be wrong. */
  #unproven: { readonly line: number; readonly text: string } | null = null;
  /** Whether some logged message has equaled the reducer's. */
  #hasMatched = false;
  /** Whether a note already shows an answer that is the opposite of the reducer's. */
  #hasNotedAnswer = false;

  constructor(options: ReducerCheckOptions) {
    this.#options = options;
    this.#commits = new CommitProof(options.report);
    this.#invariants = new ReplayedInvariants(options, (broken) => this.#takeBrokenInvariant(broken));
  }

  /** Call for each state that the log gives. */
  started(node: Node, line: number): void {
    if (node.role === "leader") this.#addLeader(node.id, node.term, line);
    this.#commits.stated(node, line);
    this.#refusals.stated(node);
    this.#invariants.started(node, line);
  }

  stepped(step: LogStep): void {
    const { after, before, line, message, outbox } = step;
    const isElected = after.role === "leader" && before.role !== "leader";
    // The votes are logged, so they prove an election even from a wrong state, unless the voters have changed.
    if (isElected && (!this.hasWrongStart || this.#commits.hasFixedVoters)) this.#addLeader(after.id, after.term, line);
    if (this.hasWrongStart) return;

    const hasCountedReplicas = before.role === "leader" && message.type === "AppendResponse";
    if (hasCountedReplicas && after.commit > before.commit) this.#commits.counted(after, line);
    this.#refusals.stepped(step);
    forEachSent(outbox, (sent) => {
      if (COMPARED_TYPES.has(sent.type) && isFromPeer(sent)) this.#sent.add(sent);
    });
    this.#invariants.stepped(step);
  }

  /** Whether the sender's reducer should have produced `logged` by now, and has not. */
  isUnsent(logged: PeerMessage): boolean {
    return COMPARED_TYPES.has(logged.type) && !this.#sent.has(logged);
  }

  /** Call before the receiver's step. */
  delivered(logged: PeerMessage, sender: Node | undefined, line: number): void {
    const isUnsent = this.isUnsent(logged);
    // A host may rewrite a snapshot, so it is never unsent, but it must come from the term's leader too.
    if (isFromLeader(logged) && (isUnsent || logged.type === "InstallSnapshot") && logged.term > 0) {
      this.#addLeader(logged.from, logged.term, line);
    }
    if (isUnsent && !this.hasWrongStart && !this.#options.mayBeLost?.(logged, line)) {
      this.#addDifference(logged, sender, line);
    }
    if (!isUnsent && COMPARED_TYPES.has(logged.type)) this.#hasMatched = true;
    // Before the first unsent message, the invariants find the same conflicts in the replayed states.
    if (isUnsent) this.#commits.isActive = true;
    this.#commits.delivered(logged, line, isUnsent);
  }

  /** Call after the last line of a joined run. */
  review(evidence: Evidence): void {
    this.#commits.review(evidence);
  }

  /** Call after the last line of a log without violations, whose replayed states may still show a conflict. */
  noteUnproven(): void {
    if (this.#unproven === null) return;
    const { line, text } = this.#unproven;
    const { describeLine, note } = this.#options;
    note(
      `At ${describeLine(line)}, the replayed states break an invariant (${text}). ` +
        "That is not a violation, because a message differs from the reducer, so omitted inputs may explain it.",
    );
  }

  #addDifference(logged: PeerMessage, sender: Node | undefined, line: number): void {
    const { isRecorded, receivers, report, sends } = this.#options;
    if (sender !== undefined && receivers.has(sender.id)) {
      this.hasWrongStart = isRecorded && !this.#hasMatched;
      const sent = sends.counterpart(logged);
      if (!this.hasWrongStart && this.#isContradiction(logged, sender, sent?.message)) {
        report(unsentMessageViolation(logged, line, sent?.line));
      } else {
        this.#noteDifference(logged, sender, line);
      }
      this.hasDifference = true;
      this.#refusals.doubt(sender.id);
    }
    this.#areAllMessagesReplayed = false;
    if (!isRecorded || this.hasDifference) this.#areStatesExact = false;
  }

  /** Notes the first difference. That one is often harmless, so the first wrong answer after it is noted too. */
  #noteDifference(logged: PeerMessage, sender: Node, line: number): void {
    const { describeLine, explain, isRecorded, note, sends } = this.#options;
    const sent = sends.counterpart(logged)?.message;
    const isOpposite = !isRecorded && sent !== undefined && isOppositeAnswer(logged, sent);
    const isFirst = !this.hasDifference;
    const needsNote = isFirst ? !explain(logged, line) : isOpposite && !this.#hasNotedAnswer;
    if (!needsNote) return;

    this.#hasNotedAnswer = isOpposite;
    const what = isFirst ? "is the first to differ from the reducer" : "has the opposite of the reducer's answer";
    const sentences = [`${describeLine(line, "Line")} ${what}: ${sends.describe(logged, sender, describeLine)}.`];
    const difference = explainDifference(logged, sent, sender);
    if (difference !== null) sentences.push(`${capital(difference)}.`);
    note([...sentences, "The log may omit inputs of that node."].join(" "));
  }

  /** Whether no omitted input can explain that the log has `logged` where the reducer has `sent`. */
  #isContradiction(logged: PeerMessage, sender: Node, sent: PeerMessage | undefined): boolean {
    const { isComplete, isRecorded } = this.#options;
    const isExact = isComplete() && this.#areAllMessagesReplayed;
    if (isRecorded && isExact) return true;
    const isSameExchange = sent?.type === logged.type && sent.term === logged.term;
    if (logged.type === "RequestVoteResponse" && isSameExchange) {
      // An omitted input can explain a refusal, but hardly a vote.
      if (!logged.granted) return isExact;
      return this.#areAllMessagesReplayed || (!isRecorded && this.#refusals.isCertain(logged));
    }
    if (logged.type === "AppendResponse" && sent?.type === "AppendResponse" && isSameExchange) {
      const isOpposite = O.isNone(logged.hint) !== O.isNone(sent.hint);
      return isExact && isOpposite;
    }
    const claimsToLead = logged.type === "Append" || logged.type === "Heartbeat";
    return isExact && claimsToLead && sender.role === "candidate" && sender.term === logged.term;
  }

  #addLeader(from: NodeId, term: number, line: number): void {
    const [leaders, violations] = checkLeader({ ...this.#leaders, line }, { from, term });
    this.#leaders = leaders;
    violations.forEach(this.#options.report);
  }

  #takeBrokenInvariant({ description, line, name, scope }: BrokenInvariant): void {
    const needsExactStates = scope === "cluster" || (scope === "host" && this.hasDifference);
    if (needsExactStates && !this.#areStatesExact) this.#unproven ??= { line, text: description };
    else this.#options.report(violation(line, { kind: "reducer-invariant", node: 0, check: name, description }));
  }
}
