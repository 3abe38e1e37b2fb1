// Handler hints about a follower's answers to appends (see `handlers.ts`).
//
// A follower that has acknowledged an index must accept the same leader's later append after that index. If it rejects
// one, it has damaged its log in between, and the appends that it accepted meanwhile suggest how.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { Call, Report, RunOverview } from "./run_overview.ts";
import type { Append } from "../../../../core/message.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import type { FoundHint, HintFacts, WrongRejectionKind } from "./hint_facts.ts";
import type { Quote } from "../../events/notes.ts";

/** An append that a follower should have accepted. */
export interface Rejection extends FoundHint<HintFacts<WrongRejectionKind>> {
  readonly line: number;
}

/** What a follower has acknowledged in one term. A line is 0 if there is none. */
interface TermProgress {
  readonly term: number;
  /** The highest acknowledged index, and its line. */
  acked: number;
  ackLine: number;
  /** The line of the latest accepted append since then that ends before that index. */
  shorterLine: number;
}

/** An accepted append had an entry at an index where the follower already held one. */
interface Overlap {
  readonly line: number;
  readonly index: number;
  /** Whether the two entries have different terms. */
  readonly isConflict: boolean;
}

/** Reports the node's acknowledgements that claim too much, and returns its wrong rejections. */
export function checkAppends(node: NodeId, calls: LazyList<Call>, run: RunOverview, report: Report): Rejection[] {
  const follower = new FollowerLog(node, run.snapshots.get(calls.get(0).request.to) ?? [], run, report);
  for (const call of calls) follower.take(call);
  return follower.rejections;
}

/** What a follower's answers so far show about its log. */
class FollowerLog {
  readonly rejections: Rejection[] = [];
  #progress: TermProgress = { term: 0, acked: 0, ackLine: 0, shorterLine: 0 };
  #commit = 0;
  /** By index, the terms of the entries that it has accepted since its latest snapshot. */
  #heldTerms: number[] = [];
  /** By index, the line on which it first accepted the entry that it holds there. */
  readonly #firstAckLines: number[] = [];
  /** The latest overlap. A conflict stays until the follower shows that it has resolved it. */
  #overlap: Overlap | null = null;
  /** The number of snapshots that it has got so far, and the line of the latest. */
  #snapshotCount = 0;
  #snapshotLine = 0;

  constructor(
    readonly node: NodeId,
    readonly snapshotLines: readonly number[],
    readonly run: RunOverview,
    readonly report: Report,
  ) {}

  take({ line, reply, request }: Call): void {
    this.#takeSnapshotsBefore(line);
    if (request.type === "InstallSnapshot") this.#commit = Math.max(this.#commit, request.snapshot.index);
    if (request.type !== "Append" || request.term < this.#progress.term || reply.term > request.term) return;

    const isFirstOfTerm = request.term > this.#progress.term;
    if (isFirstOfTerm) this.#progress = { term: request.term, acked: 0, ackLine: 0, shorterLine: 0 };
    if (reply.isPositive) this.#takeAccepted({ line, reply, request });
    // A follower may reject the request that raises its term.
    else if (!isFirstOfTerm && this.#mustAccept(request.prev)) this.#addRejection(request.prev.index, line);
  }

  /** A snapshot may replace the whole log, so the appends before it explain no later rejection. */
  #takeSnapshotsBefore(line: number): void {
    while (this.snapshotLines[this.#snapshotCount] < line) {
      this.#snapshotLine = this.snapshotLines[this.#snapshotCount++];
      this.#heldTerms = [];
      this.#overlap = null;
    }
  }

  #takeAccepted({ line, reply, request }: Call<Append>): void {
    const progress = this.#progress;
    const end = request.prev.index + request.entries.length;
    const match = (reply.match ?? -Infinity) - this.run.matchOffset;
    if (end > 0 && match > Math.max(end, progress.acked, this.#commit)) {
      this.report({
        facts: { kind: "wrong-ack", node: this.node, match, end },
        key: line,
        quotes: [[line, "the append"]],
      });
    }

    this.#store(request, line);
    if (end >= progress.acked) this.#progress = { term: progress.term, acked: end, ackLine: line, shorterLine: 0 };
    else progress.shorterLine = line;
    this.#commit = Math.max(this.#commit, request.commit);
  }

  #store(append: Append, line: number): void {
    // A later match shows that the node stored the overlapping entries correctly.
    if (this.#overlap?.isConflict && append.prev.index >= this.#overlap.index) this.#overlap = null;
    for (const { index, term } of append.entries) {
      const heldTerm = this.#heldTerms[index] ?? this.#termWrittenAsLeader(append, index);
      if (heldTerm !== undefined && !this.#overlap?.isConflict) {
        this.#overlap = { line, index, isConflict: heldTerm !== term };
      }
      if (this.#heldTerms[index] !== term) this.#firstAckLines[index] = line;
      this.#heldTerms[index] = term;
    }
  }

  /** The term of the entry that the append's receiver wrote at this index while it led an earlier term, if any. */
  #termWrittenAsLeader(append: Append, index: number): number | undefined {
    const term = this.run.written.get(append.to)?.[index];
    return term !== undefined && term < append.term && this.#snapshotLine === 0 ? term : undefined;
  }

  /** Whether the follower certainly holds the entry before an append. It may have compacted committed entries. */
  #mustAccept(prev: EntryId): boolean {
    const { acked, ackLine } = this.#progress;
    const isWellFormed = (prev.index === 0) === (prev.term === 0);
    return isWellFormed && this.#commit <= prev.index && prev.index <= acked && ackLine >= this.#snapshotLine;
  }

  #addRejection(prev: number, line: number): void {
    const { node, run: { group } } = this;
    const { acked, ackLine } = this.#progress;
    const { kind, quote } = this.#likelyDamage(prev);
    const since = this.#firstAckLines[prev] ?? 0;
    const mayHaveRestarted = prev > 0 && group.mayRestart(node, since, line);
    this.rejections.push({
      facts: { kind, node, prev, mayHaveRestarted, hasCompacted: group.compacts(node, since, line) },
      line,
      quotes: [quote, [prev === 0 ? 0 : ackLine, `it acknowledges index ${acked}`], [line, "it rejects the append"]],
    });
  }

  /** How the follower has probably damaged its log, and the append that did it. A quote of line 0 is not shown. */
  #likelyDamage(prev: number): { readonly kind: WrongRejectionKind; readonly quote: Quote } {
    const { shorterLine } = this.#progress;
    const overlap = this.#overlap;
    if (shorterLine > 0) {
      return { kind: "entries-truncated", quote: [shorterLine, "it accepts an append that ends earlier"] };
    }
    if (overlap?.isConflict) {
      const note = `it accepts an entry that conflicts with its own at index ${overlap.index}`;
      return { kind: "conflict-kept", quote: [overlap.line, note] };
    }
    if (overlap !== null && prev > 0) {
      return { kind: "entries-duplicated", quote: [overlap.line, "it accepts entries that it already has"] };
    }
    return { kind: "match-rejected", quote: [0, ""] };
  }
}
