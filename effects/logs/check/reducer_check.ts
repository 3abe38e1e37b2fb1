// Compares a log with the reducer: runs the invariants on every step, and checks that each logged message is one that
// its sender's reducer produced.
//
// A log may omit inputs, so a difference is a violation only where no omission explains it. After the first difference
// the replayed states may be wrong, so a conflict between nodes fails only if the messages and stated logs prove it.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import type { PeerMessage, RequestVote } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { capital } from "../../base/words.ts";
import {
  assertHasCommittedEntries,
  type Check,
  type Commits,
  committedStaysIn,
  CommittedTerms,
  type HostView,
  LEADER_COMPLETENESS,
  logMatchingWithin,
  logWritesAreReported,
  nobodyObjects,
  onlyDurableIsApplied,
  ownCommitsAreImmutable,
  queuesEnd,
  STEP_CHECKS,
  Violation,
} from "../../checks/invariants/mod.ts";
import {
  checkLeader,
  CommitProof,
  type Evidence,
  type FoundViolation,
  initialEvidence,
  isNewer,
  violation,
} from "../../checks/mod.ts";
import { addressed, roleInWords } from "../../describe/describe.ts";
import { forEachSent, isFromLeader, isFromPeer } from "../../../core/message_origin.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { COMPARED_TYPES, type LogStep } from "../fold/log_fold.ts";
import { SentMessages } from "./sent_messages.ts";
import { explainDifference, isOppositeAnswer } from "./message_difference.ts";

/** Refused inputs are reported separately, and queue lengths depend on the host. */
const EXCLUDED_CHECKS = [nobodyObjects().name, queuesEnd().name];

/** It compares a host's report with the node's state. The other checks of a step hold in any state, even a wrong one. */
const APPLIED_CHECK = onlyDurableIsApplied().name;

const WHOLE_LOG_CHECKS = [logWritesAreReported().name, ownCommitsAreImmutable().name];
const MAX_SCANNED_ENTRIES = 1_000;

/** Comparing a whole log after each append is slow, so later in a run it is compared only after other changes. */
function withoutLongScans(check: Check): Check {
  if (!WHOLE_LOG_CHECKS.includes(check.name)) return check;
  return {
    name: check.name,
    stepped(step, cluster) {
      const before = step.before.log;
      const after = step.after.log;
      if (before === after || (after.lastIndex > MAX_SCANNED_ENTRIES && isExtended(before, after))) return;
      check.stepped?.(step, cluster);
    },
  };
}

/** Whether `after` has all entries of `before`, and new ones directly after them. */
function isExtended(before: Log, after: Log): boolean {
  return after.entriesSince(before).at(0)?.index === before.lastIndex + 1;
}

/** Remembers the latest message of each type that the reducer sent on each link. */
export class LatestSends {
  /** By receiver. A string key for the link and type would cost more than the reducer's step. */
  readonly #latest = new Map<NodeId, { readonly message: PeerMessage; readonly line: number }[]>();

