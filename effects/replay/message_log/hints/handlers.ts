// Compares the answers of each node's RPC handlers with what its earlier answers show about its term, vote and log.
//
// These hints argue from the order of one node's lines. They are not violations, because threads may log in another
// order than they run, and a node may restart without a line that says so.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage, RequestVote } from "../../../../core/message.ts";
import { describePosition, isNewer } from "../../checks/safety/leader_logs.ts";
import type { LazyList } from "../../common/lazy_list.ts";
import { isFromPeer } from "../../common/message_origin.ts";
import { pushTo } from "../../common/push_to.ts";
import { GAPS } from "../gaps.ts";
import { HeldEntries } from "../../common/held_entries.ts";
import { type Events, type Hint, type LogEvent, type LogGroup, messageOf, type Reply } from "../log_event.ts";
import { entryOf } from "../../common/entry_of.ts";
import { hasFailed, hint, isFromLeader, nodesIn, type Quote } from "./hint.ts";

/** The kinds of these hints, the most likely root cause first, each with its usual cause. */
const CAUSES = {
  "term-decreases":
    "The handler does not reject a request with a lower term, or adopts that term. Or the node restarted, and had not persisted currentTerm.",
  "misplaced-entries":
    "The leader must send its entries from prevLogIndex + 1 on. If it does, the entries' own index counts from another base.",
  "wrong-last-entry":
    "lastLogIndex and lastLogTerm must describe the candidate's last entry. If they do, its AppendEntries handler stores entries twice or at the wrong index.",
  "wrong-prev-term":
    "prevLogTerm must be the term of the leader's entry at prevLogIndex: not its current term, and not that of its last entry.",
  "conflict-kept":
    "A follower must delete an entry whose term differs from the leader's, and all that follow it, before it appends.",
  "entries-duplicated":
    "A follower must store each entry at prevLogIndex plus its position, and skip the entries that it already has. If it does, its check of prevLogIndex is wrong.",
  "entries-truncated":
    "A follower may delete entries only from the first one whose term conflicts. A delayed append or a heartbeat must not shorten its log, nor add entries a second time.",
  "match-rejected":
    "The follower's check of prevLogIndex is off by one or fails for an empty log, or it did not store the entries that it accepted, or lost them in a restart.",
  "wrong-ack":
    "A follower must acknowledge prevLogIndex plus the number of entries. The rest of its log may differ from the leader's.",
  "term-not-adopted": "A node must set currentTerm and become a follower on any request with a higher term.",
  "vote-not-cleared":
    "votedFor must be cleared whenever the term rises. If it is, the up-to-date check refuses a log that qualifies.",
  "vote-refused":
    "The up-to-date check is reversed or rejects an equal log. A candidate qualifies if its last term is higher, or equal with at least the same index.",
  "term-not-raised": "A candidate must increment currentTerm for each new election.",
} as const;

type Kind = keyof typeof CAUSES;

export function isHandlerHint({ kind }: Pick<Hint, "kind">): boolean {
  return kind in CAUSES;
}

interface Call<M = PeerMessage> {
  readonly request: M;
  readonly reply: Reply;
  readonly line: number;
}

/** An append that a follower should have accepted, with the cause that its earlier appends suggest. */
interface Rejection {
  readonly kind: Kind;
  readonly line: number;
  readonly text: string;
  readonly quotes: readonly Quote[];
}

/** Reports one observation. A hint needs `min` of them with different `key`s. */
type Report = (kind: Kind, min: number, key: unknown, message: string, quotes: readonly Quote[]) => void;

export function findHandlerHints(group: LogGroup): readonly Hint[] {
  const calls = callsByNode(group.events);
  if (calls.size === 0) return [];
  const found = new Map<Kind, { readonly keys: Set<unknown>; readonly first: Hint; readonly min: number }>();
  const report: Report = (kind, min, key, message, quotes) =>
    entryOf(found, kind, () => ({ keys: new Set(), first: hint(kind, message, quotes, CAUSES[kind]), min })).keys.add(
      key,
    );
  const run = new Run(group);
  checkPositions(run, report);
  checkEntryIndexes(group, report);
  const rejections: Rejection[] = [];
  for (const [node, own] of calls) {
    const name = nodesIn(group, node);
    checkTerms(name, own, report);
    checkAppends(name, own, run, report, rejections);
    checkVotes(name, own, run, report);
  }
  // Later rejections follow retries, which look like other causes.
  const [first] = rejections.sort((a, b) => a.line - b.line);
  if (first !== undefined) {
    for (const { line } of rejections) {
      report(first.kind, first.kind === "entries-truncated" ? 1 : 2, line, first.text, first.quotes);
    }
  }
  return Object.keys(CAUSES).flatMap((kind) => {
    const one = found.get(kind as Kind);
    return one !== undefined && one.keys.size >= one.min ? [one.first] : [];
  }).slice(0, 1);
}

