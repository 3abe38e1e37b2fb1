// Compares the answers of each node's RPC handlers with what its earlier answers show about its term, vote and log.
//
// These hints argue from the order of one node's lines. They are not violations, because threads may log in another
// order than they run, and a node may restart without a line that says so.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage, RequestVote } from "../../../../core/message.ts";
import { isNewer } from "../../../checks/mod.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import { isFromLeader, isFromPeer } from "../../../../core/message_origin.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { HeldEntries } from "../../events/held_entries.ts";
import {
  type Events,
  handlerReplyOf,
  type LogEvent,
  type LogGroup,
  messageOf,
  type Reply,
} from "../../events/log_event.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { hasFailed, type NumberedGroup } from "./hint.ts";
import type { FoundHint, HintFacts, WrongRejectionKind } from "./hint_facts.ts";
import type { Quote } from "../../events/notes.ts";
import { HANDLER_HINTS } from "./kinds.ts";

interface Call<M = PeerMessage> {
  readonly request: M;
  readonly reply: Reply;
  readonly line: number;
}

/** An append that a follower should have accepted. */
interface Rejection extends FoundHint<HintFacts<WrongRejectionKind>> {
  readonly line: number;
}

/** Reports one observation. A hint needs `min` of them with different `key`s. */
type Report = (facts: HintFacts, min: number, key: unknown, quotes: readonly Quote[]) => void;

export function findHandlerHints(group: NumberedGroup): readonly FoundHint[] {
  const calls = callsByNode(group.events);
  if (calls.size === 0) return [];
  const found = new Map<string, { readonly keys: Set<unknown>; readonly first: FoundHint; readonly min: number }>();
  const report: Report = (facts, min, key, quotes) =>
    entryOf(found, facts.kind, () => ({ keys: new Set(), first: { facts, quotes }, min })).keys.add(key);
  const run = new Run(group);
  checkPositions(run, report);
  checkEntryIndexes(group, report);
  const rejections: Rejection[] = [];
  for (const [node, own] of calls) {
    checkTerms(node, own, run, report);
    checkAppends(node, own, run, report, rejections);
    checkVotes(node, own, run, report);
  }
  // Later rejections follow retries, which look like other causes.
  const [first] = rejections.sort((a, b) => a.line - b.line);
  if (first !== undefined) {
    for (const { line } of rejections) {
      report(first.facts, first.facts.kind === "entries-truncated" ? 1 : 2, line, first.quotes);
    }
  }
  return [...HANDLER_HINTS.keys()].flatMap((kind) => {
    const one = found.get(kind);
    return one !== undefined && one.keys.size >= one.min ? [one.first] : [];
  }).slice(0, 1);
}

function callsByNode(events: Events): ReadonlyMap<NodeId, LazyList<Call>> {
  const indexes = new Map<NodeId, number[]>();
  events.forEach((event, i) => {
    if (callOf(event) !== null) pushTo(indexes, event.node, i);
  });
  return new Map([...indexes].map(([node, own]) => [node, events.select(own).map(callOf) as LazyList<Call>]));
}

function callOf({ happened, line }: LogEvent): Call | null {
  if (happened.kind !== "message" || happened.reply === undefined || !isFromPeer(happened.message)) return null;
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

  constructor(readonly group: NumberedGroup) {
    for (const event of group.events) {
      const message = messageOf(event);
      const { happened } = event;
      if (message === null) continue;
      if (message.type === "RequestVote") {
        entryOf(this.candidates, message.term, () => new Set()).add(message.from);
        if (message.term < (this.firstCampaign?.term ?? Infinity)) this.firstCampaign = message;
      }
      if (message.type === "InstallSnapshot" && happened.kind === "message") {
        pushTo(this.snapshots, message.to, event.line);
      }
      if (isFromLeader(message)) this.leaders.set(message.term, message.from);
      if (message.type === "Append") {
        for (const { index, term } of message.entries) {
          if (term === message.term) entryOf(this.written, message.from, () => [])[index] ??= term;
        }
      }
      const reply = handlerReplyOf(event);
      if (message.type === "RequestVoteResponse" ? message.granted : isFromLeader(message)) {
        entryOf(this.supported, isFromLeader(message) ? message.from : message.to, () => new Set()).add(message.term);
      }
      if (message.type === "Append" && message.entries.length > 0 && reply?.isPositive && reply.match !== null) {
        this.matchOffset = Math.min(this.matchOffset, reply.match - message.prev.index - message.entries.length);
      }
    }
  }
}

