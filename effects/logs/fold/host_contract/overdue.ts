// Watches for effects that a host never answers (rules 2 to 5 and 7 of its contract). Each such effect is a request for
// a report, such as `Persisted` after a write. A wait is measured in the node's ticks, so ticks that come too fast can
// make a report look late. That is reported as a mistake of its own (rule 6).
//
// A slow disk looks like a forgotten report until the report arrives. So an effect counts only if it is still
// unanswered at the end of the log, or if the node restarts and never gets a report of that kind at all.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { listsMember } from "../../../../core/install_snapshot.ts";
import type { Message, PeerMessage } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { Effect } from "../../../../core/outbox.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { Report } from "./mistake_facts.ts";
import { REPORTS } from "./mistakes.ts";
import { isTooLong, msBetween, TickClock, toleratedTicks } from "./waiting.ts";
import type { Finding, HostStep, Watcher } from "./watcher.ts";

/** These concern one peer of a leader, and end with its leadership. */
const LEADER_REPORTS: readonly Report[] = ["newSnapshot", "snapshotStatus"];

/** Only the oldest unanswered request is reported, so a host that never answers need not fill the memory. */
const MAX_OPEN_REQUESTS = 1_000;

/** An effect that awaits the host's report. */
interface Request {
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
interface Life {
  node: Node;
  readonly clock: TickClock;
  /** The time of its latest step. */
  at: number | null;
  /** The unanswered requests, oldest first. */
  readonly open: Map<Report, Request[]>;
  /** The kinds of report that the node has had in any of its lives. */
  readonly given: Set<Report>;
}

interface Overdue extends Pick<Life, "given"> {
  readonly report: Report;
  readonly finding: Finding;
}

export class OverdueReports implements Watcher {
  readonly #lives = new Map<NodeId, Life>();
  readonly #beforeRestarts: Overdue[] = [];

  started(node: Node, line: number, isResumed: boolean): void {
    const previous = this.#lives.get(node.id);
    if (previous !== undefined) this.#beforeRestarts.push(...overdueIn(previous));
    const given = previous?.given ?? new Set();
    const life: Life = { node, clock: new TickClock(), at: null, open: new Map(), given };
    this.#lives.set(node.id, life);
    if (!isResumed && node.applied < node.commit) addRequest(life, "applied", { term: 0, subject: node.commit, line });
  }

  stepped({ after, at, before, line, message, outbox }: HostStep): void {
    const life = this.#lives.get(after.id);
    if (life === undefined) return;
    life.node = after;
    life.at = at;
    if (message.type === "Tick") life.clock.tick(at, line);
    takeReport(life, message);
    if (before.role === "leader" && after.role !== "leader") {
      // A request that is already overdue shows the mistake, whatever follows.
      this.#beforeRestarts.push(...overdueIn(life, LEADER_REPORTS));
      for (const report of LEADER_REPORTS) life.open.delete(report);
    }
    for (const effect of outbox) takeEffect(life, effect, line);
  }