function callsByNode(events: Events): ReadonlyMap<NodeId, LazyList<Call>> {
  const indexes = new Map<NodeId, number[]>();
  events.forEach((event, i) => void (callOf(event) !== null && pushTo(indexes, event.node, i)));
  return new Map([...indexes].map(([node, own]) => [node, events.select(own).map(callOf) as LazyList<Call>]));
}

function callOf({ happened, line }: LogEvent): Call | null {
  if (!("message" in happened) || happened.reply === undefined || !isFromPeer(happened.message)) return null;
  return happened.message.type === "RequestPreVote" ? null : { request: happened.message, reply: happened.reply, line };
}

/** What all messages of a group show together. */
class Run {
  readonly leaders = new Map<number, NodeId>();
  readonly candidates = new Map<number, Set<NodeId>>();
  /** For each node, the terms in which it got a vote or led. It may hold entries of those that it never sent. */
  readonly supported = new Map<NodeId, Set<number>>();
  /** By node and index, the term of each entry that the node wrote and sent as leader. */
  readonly written = new Map<NodeId, number[]>();
  /** For each node, the lines on which it gets a snapshot, with or without an answer. */
  readonly snapshots = new Map<NodeId, number[]>();
  /** The least by which a reported match index exceeds the end of its append, which is the field's convention. */
  matchOffset = Infinity;
  /** The first vote request of the lowest term. */
  readonly firstCampaign: RequestVote | undefined;

  constructor(readonly group: LogGroup) {
    for (const event of group.events) {
      const [message, { happened }] = [messageOf(event), event];
      if (message === null) continue;
      if (message.type === "RequestVote") {
        entryOf(this.candidates, message.term, () => new Set()).add(message.from);
        if (message.term < (this.firstCampaign?.term ?? Infinity)) this.firstCampaign = message;
      }
      if (message.type === "InstallSnapshot" && "message" in happened) pushTo(this.snapshots, message.to, event.line);
      if (isFromLeader(message)) this.leaders.set(message.term, message.from);
      for (const { index, term } of message.type === "Append" ? message.entries : []) {
        if (term === message.term) entryOf(this.written, message.from, () => [])[index] ??= term;
      }
      const reply = "message" in happened ? happened.reply : undefined;
      if (message.type === "RequestVoteResponse" ? message.granted : isFromLeader(message)) {
        entryOf(this.supported, isFromLeader(message) ? message.from : message.to, () => new Set()).add(message.term);
      }
      if (message.type === "Append" && message.entries.length > 0 && reply?.isPositive && reply.match !== null) {
        this.matchOffset = Math.min(this.matchOffset, reply.match - message.prev.index - message.entries.length);
      }
    }
  }
}

function checkTerms(node: string, calls: LazyList<Call>, report: Report): void {
  let [highest, previous]: (Call | undefined)[] = [];
  for (const call of calls) {
    const { line, reply, request } = call;
    const known = highest?.reply.term ?? 0;
    const isObeyed = reply.isPositive && request.term < known && reply.term <= request.term;
    if (highest !== undefined && (isObeyed || (reply.term > 0 && reply.term < known))) {
      const what = isObeyed ? `accepts a request of term ${request.term}` : `answers in term ${reply.term}`;
      // Separate messages are logged on arrival, and the handlers may overtake each other.
      report("term-decreases", reply.isOnSameLine ? 1 : 2, line, `${node} ${what} after it was in term ${known}`, [
        [highest.line, `it answers in term ${known}`],
        [line, `it ${what}`],
      ]);
    }
    // Some handlers answer with the term that they had before the request, so only a second answer counts.
    if (
      previous !== undefined && isFromLeader(previous.request) && reply.term > 0 && reply.term < previous.request.term
    ) {
      report(
        "term-not-adopted",
        2,
        line,
        `${node} stays in term ${reply.term} after a leader of term ${previous.request.term} has reached it`,
        [
          [previous.line, "the leader's request"],
          [line, `it still answers in term ${reply.term}`],
        ],
      );
    }
    if (reply.term > known) highest = call;
    previous = call;
  }
}