function checkTerms(node: NodeId, calls: LazyList<Call>, { group }: Run, report: Report): void {
  let highest: Call | undefined;
  let previous: Call | undefined;
  for (const call of calls) {
    const { line, reply, request } = call;
    const known = highest?.reply.term ?? 0;
    const isObeyed = reply.isPositive && request.term < known && reply.term <= request.term;
    if (highest !== undefined && (isObeyed || (reply.term > 0 && reply.term < known))) {
      const term = isObeyed ? request.term : reply.term;
      const mayHaveRestarted = group.mayRestart(node, highest.line, line);
      // Separate messages are logged on arrival, and the handlers may overtake each other.
      const min = reply.isOnSameLine ? 1 : 2;
      report({ kind: "term-decreases", node, known, term, isObeyed, mayHaveRestarted }, min, line, [
        [highest.line, `it answers in term ${known}`],
        [line, `it ${isObeyed ? "accepts a request of" : "answers in"} term ${term}`],
      ]);
    }
    // Some handlers answer with the term that they had before the request, so only a second answer counts.
    if (
      previous !== undefined && isFromLeader(previous.request) && reply.term > 0 && reply.term < previous.request.term
    ) {
      report({ kind: "term-not-adopted", node, term: reply.term, leaderTerm: previous.request.term }, 2, line, [
        [previous.line, "the leader's request"],
        [line, `it still answers in term ${reply.term}`],
      ]);
    }
    if (reply.term > known) highest = call;
    previous = call;
  }
}

function checkAppends(
  node: NodeId,
  calls: LazyList<Call>,
  run: Run,
  report: Report,
  rejections: Rejection[],
): void {
  /** In the current term: the highest acknowledged index, and the latest accepted append that ends before it. */
  let term = 0;
  let acked = 0;
  let ackLine = 0;
  let shorterLine = 0;
  let commit = 0;
  /** The terms of the entries that the node has accepted, and the latest append that covered one of them again. */
  const held: number[] = [];
  /** By index, the line on which the node first accepted the entry that it holds there. */
  const firstAckLines: number[] = [];
  let overlap: { readonly line: number; readonly index: number; readonly isConflict: boolean } | null = null;
  const snapshots = run.snapshots.get(calls.get(0).request.to) ?? [];
  let snapshotCount = 0;
  let snapshotLine = 0;
  for (const { line, reply, request } of calls) {
    // A snapshot may replace the whole log, so the appends before it explain no later rejection.
    while (snapshots[snapshotCount] < line) {
      snapshotLine = snapshots[snapshotCount++];
      held.length = 0;
      overlap = null;
    }
    if (request.type === "InstallSnapshot") commit = Math.max(commit, request.snapshot.index);
    if (request.type !== "Append") continue;
    const { prev } = request;
    const end = request.prev.index + request.entries.length;
    if (request.term < term || reply.term > request.term) continue;
    const isFirst = request.term > term;
    if (isFirst) {
      term = request.term;
      acked = 0;
      ackLine = 0;
      shorterLine = 0;
    }
    if (reply.isPositive) {
      const match = (reply.match ?? -Infinity) - run.matchOffset;
      if (match > Math.max(end, acked, commit) && end > 0) {
        report({ kind: "wrong-ack", node, match, end }, 1, line, [[line, "the append"]]);
      }
      // A later match shows that the node stored the overlapping entries correctly.
      if (overlap?.isConflict && prev.index >= overlap.index) overlap = null;
      for (const { index, term } of request.entries) {
        const written = run.written.get(request.to)?.[index] ?? Infinity;
        const own = held[index] ?? (written < request.term && snapshotLine === 0 ? written : undefined);
        if (own !== undefined && !overlap?.isConflict) overlap = { line, index, isConflict: own !== term };
        if (held[index] !== term) firstAckLines[index] = line;
        held[index] = term;
      }
      if (end >= acked) {
        acked = end;
        ackLine = line;
        shorterLine = 0;
      } else shorterLine = line;
      commit = Math.max(commit, request.commit);
    } else if (prev.index <= acked && prev.index >= commit && !isFirst && (prev.index === 0) === (prev.term === 0)) {
      // A follower may have compacted committed entries, and may reject the request that raises its term.
      if (ackLine < snapshotLine) continue;
      let kind: WrongRejectionKind = "match-rejected";
      let before: Quote = [0, ""];
      if (shorterLine > 0) {
        kind = "entries-truncated";
        before = [shorterLine, "it accepts an append that ends earlier"];
      } else if (overlap?.isConflict) {
        kind = "conflict-kept";
        before = [overlap.line, `it accepts an entry that conflicts with its own at index ${overlap.index}`];
      } else if (overlap !== null && prev.index > 0) {
        kind = "entries-duplicated";
        before = [overlap.line, "it accepts entries that it already has"];
      }
      const quotes: readonly Quote[] = [
        before,
        [prev.index === 0 ? 0 : ackLine, `it acknowledges index ${acked}`],
        [line, "it rejects the append"],
      ];
      const since = firstAckLines[prev.index] ?? 0;
      const mayHaveRestarted = prev.index > 0 && run.group.mayRestart(node, since, line);
      const hasCompacted = run.group.compacts(node, since, line);
      rejections.push({ facts: { kind, node, prev: prev.index, mayHaveRestarted, hasCompacted }, line, quotes });
    }
  }
}

