// Checks single steps of another implementation against Figure 2, given the node's state before and after each step.
//
// A step is checked on its own, so it does not matter how a test built the node or who made up the message. Requests
// are run through the reducer from the same state. Responses and local messages are checked against the rules for
// candidates and leaders.
//
// Correct solutions deviate from Figure 2 in many harmless ways, such as ignoring a stale request. Only a step that
// endangers safety is a violation. Any other difference is a hint, shown if the test failed.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Entry, entryAt, type EntryId, NO_BYTES, type NodeId, ORIGIN, proposal } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import type { Append, AppendResponse, PeerMessage, RequestVote } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { DEFAULT_OPTIONS } from "../../../core/options.ts";
import { bootstrap } from "../../../core/start.ts";
import { step as reduce } from "../../../core/step.ts";
import { nodesInWords } from "../../base/words.ts";
import { forEachSent, isFromPeer } from "../../../core/message_origin.ts";
import { addressed } from "../../describe/describe.ts";
import { describePosition, isNewer } from "./leader_logs.ts";
import type { ProofLine } from "./rules.ts";
import type { TracedState, TracedStep, UnsafeKind } from "./traced_step.ts";
import { type FoundViolation, violation } from "./violation.ts";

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

const SUSPECT = {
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

export type DeviationKind = keyof typeof SUSPECT;

export interface CheckedStep {
  readonly violations: readonly (FoundViolation & { readonly reducer?: string })[];
  readonly deviations: readonly Deviation[];
}

function isHarmless(kind: DeviationKind | UnsafeKind): kind is DeviationKind {
  return kind in SUSPECT;
}

/** Limits the work per step. A step that would need a longer log is not compared with the reducer. */
const MAX_ENTRIES = 1_024;

/** `line` defaults to the line of the state after the step. */
type Report = (kind: DeviationKind | UnsafeKind, text: string, line?: number, reducer?: string) => void;

/** The violation of a node that is in `term`, but answers an older request positively. */
export function requestOfOldTerm(request: Append | RequestVote, term: number, line: number): FoundViolation {
  const { term: requestTerm, to: node, type } = request;
  return violation(line, { kind: "old-request-granted", node, term, requestTerm, request: type });
}

/** Checks the steps of one group in order. */
export class StepChecker {
  readonly #votes = new Map<NodeId, { readonly term: number; readonly from: Set<NodeId> }>();
  readonly #cast = new Map<NodeId, Pick<TracedState, "term" | "vote">>();
  readonly #states = new Map<NodeId, TracedState>();

  check(traced: TracedStep): CheckedStep {
    const { after, afterLine, before, message, node } = traced;
    const step = { ...traced, before, after }; // `traced` may parse its states on each read
    const deviations: Deviation[] = [];
    const violations: CheckedStep["violations"][number][] = [];
    const report: Report = (kind, text, line = afterLine, reducer) => {
      const input = { line: step.line, note: `the state of node ${node}, and its input` };
      const description = `node ${node} ${text}`;
      if (isHarmless(kind)) deviations.push({ kind, line, message: description, input, cause: SUSPECT[kind], reducer });
      else {
        const found = violation(line, { kind: "traced-step", node, mistake: kind, step, description }, [input]);
        violations.push({ ...found, ...reducer !== undefined && { reducer } });
      }
    };
    checkTerm(step, report);
    if (message.type === "RequestVote") checkVoteRequest(step, message, report);
    if (message.type === "Append") checkAppend(step, message, report);
    if (message.type === "Append" || message.type === "Heartbeat") checkLeaderContact(step, message, report);
    if (message.type === "Campaign" && before.role !== "leader") checkCampaign(step, report);
    this.#checkElection(step, report);
    this.#checkCommit(step, report);
    if (after.role === "leader") checkLeader(step, report);
    this.#states.set(node, after);
    // A node that is not a member, or not initialized yet, may ignore everything.
    return { violations, deviations: before.match.has(node) ? deviations : [] };
  }

  /** A leader never changes its own entries, so any of its states in the term shows what a follower may commit. */
  #checkCommit({ after, before, message }: TracedStep, report: Report): void {
    if (message.type !== "Heartbeat" || after.commit <= before.commit) return;
    const leader = this.#states.get(message.from);
    if (leader?.role !== "leader" || leader.term !== message.term) return;
    const [own, leaders] = [after, leader].map((state) => termAt(state, after.commit));
    if (own === null || leaders === null || own === leaders) return;
    const entry = describePosition({ index: after.commit, term: own });
    report(
      "conflict-committed",
      `commits its ${entry} on a heartbeat of leader ${message.from}, whose entry there has term ${leaders}`,
    );
  }

  #checkElection({ after, before, message, node }: TracedStep, report: Report): void {
    if (after.role === "candidate" && (before.role !== "candidate" || before.term !== after.term)) {
      this.#votes.set(node, { term: after.term, from: new Set([node]) });
    }
    if (after.vote !== 0) this.#cast.set(node, after);
    const votes = this.#votes.get(node);
    if (before.role !== "candidate" || votes?.term !== before.term || message.type !== "RequestVoteResponse") return;
    const cast = this.#cast.get(message.from);
    // Some solutions respond with no term, or with the one that they had before the request. Then the voter's own
    // steps show whether it has voted in the candidate's term.
    const mayBeCurrent = message.term === before.term || message.term === 0 || (cast?.term ?? 0) >= before.term;
    if (message.granted && message.term <= before.term && mayBeCurrent) votes.from.add(message.from);
    const isCurrent = message.term === before.term || (cast?.term === before.term && cast.vote === node);
    const quorum = quorumOf(before);
    const tally = `the votes of ${nodesInWords([...votes.from].sort((a, b) => a - b))}`;
    if (after.role !== "leader") {
      if (votes.from.size < quorum || !message.granted || !isCurrent) return;
      report("majority-ignored", `has ${tally} out of ${before.match.size} in term ${before.term}, but does not lead`);
    } else if (votes.from.size < quorum) {
      const why = message.granted && !mayBeCurrent ? `counts a vote of term ${message.term}, and ` : "";
      const text = `${why}becomes leader of term ${after.term} with only ${tally}, but needs ${quorum}`;
      report("leader-without-majority", text);
    } else if (!isCurrent) {
      report("old-response-counted", `becomes leader of term ${after.term} by a vote of term ${message.term}`);
    }
  }
}