  add({ line, outbox }: LogStep): void {
    forEachSent(outbox, (message) => {
      if (!isFromPeer(message)) return;
      const sends = entryOf(this.#latest, message.to, () => []);
      const at = sends.findIndex((one) => isSameKind(one.message, message));
      sends[at < 0 ? sends.length : at] = { message, line };
    });
  }

  /** The reducer's latest message with the same type, sender and receiver. */
  counterpart(logged: PeerMessage): { readonly message: PeerMessage; readonly line: number } | undefined {
    return this.#latest.get(logged.to)?.find(({ message }) => isSameKind(message, logged));
  }

  /** Describes what the reducer did in place of sending `logged`. */
  describe(
    logged: PeerMessage,
    { commit, id, role, term }: Node,
    describeLine = (line: number) => `line ${line}`,
  ): string {
    const sent = this.counterpart(logged);
    return sent !== undefined && sent.message.term >= logged.term
      ? `at ${describeLine(sent.line)}, node ${id} sends ${addressed(sent.message)}`
      : `node ${id} is a ${roleInWords(role)} in term ${term} with commit index ${commit}, and sends no such message`;
  }
}

/** The violation for a message that its sender's reducer never produced. */
export function unsentMessageViolation(logged: PeerMessage, line: number, inputLine = 0): FoundViolation {
  const proof = { line: inputLine, note: `the input of node ${logged.from} that the reducer answers differently` };
  return violation(line, { kind: "unsent-message", node: logged.from, sent: logged }, [proof]);
}

function isSameKind(a: PeerMessage, b: PeerMessage): boolean {
  return a.from === b.from && a.type === b.type;
}

/** The memory for the latest entries, whose data a violation quotes. Digests stand for the earlier ones. */
const MAX_KEPT_BYTES = 1 << 19;

/** By Log Matching, the latest committed entries imply the others. Checking only these keeps elections cheap. */
const MAX_COMMITS_CHECKED = 1_000;

function newLeadersAreComplete(committed: Commits): Check {
  return {
    name: LEADER_COMPLETENESS,
    stepped({ after, before }) {
      if (after.role === "leader" && before.role !== "leader") {
        assertHasCommittedEntries(after, committed, committed.highest - MAX_COMMITS_CHECKED);
      }
    },
  };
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
  readonly #hosts: HostView[] = [];
  readonly #sent = new SentMessages();
  readonly #clusterChecks: readonly Check[];
  readonly #checks: Set<Check>;
  /** Election Safety over both kinds of leaders: those that the reducer elects and those that only send messages. */
  #leaders = initialEvidence();
  readonly #commits: CommitProof;
  /** The nodes that have differed from their reducers, or may have, since their latest stated state. */
  readonly #doubtful = new Set<NodeId>();
  /** The last entry in each node's latest stated state. */
  readonly #statedEnds = new Map<NodeId, EntryId>();
  /** By voter and candidate, the term of the latest vote request whose log is older than that entry. */
  readonly #staleTerms = new Map<string, number>();
  /** Whether a reducer has produced every message so far. A message from a node without inputs also makes it false. */
  #areAllMessagesReplayed = true;
  /** Whether the replayed states can be trusted. A recorded node's state does not depend on the logs of its peers. */
  #areStatesExact = true;
  /** The first conflict between replayed states that may be wrong. */
  #unproven: { readonly line: number; readonly text: string } | null = null;
  #hasMatched = false;
  #hasNotedAnswer = false;

  constructor(options: ReducerCheckOptions) {
    const committed = new CommittedTerms(MAX_KEPT_BYTES);
    this.#options = options;
    this.#commits = new CommitProof(options.report);
    this.#clusterChecks = options.isStartAssumed
      ? []
      : [logMatchingWithin(MAX_KEPT_BYTES), newLeadersAreComplete(committed), committedStaysIn(committed)];
    this.#checks = new Set([
      ...STEP_CHECKS.filter(({ name }) => !EXCLUDED_CHECKS.includes(name)).map(withoutLongScans),
      ...this.#clusterChecks,
    ]);
  }

  started(node: Node, line: number): void {
    const host = this.#updateHost(node);
    if (node.role === "leader") this.#addLeader(node.id, node.term, line);
    this.#commits.stated(node, line);
    this.#doubtful.delete(node.id);
    this.#statedEnds.set(node.id, node.log.last);
    this.#run(line, (check) => check.started?.(host, node, [], { hosts: this.#hosts }));
  }

  stepped({ after, before, line, message, outbox }: LogStep): void {
    const isElected = after.role === "leader" && before.role !== "leader";
    // The votes are logged, so they prove an election even from a wrong state, unless the voters have changed.
    if (isElected && (!this.hasWrongStart || this.#commits.hasFixedVoters)) this.#addLeader(after.id, after.term, line);
    if (this.hasWrongStart) return;
    if (before.role === "leader" && after.commit > before.commit && message.type === "AppendResponse") {
      this.#commits.counted(after, line);
    }
    if (message.type === "RequestVote") this.#addVoteRequest(before, message);
    // An omitted input may have kept the real node from timing out, or from writing the entries of its term.
    if (isElected || (message.type === "Tick" && after.term > before.term)) this.#doubtful.add(after.id);
    forEachSent(outbox, (sent) => {
      if (COMPARED_TYPES.has(sent.type) && isFromPeer(sent)) this.#sent.add(sent);
    });
    const step = { host: this.#updateHost(after), before, message, after, outbox };
    const cluster = { hosts: this.#hosts };
    this.#run(line, (check) => check.stepped?.(step, cluster));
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
    this.#hasMatched ||= !isUnsent && COMPARED_TYPES.has(logged.type);
    // Until then, the invariants find the same conflicts in the replayed states.
    this.#commits.isActive ||= isUnsent;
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
    const { describeLine, explain, isRecorded, note, receivers, report, sends } = this.#options;
    if (sender !== undefined && receivers.has(sender.id)) {
      this.hasWrongStart = isRecorded && !this.#hasMatched;
      const sent = sends.counterpart(logged);
      const isOpposite = !isRecorded && sent !== undefined && isOppositeAnswer(logged, sent.message);
      if (!this.hasWrongStart && this.#isContradiction(logged, sender, sent?.message)) {
        report(unsentMessageViolation(logged, line, sent?.line));
      } else if (this.hasDifference ? isOpposite && !this.#hasNotedAnswer : !explain(logged, line)) {
        // The first difference is often harmless, and must not hide a wrong answer.
        const what = this.hasDifference
          ? "has the opposite of the reducer's answer"
          : "is the first to differ from the reducer";
        const difference = explainDifference(logged, sent?.message, sender);
        this.#hasNotedAnswer = isOpposite;
        note(
          `${describeLine(line, "Line")} ${what}: ` +
            `${sends.describe(logged, sender, describeLine)}. ` +
            `${difference === null ? "" : `${capital(difference)}. `}The log may omit inputs of that node.`,
        );
      }
      this.hasDifference = true;
      this.#doubtful.add(sender.id);
    }
    this.#areAllMessagesReplayed = false;
    this.#areStatesExact &&= isRecorded && !this.hasDifference;
  }

  #isContradiction(logged: PeerMessage, sender: Node, sent: PeerMessage | undefined): boolean {
    const { isComplete, isRecorded } = this.#options;
    const isExact = isComplete() && this.#areAllMessagesReplayed;
    if (isRecorded && isExact) return true;
    if (logged.type === "RequestVoteResponse" && sent?.type === logged.type && sent.term === logged.term) {
      // An omitted input can explain a refusal, but hardly a vote.
      return isExact || (logged.granted && (this.#areAllMessagesReplayed || (!isRecorded && this.#mustRefuse(logged))));
    }
    if (logged.type === "AppendResponse" && sent?.type === logged.type && sent.term === logged.term) {
      return isExact && O.isNone(logged.hint) !== O.isNone(sent.hint);
    }
    const claimsToLead = logged.type === "Append" || logged.type === "Heartbeat";
    return isExact && claimsToLead && sender.role === "candidate" && sender.term === logged.term;
  }

  /** Whether the reducer's refusal stands after a difference. If the voter is doubtful, only its stated log counts. */
  #mustRefuse({ from, term, to }: PeerMessage): boolean {
    return !this.#doubtful.has(from) || this.#staleTerms.get(`${from} ${to}`) === term;
  }

  #addVoteRequest({ id, log }: Node, { from, last, term }: RequestVote): void {
    const stated = this.#statedEnds.get(id);
    if (stated === undefined || !isNewer(stated, last) || !log.matches(stated.index, stated.term)) return;
    this.#staleTerms.set(`${id} ${from}`, term);
  }

  #addLeader(from: NodeId, term: number, line: number): void {
    const [leaders, violations] = checkLeader({ ...this.#leaders, line }, { from, term });
    this.#leaders = leaders;
    violations.forEach(this.#options.report);
  }

  #updateHost(node: Node): HostView {
    const at = this.#hosts.findIndex(({ id }) => id === node.id);
    const host = { id: node.id, incarnation: 1, node, log: () => node.log };
    this.#hosts[at < 0 ? this.#hosts.length : at] = host;
    return host;
  }

  #run(line: number, call: (check: Check) => void): void {
    for (const check of this.#checks) {
      try {
        call(check);
      } catch (error) {
        if (!(error instanceof Violation)) throw error;
        this.#checks.delete(check); // its history is inconsistent from here on
        const needsExactStates = this.#clusterChecks.includes(check) ||
          (check.name === APPLIED_CHECK && this.hasDifference);
        if (this.#areStatesExact || !needsExactStates) {
          this.#options.report(
            violation(line, { kind: "reducer-invariant", node: 0, check: check.name, description: error.message }),
          );
        } else this.#unproven ??= { line, text: error.message };
      }
    }
  }
}
