// Watches for inputs from a host that contradict what the node has asked of it: a `Persisted` for a write that was
// never requested or that overtakes an earlier one, an `Applied` or a snapshot beyond the committed entries, and a
// reused read context. It also reports every input that the reducer itself objects to, with `Refused` or `Fault`.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Applied, Persisted, ReadIndex, SnapshotAvailable } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { Effect, Fault, Refused } from "../../../../core/outbox.ts";
import { isFromPeer } from "../../../../core/message_origin.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { isTooLong, msBetween } from "./waiting.ts";
import { type Finding, Findings, type HostStep, type Watcher } from "./watcher.ts";

/** For at least this many lines after a write, a late `Persisted` is distinguished from an invented one. */
const REMEMBERED_LINES = 10_000;

/**
 * A node's first reads are remembered, because a counter begins again after a restart, and so are its latest ones. This
 * is the number of each.
 */
const REMEMBERED_READS = 5_000;

interface Read {
  /** The line of the start that precedes it. */
  readonly startLine: number;
  readonly ticket: number;
  readonly line: number;
}

/** One node between two starts. */
interface Incarnation {
  readonly startLine: number;
  /** Whether the log begins while the node is running, so that a report may answer a request from before the log. */
  readonly isResumed: boolean;
  /** By the key of each expected `Persisted`, the line that asks for it. Oldest first. */
  readonly writes: Map<string, number>;
  /** The writes up to this line have been dropped from `writes`. */
  forgottenUpTo: number;
  /** The line that asked for the latest reported write, and the line of that report. */
  persisted: { readonly request: number; readonly line: number };
  /** The highest index that the state machine was given. */
  offered: number;
  /** The latest `Applied`. Its line is 0 if there is none. */
  applied: { readonly index: number; readonly line: number };
  /** The first `Fault`, after which the host must stop the node, and the number of ticks since then. */
  fault: { readonly line: number; readonly at: number | null; ticks: number } | null;
}

export class WrongReports implements Watcher {
  readonly #findings = new Findings();
  readonly #incarnations = new Map<NodeId, Incarnation>();
  /** For each node, its forwarded reads by their context. */
  readonly #reads = new Map<NodeId, Map<string, Read>>();