function checkTerm({ after, before, message }: TracedStep, report: Report): void {
  if (after.term < before.term) report("term-decreases", `goes back from term ${before.term} to term ${after.term}`);
  if (after.term === before.term && before.vote !== 0 && after.vote === 0) {
    report("vote-cleared", `forgets its vote for node ${before.vote} in term ${before.term}`);
  }
  if (!isFromPeer(message)) return;
  const isChanged = after.role !== before.role || after.vote !== before.vote || after.lead !== before.lead;
  if (message.term > 0 && message.term < before.term && isChanged) {
    report("old-message-obeyed", `is in term ${before.term}, but acts on a ${message.type} of term ${message.term}`);
  }
  if (message.term <= before.term || message.type === "TimeoutNow") return;
  if (after.term >= message.term && after.role === "follower") return;
  report(
    "higher-term-ignored",
    `is a ${after.role} in term ${after.term} after a ${message.type} of term ${message.term}`,
  );
}

function checkVoteRequest(step: TracedStep, request: RequestVote, report: Report): void {
  const { after, before } = step;
  const last = lastEntry(before);
  const reply = replyOf(step, "RequestVoteResponse");
  const expected = last === null ? null : runReducer(step, Log.after(last), request);
  if (last === null || expected === null) return;
  const shouldGrant = expected.reply?.type === "RequestVoteResponse" && expected.reply.granted;
  const candidate = `node ${request.from} in term ${request.term}`;
  if (reply === undefined) {
    if (request.term >= before.term) report("no-reply", `does not answer the vote request of ${candidate}`);
    return;
  }
  const wrong = (kind: DeviationKind | UnsafeKind, text: string): void => report(kind, text, reply.line, expected.text);
  const logs = `its own log ends at ${describePosition(last)} and the candidate's at ${describePosition(request.last)}`;
  if (!reply.message.granted) {
    if (shouldGrant) wrong("vote-refused", `refuses ${candidate}, although it has not voted in that term, and ${logs}`);
  } else if (shouldGrant) {
    if (after.vote !== request.from) report("vote-not-stored", `votes for ${candidate}, but does not store the vote`);
  } else if (request.term < before.term) {
    wrong("vote-in-old-term", `votes for ${candidate}, although it is already in term ${before.term}`);
  } else if (request.term === before.term && before.vote !== 0 && before.vote !== request.from) {
    wrong("second-vote", `votes for ${candidate}, although it has voted for node ${before.vote}`);
  } else if (isNewer(last, request.last) && (request.term > before.term || before.vote !== request.from)) {
    wrong("vote-for-stale-log", `votes for ${candidate}, although ${logs}`);
  }
}