function checkAppends(
  node: string,
  calls: LazyList<Call>,
  run: Run,
  report: Report,
  rejections: Rejection[],
): void {
  /** In the current term: the highest acknowledged index, and the latest accepted append that ends before it. */
  let [term, acked, ackLine, shorterLine, commit] = [0, 0, 0, 0, 0];
  /** The terms of the entries that the node has accepted, and the latest append that covered one of them again. */
  const held: number[] = [];
  let overlap: { readonly line: number; readonly index: number; readonly isConflict: boolean } | null = null;
  const snapshots = run.snapshots.get(calls.get(0).request.to) ?? [];
  let [snapshotCount, snapshotLine] = [0, 0];
  for (const { line, reply, request } of calls) {
    // A snapshot may replace the whole log, so the appends before it explain no later rejection.
    while (snapshots[snapshotCount] < line) {
      [snapshotLine, held.length, overlap] = [snapshots[snapshotCount++], 0, null];
    }
    if (request.type === "InstallSnapshot") commit = Math.max(commit, request.snapshot.index);
    if (request.type !== "Append") continue;
    const [{ prev }, end] = [request, request.prev.index + request.entries.length];
    if (request.term < term || reply.term > request.term) continue;
    const isFirst = request.term > term;
    if (isFirst) [term, acked, ackLine, shorterLine] = [request.term, 0, 0, 0];
    if (reply.isPositive) {
      const match = (reply.match ?? -Infinity) - run.matchOffset;
      if (match > Math.max(end, acked, commit) && end > 0) {
        const text = `${node} reports a match up to index ${match} for an append that ends at index ${end}`;
        report("wrong-ack", 1, line, text, [[line, "the append"]]);
      }
      // A later match shows that the node stored the overlapping entries correctly.
      if (overlap?.isConflict && prev.index >= overlap.index) overlap = null;
      for (const { index, term } of request.entries) {
        const written = run.written.get(request.to)?.[index] ?? Infinity;
        const own = held[index] ?? (written < request.term && snapshotLine === 0 ? written : undefined);
        if (own !== undefined && !overlap?.isConflict) overlap = { line, index, isConflict: own !== term };
        held[index] = term;
      }
      if (end >= acked) [acked, ackLine, shorterLine] = [end, line, 0];
      else shorterLine = line;
      commit = Math.max(commit, request.commit);
    } else if (prev.index <= acked && prev.index >= commit && !isFirst && (prev.index === 0) === (prev.term === 0)) {
      // A follower may have compacted committed entries, and may reject the request that raises its term.
      if (ackLine < snapshotLine) continue;
      const text = prev.index === 0
        ? `${node} rejects an append that starts at the beginning of the log`
        : `${node} rejects an append after index ${prev.index}, although it has acknowledged that index in the same term`;
      const [kind, before]: readonly [Kind, Quote] = shorterLine > 0
        ? ["entries-truncated", [shorterLine, "it accepts an append that ends earlier"]]
        : overlap?.isConflict
        ? ["conflict-kept", [overlap.line, `it accepts an entry that conflicts with its own at index ${overlap.index}`]]
        : overlap !== null && prev.index > 0
        ? ["entries-duplicated", [overlap.line, "it accepts entries that it already has"]]
        : ["match-rejected", [0, ""]];
      const quotes: readonly Quote[] = [
        before,
        [prev.index === 0 ? 0 : ackLine, `it acknowledges index ${acked}`],
        [line, "it rejects the append"],
      ];
      rejections.push({ kind, line, text, quotes });
    }
  }
}

/** A refusal may be due to a campaign whose requests were all lost, so it must repeat after the last leader. */
function checkVotes(node: string, calls: LazyList<Call>, run: Run, report: Report): void {
  /** An upper bound on the node's last entry, unless it has led. */
  let last: EntryId = { index: 0, term: 0 };
  let vote: Call<RequestVote> | undefined;
  /** The terms of the unexplained refusals since the node's last vote. */
  const unexplained = new Set<number>();
  const refusals = new Map<string, number>();
  const id = calls.get(0).request.to;
  const ledTerms = [...run.supported.get(id) ?? []];
  const lastLeader = [...run.leaders.keys()].reduce((a, b) => Math.max(a, b), 0);
  for (const { line, reply, request } of calls) {
    const end = request.type === "Append"
      ? request.entries.at(-1) ?? request.prev
      : "snapshot" in request
      ? request.snapshot
      : last;
    if (reply.isPositive && isNewer(end, last)) last = end;
    if (request.type !== "RequestVote") continue;
    const { from, term } = request;
    if (reply.isPositive) {
      vote = { request, reply, line };
      unexplained.clear();
    }
    if (reply.isPositive || reply.term > term) continue;
    const [candidate, key] = [nodesIn(run.group, from), `${from} ${term}`];
    refusals.set(key, (refusals.get(key) ?? 0) + 1);
    if (refusals.get(key) === 5 && term >= lastLeader && !run.candidates.has(term + 1)) {
      const text =
        `${candidate} asks ${node} for its vote in term ${term} again and again, and never starts a later term`;
      report("term-not-raised", 1, line, text, [[line, "the fifth refusal"]]);
    }
    const mayBeNewer = isNewer(last, request.last) || ledTerms.some((led) => led >= request.last.term && led < term);
    const hasVoted = vote?.request.term === term || run.candidates.get(term)?.has(id);
    if (mayBeNewer || hasVoted || term <= lastLeader || reply.term < term || run.group.gap !== null) continue;
    const text =
      `${node} refuses ${candidate} in term ${term}, although it has not voted in that term and its log is not newer`;
    if (unexplained.add(term).size < (hasFailed(run.group) ? 3 : 5)) continue;
    // A check that rejects an equal log would have prevented the first vote too.
    const isStuck = run.supported.size > 0;
    report(isStuck ? "vote-not-cleared" : "vote-refused", 1, term, `${text}, as in the terms before`, [
      [vote?.line ?? 0, `its last vote, in term ${vote?.request.term}`],
      [line, "it refuses"],
    ]);
  }
}