  finish(): readonly Finding[] {
    const earlier = this.#beforeRestarts.filter(({ given, report }) => !given.has(report));
    return [...earlier, ...[...this.#lives.values()].flatMap((life) => overdueIn(life))].map(({ finding }) => finding);
  }
}

function takeReport(life: Life, message: Message): void {
  switch (message.type) {
    case "Persisted":
      return closeUpTo(life, "persisted", message.term, message.last.index);
    case "Applied":
      return closeUpTo(life, "applied", 0, message.index);
    case "SnapshotAvailable":
      close(life, "newSnapshot", ({ subject }) => listsMember(message, subject));
      return closeUpTo(life, "restored", 0, message.index);
    case "SnapshotUnavailable":
      return close(life, "restored", () => true);
    case "SnapshotStatus":
      return close(life, "snapshotStatus", ({ subject }) => subject === message.peer);
    default: {
      if (!("from" in message) || message.from !== message.to) return;
      const report = ownReportOf(message);
      if (report !== null) closeUpTo(life, report, message.term, indexOf(message));
    }
  }
}

function close(life: Life, report: Report, isAnswered: (request: Request) => boolean): void {
  life.given.add(report);
  const requests = life.open.get(report) ?? [];
  if (LEADER_REPORTS.includes(report)) {
    life.open.set(report, requests.filter((one) => !isAnswered(one)));
  } else {
    // The other reports arrive in order.
    while (requests.length > 0 && isAnswered(requests[0])) requests.shift();
  }
}

/** A host may merge reports, so each one also answers the earlier requests. */
function closeUpTo(life: Life, report: Report, term: number, index: number): void {
  close(life, report, (one) => one.term < term || (one.term === term && one.subject <= index));
}

function takeEffect(life: Life, effect: Effect, line: number): void {
  const addOnce = (report: Report, peer: NodeId): void => {
    const isOpen = life.open.get(report)?.some(({ subject }) => subject === peer);
    if (!isOpen) addRequest(life, report, { term: 0, subject: peer, line });
  };
  switch (effect.type) {
    case "Persist":
      return takePersist(life, effect, line);
    case "Apply":
      return addRequest(life, "applied", { term: 0, subject: effect.entries.at(-1)?.index ?? 0, line });
    case "RestoreSnapshot":
      return addRequest(life, "restored", { term: 0, subject: effect.snapshot.index, line });
    case "SnapshotWanted":
      return addOnce("newSnapshot", effect.to);
    case "Send":
      if (effect.message.type === "InstallSnapshot") addOnce("snapshotStatus", effect.message.to);
  }
}

function takePersist(life: Life, { snapshot, then }: Extract<Effect, { type: "Persist" }>, line: number): void {
  // A snapshot supersedes whatever the state machine still had to do.
  if (O.isSome(snapshot)) {
    life.open.delete("applied");
    life.open.delete("restored");
  }
  for (const message of then) {
    if (message.type === "Persisted") {
      addRequest(life, "persisted", { term: message.term, subject: message.last.index, line });
    } else if (message.to === message.from) {
      const report = ownReportOf(message);
      if (report !== null) addRequest(life, report, { term: message.term, subject: indexOf(message), line });
    }
  }
}

function addRequest(life: Life, report: Report, asked: Pick<Request, "line" | "subject" | "term">): void {
  const { line, subject, term } = asked;
  const requests = entryOf(life.open, report, (): Request[] => []);
  let request = { term, subject, line, tick: life.clock.ticks, at: life.at };

  // The new request absorbs those of the same tick, which bounds the list, and those whose entries it replaces. It keeps
  // the line and the time of the oldest.
  const canMerge = !LEADER_REPORTS.includes(report);
  while (canMerge && requests.length > 0) {
    const last = requests[requests.length - 1];
    const isAbsorbed = last.term === term && (last.tick === life.clock.ticks || last.subject > subject);
    if (!isAbsorbed) break;
    request = { ...last, subject };
    requests.pop();
  }
  if (requests.length === MAX_OPEN_REQUESTS) requests.pop();
  requests.push(request);
}

function ownReportOf({ type }: PeerMessage): Report | null {
  if (type === "AppendResponse") return "ownAcknowledgement";
  if (type === "RequestVoteResponse") return "ownVote";
  return type === "RequestPreVoteResponse" ? "ownPreVote" : null;
}

function indexOf(message: PeerMessage): number {
  return message.type === "AppendResponse" ? message.index : 0;
}

function overdueIn(life: Life, among: readonly Report[] = [...life.open.keys()]): readonly Overdue[] {
  const { corrupt, stalled } = life.node.election.status;
  // Such a host knows that it is late, and has told the node.
  if (stalled || corrupt) return [];
  return among.flatMap((report) => {
    const oldest = life.open.get(report)?.at(0);
    const finding = oldest === undefined ? null : checkWait(life, report, oldest);
    return finding === null ? [] : [{ given: life.given, report, finding }];
  });
}

function checkWait({ clock, node }: Life, report: Report, request: Request): Finding | null {
  const ticks = clock.ticks - request.tick;
  const ms = msBetween(request.at, clock.at);
  if (ticks <= toleratedTicks(node)) return null;
  const quotes: Finding["quotes"] = [
    [request.line, `the outbox of this line has ${REPORTS[report].effect}`],
    [clock.line, "the node still waits"],
  ];
  const since = request.line;
  if (ms !== null && clock.isInflated({ ticks, ms }, node)) {
    if (!clock.isAhead(node)) return null;
    return { mistake: { kind: "ticks-too-fast", node: node.id, ticks, ms, usualMs: clock.usualMs }, quotes, since };
  }
  if (!isTooLong({ ticks, ms }, node)) return null;
  const peer = LEADER_REPORTS.includes(report) ? request.subject : null;
  return { mistake: { kind: "report-missing", node: node.id, report, ticks, peer }, quotes, since };
}