function checkAppend(step: TracedStep, append: Append, report: Report): void {
  const { after, before } = step;
  const { entries, prev, term } = append;
  if (term < before.term) {
    // Tests leave the term at 0 where it does not matter to them.
    if (term === 0 || (after.last === before.last && after.commit <= before.commit)) return;
    return report("stale-append-applied", `applies an append of term ${term}, although it is in term ${before.term}`);
  }
  // The sender is to blame for a malformed append, whatever its receiver makes of it.
  if (!isConsecutive(append)) return;
  // Only a test sends a previous entry at index 0 with a term, and either answer passes it.
  const log = prev.index === 0 && prev.term > 0 ? null : logFrom(before, Math.min(prev.index, before.last));
  const expected = log === null ? null : runReducer(step, log, append);
  if (log === null || expected?.reply?.type !== "AppendResponse") return;
  const reply = replyOf(step, "AppendResponse");
  const isAccepted = reply !== undefined && O.isNone(reply.message.hint);
  const what = `an append after ${describePosition(prev)}`;
  if (reply === undefined) report("no-reply", `does not answer ${what} from node ${append.from}`);
  if (O.isSome(expected.reply.hint)) {
    // Some solutions answer an outdated append with their commit index, and a forged one can conflict with that.
    if (!isAccepted || prev.index < before.commit || (reply.message.index < prev.index && after.last <= before.last)) {
      return;
    }
    const own = prev.index > before.last ? `ends at index ${before.last}` : `has term ${log.termAt(prev.index)} there`;
    return report("mismatch-accepted", `accepts ${what}, although its log ${own}`, reply.line, expected.text);
  }
  // Entries up to the commit index match anyway, so a solution need not look at such an append.
  if (prev.index < before.commit && after.last === before.last) return;
  if (reply !== undefined && !isAccepted) {
    return report("match-rejected", `rejects ${what}, although it has that entry`, reply.line, expected.text);
  }
  if (reply === undefined) return;
  checkStoredEntries(step, expected.node.log, report);
  const matched = prev.index + entries.length;
  // An entry of the leader's own term shows that the logs match up to it.
  const isVerified = (index: number): boolean =>
    index <= Math.max(matched, before.commit) || termAt(after, index) === term;
  if (reply.message.index < matched || !isVerified(reply.message.index)) {
    const text = `acknowledges index ${reply.message.index}, but the append shows a match up to index ${matched}`;
    report("wrong-ack", text, reply.line, expected.text);
  }
  const commit = Math.max(before.commit, Math.min(append.commit, matched));
  const reason = `the leader has committed index ${append.commit} and the append ends at index ${matched}`;
  if (after.commit > commit && (after.commit > append.commit || !isVerified(after.commit))) {
    report("commit-too-high", `commits index ${after.commit}, although ${reason}`);
  } else if (after.commit !== commit) {
    report("wrong-commit", `has commit index ${after.commit} instead of ${commit}: ${reason}`);
  }
}

function checkStoredEntries({ after, before }: TracedStep, expected: Log, report: Report): void {
  const actual = lastEntry(after);
  if (actual === null) return;
  const wanted = expected.last;
  const end = `its log ends at ${describePosition(actual)} instead of ${describePosition(wanted)}`;
  if (actual.index < wanted.index && wanted.index === before.last && termAt(before, wanted.index) === wanted.term) {
    return report("entries-truncated", `deletes entries that do not conflict with the append: ${end}`);
  }
  if (actual.index !== wanted.index || actual.term !== wanted.term) {
    return report("entries-not-stored", `accepts an append, but ${end}`);
  }
  const wrong = after.entries.find(({ index, term }) =>
    term > 0 && expected.knows(index) && !expected.matches(index, term)
  );
  if (wrong !== undefined) report("entries-not-stored", `accepts an append, but keeps ${describePosition(wrong)}`);
}