/** A refusal may be due to a campaign whose requests were all lost, so it must repeat after the last leader. */
function checkVotes(node: NodeId, calls: LazyList<Call>, run: Run, report: Report): void {
  /** An upper bound on the node's last entry, unless it has led. */
  let last: EntryId = { index: 0, term: 0 };
  let vote: Call<RequestVote> | undefined;
  /** The terms of the unexplained refusals since the node's last vote. */
  const unexplained = new Set<number>();
  const refusals = new Map<string, number>();
  const ledTerms = [...run.supported.get(node) ?? []];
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
    const key = `${from} ${term}`;
    const refusal = {
      candidate: from,
      voter: node,
      term,
      isEqual: !isNewer(request.last, last) && !isNewer(last, request.last),
    };
    refusals.set(key, (refusals.get(key) ?? 0) + 1);
    if (refusals.get(key) === 5 && term >= lastLeader && !run.candidates.has(term + 1)) {
      report({ kind: "term-not-raised", node: from, voter: node, term }, 1, line, [[line, "the fifth refusal"]]);
    }
    const mayBeNewer = isNewer(last, request.last) || ledTerms.some((led) => led >= request.last.term && led < term);
    const hasVoted = vote?.request.term === term || run.candidates.get(term)?.has(node);
    if (mayBeNewer || hasVoted || term <= lastLeader || reply.term < term || run.group.gap !== null) continue;
    if (unexplained.add(term).size < (hasFailed(run.group) ? 3 : 5)) continue;
    // A check that rejects an equal log would have prevented the first vote too.
    const isStuck = run.supported.size > 0;
    report({ kind: isStuck ? "vote-not-cleared" : "vote-refused", ...refusal }, 1, term, [
      [vote?.line ?? 0, `its last vote, in term ${vote?.request.term}`],
      [line, "it refuses"],
    ]);
  }
}

/** A handler that trims its request before it is logged misplaces the entries of only some appends. */
function checkEntryIndexes({ events }: LogGroup, report: Report): void {
  const hasRepeat = ({ happened }: LogEvent): boolean => happened.kind === "gap" && happened.gap === "repeatedEntries";
  const lengthOf = (event: LogEvent): number => {
    const message = messageOf(event);
    return message?.type === "Append" ? message.entries.length : 0;
  };
  const repeated = events.find(hasRepeat);
  if (repeated !== undefined) {
    const leader = messageOf(repeated)?.from;
    const hasFollowed = events.some((one) => one.line < repeated.line && one.node === leader && lengthOf(one) > 0);
    const dependsOnLength = events.some((one) => lengthOf(one) === 1) &&
      !events.some((one) => lengthOf(one) > 1 && !hasRepeat(one));
    report({ kind: "index-repeated", hasFollowed, dependsOnLength }, 1, 0, [[repeated.line, "the append"]]);
  }
  const misplaced = events.filter(({ happened }) => happened.kind === "gap" && happened.gap === "misplacedEntries");
  if (misplaced.length === 0) return;
  const appends = events.map(messageOf).filter((message) => message?.type === "Append" && message.entries.length > 0);
  if (2 * misplaced.length <= appends.length) return;
  const facts = { kind: "misplaced-entries", misplaced: misplaced.length, appends: appends.length } as const;
  report(facts, 1, 0, [[misplaced.get(0).line, "the first one"]]);
}

