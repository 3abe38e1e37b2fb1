// Tracks which effects of a node still await the host's report, such as `Persisted` after a write. `takeEffect` opens a
// request for each such effect, and `takeReport` closes the requests that an input answers. `overdue.ts` decides when
// an open request has waited too long.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { listsMember } from "../../../../core/install_snapshot.ts";
import type { Message, PeerMessage } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { Effect } from "../../../../core/outbox.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { Report } from "./mistake_facts.ts";
import type { TickClock } from "./waiting.ts";

/** These concern one peer of a leader, and end with its leadership. */
export const LEADER_REPORTS: readonly Report[] = ["newSnapshot", "snapshotStatus"];

/** Only the oldest unanswered request is reported, so a host that never answers need not fill the memory. */
const MAX_OPEN_REQUESTS = 1_000;

/** An effect that awaits the host's report. */
export interface Request {
  /** 0 if the report has no term. */
  readonly term: number;
  /** The index that the report must reach, or the peer that it must name. */
  readonly subject: number;
  /** When the node asked: the line, the number of its ticks so far, and the time. */
  readonly line: number;
  readonly tick: number;
  readonly at: number | null;
}

/** One node between two starts. */
export interface Incarnation {
  node: Node;
  readonly clock: TickClock;
  /** The time of its latest step. */
  at: number | null;
  /** The unanswered requests, oldest first. */
  readonly open: Map<Report, Request[]>;
  /** The kinds of report that the node has had in any of its incarnations. */
  readonly given: Set<Report>;
}

export function takeReport(incarnation: Incarnation, message: Message): void {
  switch (message.type) {
    case "Persisted":
      return closeUpTo(incarnation, "persisted", message.term, message.last.index);
    case "Applied":
      return closeUpTo(incarnation, "applied", 0, message.index);
    case "SnapshotAvailable":
      close(incarnation, "newSnapshot", ({ subject }) => listsMember(message, subject));
      return closeUpTo(incarnation, "restored", 0, message.index);
    case "SnapshotUnavailable":
      return close(incarnation, "restored", () => true);
    case "SnapshotStatus":
      return close(incarnation, "snapshotStatus", ({ subject }) => subject === message.peer);
    default: {
      if (!("from" in message) || message.from !== message.to) return;
      const report = ownReportOf(message);
      if (report !== null) closeUpTo(incarnation, report, message.term, indexOf(message));
    }
  }
}

function close(incarnation: Incarnation, report: Report, isAnswered: (request: Request) => boolean): void {
  incarnation.given.add(report);
  const requests = incarnation.open.get(report) ?? [];
  if (LEADER_REPORTS.includes(report)) {
    incarnation.open.set(report, requests.filter((request) => !isAnswered(request)));
  } else {
    // The other reports arrive in order.
    while (requests.length > 0 && isAnswered(requests[0])) requests.shift();
  }
}

/** A host may merge reports, so each one also answers the earlier requests. */
function closeUpTo(incarnation: Incarnation, report: Report, term: number, index: number): void {
  close(incarnation, report, (request) => request.term < term || (request.term === term && request.subject <= index));
}

export function takeEffect(incarnation: Incarnation, effect: Effect, line: number): void {
  const addOnce = (report: Report, peer: NodeId): void => {
    const isOpen = incarnation.open.get(report)?.some(({ subject }) => subject === peer);
    if (!isOpen) addRequest(incarnation, report, { term: 0, subject: peer, line });
  };
  switch (effect.type) {
    case "Persist":
      return takePersist(incarnation, effect, line);
    case "Apply":
      return addRequest(incarnation, "applied", { term: 0, subject: effect.entries.at(-1)?.index ?? 0, line });
    case "RestoreSnapshot":
      return addRequest(incarnation, "restored", { term: 0, subject: effect.snapshot.index, line });
    case "SnapshotWanted":
      return addOnce("newSnapshot", effect.to);
    case "Send":
      if (effect.message.type === "InstallSnapshot") addOnce("snapshotStatus", effect.message.to);
  }
}

function takePersist(
  incarnation: Incarnation,
  { snapshot, then }: Extract<Effect, { type: "Persist" }>,
  line: number,
): void {
  // A snapshot supersedes whatever the state machine still had to do.
  if (O.isSome(snapshot)) {
    incarnation.open.delete("applied");
    incarnation.open.delete("restored");
  }
  for (const message of then) {
    if (message.type === "Persisted") {
      addRequest(incarnation, "persisted", { term: message.term, subject: message.last.index, line });
    } else if (message.to === message.from) {
      const report = ownReportOf(message);
      if (report !== null) addRequest(incarnation, report, { term: message.term, subject: indexOf(message), line });
    }
  }
}

export function addRequest(
  incarnation: Incarnation,
  report: Report,
  asked: Pick<Request, "line" | "subject" | "term">,
): void {
  const { line, subject, term } = asked;
  const requests = entryOf(incarnation.open, report, (): Request[] => []);
  const request = { term, subject, line, tick: incarnation.clock.ticks, at: incarnation.at };
  const merged = LEADER_REPORTS.includes(report) ? request : absorbEarlier(requests, request);
  if (requests.length === MAX_OPEN_REQUESTS) requests.pop();
  requests.push(merged);
}

/**
 * Removes the latest `requests` that `request` absorbs: those of the same tick, which bounds the list, and those whose
 * entries it replaces. The result has the new subject, and the line and the time of the oldest absorbed request.
 */
function absorbEarlier(requests: Request[], request: Request): Request {
  const { subject, term, tick } = request;
  const isAbsorbed = (earlier: Request): boolean =>
    earlier.term === term && (earlier.tick === tick || earlier.subject > subject);
  const kept = requests.findLastIndex((earlier) => !isAbsorbed(earlier)) + 1;
  const oldest = requests.splice(kept).at(0);
  return oldest === undefined ? request : { ...oldest, subject };
}

function ownReportOf({ type }: PeerMessage): Report | null {
  if (type === "AppendResponse") return "ownAcknowledgement";
  if (type === "RequestVoteResponse") return "ownVote";
  return type === "RequestPreVoteResponse" ? "ownPreVote" : null;
}

function indexOf(message: PeerMessage): number {
  return message.type === "AppendResponse" ? message.index : 0;
}