function checkLeaderContact(step: TracedStep, { from, term, type }: PeerMessage, report: Report): void {
  const { after, before } = step;
  if (term < before.term) return;
  if (term === before.term && after.role === "candidate") {
    report("leader-not-accepted", `stays a candidate after node ${from} has shown that it leads term ${term}`);
  }
  if (
    after.role === "follower" && after.term === term && after.lead !== null && after.lead !== from &&
    before.match.has(from)
  ) {
    report("leader-not-recorded", `hears from leader ${from} of term ${term}, but has r.Lead = ${after.lead}`);
  }
  if (type !== "Heartbeat" || after.role !== "follower") return;
  if (after.elapsed > 0) {
    report("timer-not-reset", `gets a heartbeat from leader ${from}, but its election timer stays at ${after.elapsed}`);
  }
  if (replyOf(step, "HeartbeatResponse") === undefined) {
    report("no-reply", `does not answer leader ${from}'s heartbeat`);
  }
  if (after.commit > Math.max(before.commit, after.last)) {
    report("commit-too-high", `commits index ${after.commit}, although its log ends at index ${after.last}`);
  }
}

function checkCampaign(step: TracedStep, report: Report): void {
  const { after, before, node, sent } = step;
  if (after.term <= before.term || after.vote !== node || after.role === "follower") {
    const vote = after.vote === 0 ? "no vote" : `a vote for node ${after.vote}`;
    const state = `a ${after.role} in term ${after.term} with ${vote}`;
    return report("no-campaign", `is ${state} after its election timeout in term ${before.term}`);
  }
  if (before.match.size === 1 && after.role !== "leader") {
    report("majority-ignored", "is the only voter, but does not lead");
  }
  const unasked = peersWithout(step, "RequestVote");
  if (unasked.length > 0) report("no-campaign", `campaigns without asking ${nodesInWords(unasked)}`);
  const last = lastEntry(before);
  for (const { line, message } of sent) {
    if (last === null || message.type !== "RequestVote") continue;
    if (message.last.index === last.index && message.last.term === last.term) continue;
    const text = `campaigns with ${describePosition(message.last)}, but its log ends at ${describePosition(last)}`;
    return report("wrong-vote-request", text, line);
  }
}

function checkLeader(step: TracedStep, report: Report): void {
  const { after, before, message, node } = step;
  const wrong = step.sent.find(({ message }) => message.type === "Append" && !isConsecutive(message));
  if (wrong !== undefined) report("wrong-append", `sends a malformed ${addressed(wrong.message)}`, wrong.line);
  const peers = [...after.match].filter(([id]) => id !== node);
  const replicated = [after.last, ...peers.map(([, match]) => match)].sort((a, b) => b - a)[quorumOf(after) - 1];
  if (after.commit > before.commit) {
    const term = termAt(after, after.commit);
    if (after.commit > replicated) {
      const text = `commits index ${after.commit}, although a majority matches only up to index ${replicated}`;
      report("commit-without-majority", text);
    } else if (term !== null && term !== after.term && after.match.size > 1) {
      report("commit-of-older-term", `leads term ${after.term} and commits index ${after.commit}, of term ${term}`);
    }
    const uninformed = message.type === "AppendResponse" ? peersWithout(step, "Append", "InstallSnapshot") : [];
    if (uninformed.length > 0 && uninformed.length === peers.length) {
      report("commit-not-announced", `commits index ${after.commit} and sends no append`);
    }
  }
  if (before.role !== "leader") {
    if (after.last === before.last) {
      report("no-entry-of-term", `becomes leader of term ${after.term} and appends nothing`);
    }
    const [peer, match] = peers.find(([, match]) => match > 0) ?? [];
    if (peer !== undefined) report("match-not-reset", `becomes leader with match index ${match} for node ${peer}`);
    return;
  }
  const isProposal = message.type === "Propose" && after.last > before.last;
  const isAck = message.type === "AppendResponse" && O.isNone(message.hint) && message.term === before.term;
  if ((isProposal || isAck) && replicated > after.commit && termAt(after, replicated) === after.term) {
    const text =
      `leaves its commit index at ${after.commit}, although a majority holds index ${replicated} of its term`;
    report("commit-not-advanced", text);
  }
  if (message.type === "AppendResponse") checkAppendResponse(step, message, report);
  const skipped = message.type === "Beat"
    ? peersWithout(step, "Heartbeat")
    : isProposal
    ? peersWithout(step, "Append", "InstallSnapshot")
    : [];
  if (skipped.length > 0) {
    report("not-sent-to-all", `sends no ${isProposal ? "append" : "heartbeat"} to ${nodesInWords(skipped)}`);
  }
  if (message.type !== "HeartbeatResponse" || message.term !== before.term) return;
  const match = after.match.get(message.from) ?? after.last;
  if (match < after.last && peersWithout(step, "Append", "InstallSnapshot").includes(message.from)) {
    const text =
      `hears from node ${message.from}, which matches up to index ${match} of ${after.last}, and sends no append`;
    report("follower-left-behind", text);
  }
}