  started({ commit, id }: Node, startLine: number, isResumed: boolean): void {
    const persisted = { request: 0, line: 0 };
    const applied = { index: 0, line: 0 };
    this.#incarnations.set(id, {
      startLine,
      isResumed,
      writes: new Map(),
      forgottenUpTo: 0,
      persisted,
      offered: commit,
      applied,
      fault: null,
    });
  }

  stepped(step: HostStep): void {
    const { after, before, line, message, outbox } = step;
    const incarnation = this.#incarnations.get(after.id);
    if (incarnation === undefined) return;
    const [head] = outbox;
    if (head?.type === "Refused" || head?.type === "Fault") return this.#takeObjection(incarnation, head, step);
    if (message.type === "Persisted") this.#takePersisted(incarnation, after.id, message, line);
    if (message.type === "Applied") this.#takeApplied(incarnation, before, message, line);
    if (message.type === "SnapshotAvailable") this.#takeSnapshot(incarnation, before, message, line);
    if (message.type === "Tick") this.#takeTick(incarnation, step);
    for (const effect of outbox) recordRequest(incarnation, effect, line);
    if (message.type === "ReadIndex" && outbox.some(forwardsRead)) {
      this.#takeForwardedRead(incarnation, after.id, message, line);
    }
  }

  finish(): readonly Finding[] {
    return this.#findings.all;
  }

  #takeTick({ fault }: Incarnation, { after, at, line }: HostStep): void {
    if (fault === null) return;
    fault.ticks++;
    if (!isTooLong({ ticks: fault.ticks, ms: msBetween(fault.at, at) }, after)) return;
    const mistake = { kind: "runs-after-fault", node: after.id } as const;
    this.#findings.add(mistake, [fault.line, "the Fault"], [line, "the node still gets ticks"]);
  }

  #takeObjection(
    incarnation: Incarnation,
    { reason, type }: Fault | Refused,
    { at, before, line, message }: HostStep,
  ): void {
    if (type === "Fault") incarnation.fault ??= { line, at, ticks: 0 };
    const lacksApplied = reason.type === "CompactBeyondApplied" && incarnation.applied.line === 0;
    // The other watchers report what restarts and snapshots have done, and their hints come first.
    const past = { isAtStart: false, mayHaveRestarted: true, mayHaveOverwritten: false, mayHaveSnapshot: false };
    const peer = isFromPeer(message) ? message.from : undefined;
    const facts = { node: before.id, input: message.type, effect: type, reason, type: reason.type, lacksApplied };
    this.#findings.add({ kind: "objection", ...facts, ...past, peer }, [line, "the input"]);
  }

  #takePersisted(incarnation: Incarnation, id: NodeId, message: Persisted, line: number): void {
    const { persisted, writes } = incarnation;
    const request = writes.get(keyOf(message));
    if (request === undefined) {
      if (!incarnation.isResumed) this.#findings.add({ kind: "persisted-made-up", node: id }, [line, "the report"]);
    } else if (request < persisted.request) {
      this.#findings.add(
        { kind: "persisted-out-of-order", node: id },
        [request, "the earlier write"],
        [persisted.request, "the later write"],
        [persisted.line, "the later write is reported first"],
        [line, "the earlier write is reported"],
      );
    } else {
      incarnation.persisted = { request, line };
      forgetOldWrites(incarnation, request);
    }
  }

  #takeApplied(incarnation: Incarnation, { id }: Node, { index }: Applied, line: number): void {
    const { applied, offered } = incarnation;
    if (index > offered) {
      this.#findings.add({ kind: "applied-too-far", node: id, index, offered }, [line, "the report"]);
    } else if (index < applied.index) {
      this.#findings.add(
        { kind: "applied-out-of-order", node: id, index, previous: applied.index },
        [applied.line, "the later entry"],
        [line, "the earlier entry"],
      );
    } else {
      incarnation.applied = { index, line };
    }
  }

  #takeSnapshot({ offered }: Incarnation, { id, log }: Node, { index, term }: SnapshotAvailable, line: number): void {
    const facts = { node: id, snapshot: { index, term } };
    if (index > offered) {
      this.#findings.add({ kind: "snapshot-too-far", ...facts, offered }, [line, "the snapshot"]);
    } else if (log.knows(index) && log.termAt(index) !== term) {
      const entryTerm = log.termAt(index);
      this.#findings.add({ kind: "snapshot-of-wrong-term", ...facts, entryTerm }, [line, "the snapshot"]);
    }
  }

  #takeForwardedRead(incarnation: Incarnation, id: NodeId, { context, ticket }: ReadIndex, line: number): void {
    const { isResumed, startLine } = incarnation;
    const reads = entryOf(this.#reads, id, () => new Map<string, Read>());
    forgetMiddleReads(reads);
    const first = entryOf(reads, context.join(), () => ({ startLine, ticket, line }));
    // With the same ticket, it may be a retry. Tickets begin again after a restart, which no request survives.
    if (first.ticket === ticket && (first.startLine === startLine || isResumed)) return;
    const mistake = { kind: "read-context-reused", node: id } as const;
    this.#findings.add(mistake, [first.line, "the first read"], [line, "the second read"]);
  }
}

/** Records what the effect asks of the host, and so which reports the host may give later. */
function recordRequest(incarnation: Incarnation, effect: Effect, line: number): void {
  if (effect.type === "Apply") incarnation.offered = Math.max(incarnation.offered, effect.entries.at(-1)?.index ?? 0);
  if (effect.type !== "Persist") return;
  if (O.isSome(effect.snapshot)) incarnation.offered = effect.snapshot.value.index;
  const expected = effect.then.at(-1);
  if (expected?.type === "Persisted") entryOf(incarnation.writes, keyOf(expected), () => line);
}

function forwardsRead(effect: Effect): boolean {
  return effect.type === "Send" && effect.message.type === "ForwardedReadIndex";
}

/** Works in batches, so it keeps between one and two times `REMEMBERED_LINES`. */
function forgetOldWrites(incarnation: Incarnation, latestRequest: number): void {
  if (latestRequest < incarnation.forgottenUpTo + 2 * REMEMBERED_LINES) return;
  incarnation.forgottenUpTo = latestRequest - REMEMBERED_LINES;
  for (const [key, line] of incarnation.writes) {
    if (line > incarnation.forgottenUpTo) break;
    incarnation.writes.delete(key);
  }
}

/** Keeps the first and the latest `REMEMBERED_READS`, once as many lie between them. */
function forgetMiddleReads(reads: Map<string, Read>): void {
  if (reads.size !== 3 * REMEMBERED_READS) return;
  for (const key of [...reads.keys()].slice(REMEMBERED_READS, -REMEMBERED_READS)) reads.delete(key);
}

function keyOf({ last, term }: Persisted): string {
  return `${term} ${last.index} ${last.term}`;
}