/** A handler that trims its request before it is logged misplaces the entries of only some appends. */
function checkEntryIndexes({ events }: LogGroup, report: Report): void {
  const repeated = events.find(({ happened }) => "gap" in happened && happened.gap === GAPS.repeatedEntries);
  if (repeated !== undefined) {
    report("entries-duplicated", 1, 0, "a leader sends two entries with the same index", [[
      repeated.line,
      "the append",
    ]]);
  }
  const misplaced = events.filter(({ happened }) => "gap" in happened && happened.gap === GAPS.misplacedEntries);
  if (misplaced.length === 0) return;
  const appends = events.map(messageOf).filter((message) => message?.type === "Append" && message.entries.length > 0);
  if (2 * misplaced.length <= appends.length) return;
  const text = `in ${misplaced.length} of ${appends.length} appends, the entries do not start after the previous index`;
  report("misplaced-entries", 1, 0, text, [[misplaced.get(0).line, "the first one"]]);
}

/** Checks the positions that leaders and candidates report for their own logs. */
function checkPositions({ firstCampaign: first, group, leaders, supported }: Run, report: Report): void {
  /** By the leader's term and an index: the term of the entry there, and the line that shows it. */
  const terms = new Map<number, Map<number, { readonly term: number; readonly line: number }>>();
  const received = new HeldEntries();
  /** The nodes whose logs are known from their first entry on. */
  const known = new Set<NodeId>();
  // All nodes may start with the entries of the first candidate.
  const isInitial = ({ index, term }: EntryId): boolean => term === first?.last.term && index <= first.last.index;
  for (const event of group.events) {
    const [{ line }, message] = [event, messageOf(event)];
    if (message === null) continue;
    const { from, term, to } = message;
    if (message.type === "InstallSnapshot") received.add(to, message.snapshot);
    if (message.type === "Append" && (message.prev.term === 0 || isInitial(message.prev))) known.add(to).add(from);
    const own = message.type === "RequestVote" && leaders.get(term) === from ? [message.last] : [];
    for (const entry of message.type === "Append" ? message.entries : own) {
      if (entry.term > 0) {
        entryOf(entryOf(terms, term, () => new Map()), entry.index, () => ({ term: entry.term, line }));
      }
      if (message.type === "Append") received.add(to, entry);
    }
  }

  const firstTerm = first?.term ?? Infinity;
  for (const event of group.events) {
    const [{ line }, message] = [event, messageOf(event)];
    if (message === null) continue;
    const { from, term } = message;
    if (message.type === "RequestVote" && (group.gap === null || (message.last.term >= term && term > firstTerm))) {
      const { last } = message;
      const isKnown = isInitial(last) || received.has(from, last) || (!known.has(from) && last.term < term) ||
        last.term < firstTerm ||
        (last.term < term && (!leaders.has(last.term) || supported.get(from)?.has(last.term)) && last.index > 0);
      const text = `${nodesIn(group, from)} campaigns in term ${term} with a log that ends at ${
        describePosition(last)
      }, but it never got that entry`;
      if (!isKnown) report("wrong-last-entry", 1, line, text, [[line, "its request"]]);
    }
    if (message.type !== "Append" || message.prev.term === 0) continue;
    const { prev } = message;
    const shown = terms.get(term)?.get(prev.index);
    if (shown === undefined || shown.term === prev.term) continue;
    const text = `${
      nodesIn(group, from)
    } leads term ${term} and says that its entry at index ${prev.index} has term ${prev.term}, but that entry has term ${shown.term}`;
    report("wrong-prev-term", 1, line, text, [[shown.line, "it shows the entry"], [line, "it gives another term"]]);
  }
}