function checkAppendResponse(step: TracedStep, { from, hint, index, term }: AppendResponse, report: Report): void {
  const { after, before } = step;
  const was = before.match.get(from);
  const is = after.match.get(from);
  if (was === undefined || is === undefined) return;
  if (term < before.term) {
    if (is <= was) return;
    report("old-response-counted", `leads term ${after.term} and counts an acknowledgement of term ${term}`);
  } else if (O.isNone(hint)) {
    if (is === Math.max(was, index)) return;
    report("match-not-updated", `has match index ${is} for node ${from} after its acknowledgement of index ${index}`);
  } else if (is < after.last && peersWithout(step, "Append", "InstallSnapshot").includes(from)) {
    report("no-retry", `sends nothing to node ${from} after its rejection`);
  }
}

function isConsecutive({ entries, prev }: Append): boolean {
  return entries.every(({ index }, i) => index === prev.index + 1 + i);
}

function quorumOf({ match }: TracedState): number {
  return Math.floor(match.size / 2) + 1;
}

/** The peers to which the step sent no message of these types. */
function peersWithout({ after, node, sent }: TracedStep, ...types: readonly PeerMessage["type"][]): readonly NodeId[] {
  const reached = new Set(sent.flatMap(({ message }) => types.includes(message.type) ? [message.to] : []));
  return [...after.match.keys()].filter((id) => id !== node && !reached.has(id));
}

function replyOf<T extends PeerMessage["type"]>(
  { sent }: TracedStep,
  type: T,
): { readonly message: Extract<PeerMessage, { readonly type: T }>; readonly line: number } | undefined {
  return sent.find((one): one is NonNullable<ReturnType<typeof replyOf<T>>> => one.message.type === type);
}

/** Null if the entry is not in memory. Term 0 marks the placeholder that some solutions keep before the first entry. */
function termAt({ entries, last }: TracedState, index: number): number | null {
  if (index === 0) return 0;
  const at = entries.findIndex((entry) => entry.index >= index);
  if (at < 0 || entries[entries.length - 1].index !== last || entries[at].term === 0) return null;
  return entries[at].index === index || at > 0 ? entries[at].term : null;
}

export function lastEntry(state: TracedState): EntryId | null {
  const term = termAt(state, state.last);
  return term === null ? null : { index: state.last, term };
}

/** The node's log after `index`, without data. */
function logFrom(state: TracedState, index: number): Log | null {
  const first = termAt(state, index);
  if (first === null || state.last - index > MAX_ENTRIES) return null;
  const entries: Entry[] = [];
  for (let next = index + 1; next <= state.last; next++) {
    const term = termAt(state, next);
    if (term === null) return null;
    entries.push(entryAt(proposal(NO_BYTES), next, term));
  }
  return Log.of(index === 0 ? ORIGIN : { index, term: first }, entries);
}

/** Steps a follower with the node's term and vote. Returns null if the reducer objects to the message. */
function runReducer(
  { before, node: id }: TracedStep,
  log: Log,
  request: RequestVote | Append,
): { readonly node: Node; readonly reply: PeerMessage | undefined; readonly text: string } | null {
  if (request.to !== id || request.from === id) return null;
  const fresh = bootstrap({ id, options: DEFAULT_OPTIONS }, [id, request.from]);
  if (E.isLeft(fresh)) return null;
  const commit = log.snapshot.index;
  const vote = before.vote === 0 ? O.none : O.some(before.vote);
  const state = { ...fresh.right, term: before.term, vote, log, commit, applied: commit, stable: log.last.index };
  const entries = "entries" in request ? request.entries : [];
  const plain = entries.map(({ index, term }) => entryAt(proposal(NO_BYTES), index, term));
  const [node, outbox] = reduce(state, request.type === "Append" ? { ...request, entries: plain } : request);
  if (outbox.some(({ type }) => type === "Refused" || type === "Fault")) return null;
  const replies: PeerMessage[] = [];
  forEachSent(outbox, (message) => {
    if (isFromPeer(message)) replies.push(message);
  });
  const reply = replies.at(0);
  return {
    node,
    reply,
    text: `from this state, node ${id} sends ${reply === undefined ? "nothing" : addressed(reply)}`,
  };
}