/** Checks the positions that leaders and candidates report for their own logs. */
function checkPositions({ firstCampaign: first, group, leaders, supported }: Run, report: Report): void {
  /** By the leader's term and an index: the term of the entry there, and the line that shows it. */
  const terms = new Map<
    number,
    Map<number, { readonly term: number; readonly line: number; readonly isFromCampaign: boolean }>
  >();
  const received = new HeldEntries();
  /** The nodes whose logs are known from their first entry on. */
  const known = new Set<NodeId>();
  // All nodes may start with the entries of the first candidate.
  const isInitial = ({ index, term }: EntryId): boolean => term === first?.last.term && index <= first.last.index;
  for (const event of group.events) {
    const { line } = event;
    const message = messageOf(event);
    if (message === null) continue;
    const { from, term, to } = message;
    if (message.type === "InstallSnapshot") received.add(to, message.snapshot);
    if (message.type === "Append" && (message.prev.term === 0 || isInitial(message.prev))) known.add(to).add(from);
    const own = message.type === "RequestVote" && leaders.get(term) === from ? [message.last] : [];
    for (const entry of message.type === "Append" ? message.entries : own) {
      if (entry.term > 0) {
        entryOf(
          entryOf(terms, term, () => new Map()),
          entry.index,
          () => ({ term: entry.term, line, isFromCampaign: own.length > 0 }),
        );
      }
      if (message.type === "Append") received.add(to, entry);
    }
  }

  const firstTerm = first?.term ?? Infinity;
  /** By node and term: the lowest index that an entry of its own can have, and the first line on which it leads. */
  const reigns = new Map<string, { firstOwn: number; line: number }>();
  for (const event of group.events) {
    const { line } = event;
    const message = messageOf(event);
    if (message === null) continue;
    const { from, term } = message;
    const reign = entryOf(reigns, `${from} ${term}`, () => ({ firstOwn: Infinity, line: 0 }));
    if (isFromLeader(message)) reign.line ||= line;
    const own = message.type === "Append" ? message.entries.find((one) => one.term === term)?.index : undefined;
    const next = message.type === "RequestVote" ? message.last.index + 1 : undefined;
    reign.firstOwn = Math.min(reign.firstOwn, own ?? next ?? Infinity);
    if (message.type === "RequestVote" && (group.gap === null || (message.last.term >= term && term > firstTerm))) {
      const { last } = message;
      const isKnown = isInitial(last) || received.has(from, last) || (!known.has(from) && last.term < term) ||
        last.term < firstTerm ||
        (last.term < term && (!leaders.has(last.term) || supported.get(from)?.has(last.term)) && last.index > 0);
      // If the node has written that entry as a leader, the entry is right, and the term of the campaign is wrong.
      const led = last.term >= term ? reigns.get(`${from} ${last.term}`) : undefined;
      if (led !== undefined && led.line > 0 && last.index >= led.firstOwn) {
        const terms = { known: last.term, term, mayHaveRestarted: group.mayRestart(from, led.line, line) };
        report({ kind: "term-decreases", node: from, ...terms, isObeyed: false, isCampaign: true }, 1, line, [
          [led.line, `it leads term ${last.term}`],
          [line, `it campaigns in term ${term}`],
        ]);
      } else if (!isKnown) {
        report({ kind: "wrong-last-entry", node: from, term, last }, 1, line, [[line, "its request"]]);
      }
    }
    if (message.type !== "Append" || message.prev.term === 0) continue;
    const { prev } = message;
    const shown = terms.get(term)?.get(prev.index);
    if (shown === undefined || shown.term === prev.term) continue;
    report(
      { kind: "wrong-prev-term", node: from, term, prev, entryTerm: shown.term, isFromCampaign: shown.isFromCampaign },
      1,
      line,
      [[
        shown.line,
        "it shows the entry",
      ], [line, "it gives another term"]],
    );
  }
}
