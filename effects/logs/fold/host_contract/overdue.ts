// Watches for effects that a host never answers (rules 2 to 5 and 7 of its contract). Each such effect is a request for
// a report, such as `Persisted` after a write. A wait is measured in the node's ticks, so ticks that come too fast can
// make a report look late. That is reported as a mistake of its own (rule 6).
//
// A slow disk looks like a forgotten report until the report arrives. So an effect counts only if it is still
// unanswered at the end of the log, or if the node restarts and never gets a report of that kind at all.
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import type { Report } from "./mistake_facts.ts";
import { REPORTS } from "./observations.ts";
import { isTooLong, msBetween, TickClock, toleratedTicks } from "./waiting.ts";
import type { Finding, HostStep, Watcher } from "./watcher.ts";
import { addRequest, type Incarnation, LEADER_REPORTS, type Request, takeEffect, takeReport } from "./open_requests.ts";

interface Overdue extends Pick<Incarnation, "given"> {
  readonly report: Report;
  readonly finding: Finding;
}

export class OverdueReports implements Watcher {
  readonly #incarnations = new Map<NodeId, Incarnation>();
  /** The requests that were already overdue when their node restarted or stopped leading. */
  readonly #abandoned: Overdue[] = [];

  started(node: Node, line: number, isResumed: boolean): void {
    const previous = this.#incarnations.get(node.id);
    if (previous !== undefined) this.#abandoned.push(...overdueIn(previous));
    const given = previous?.given ?? new Set();
    const incarnation: Incarnation = { node, clock: new TickClock(), at: null, open: new Map(), given };
    this.#incarnations.set(node.id, incarnation);
    if (!isResumed && node.applied < node.commit) {
      addRequest(incarnation, "applied", { term: 0, subject: node.commit, line });
    }
  }

  stepped({ after, at, before, line, message, outbox }: HostStep): void {
    const incarnation = this.#incarnations.get(after.id);
    if (incarnation === undefined) return;
    incarnation.node = after;
    incarnation.at = at;
    if (message.type === "Tick") incarnation.clock.tick(at, line);
    takeReport(incarnation, message);
    if (before.role === "leader" && after.role !== "leader") {
      // A request that is already overdue shows the mistake, whatever follows.
      this.#abandoned.push(...overdueIn(incarnation, LEADER_REPORTS));
      for (const report of LEADER_REPORTS) incarnation.open.delete(report);
    }
    for (const effect of outbox) takeEffect(incarnation, effect, line);
  }

  finish(): readonly Finding[] {
    const earlier = this.#abandoned.filter(({ given, report }) => !given.has(report));
    return [...earlier, ...[...this.#incarnations.values()].flatMap((incarnation) => overdueIn(incarnation))].map((
      { finding },
    ) => finding);
  }
}

function overdueIn(
  incarnation: Incarnation,
  among: readonly Report[] = [...incarnation.open.keys()],
): readonly Overdue[] {
  const { corrupt, stalled } = incarnation.node.election.status;
  // Such a host knows that it is late, and has told the node.
  if (stalled || corrupt) return [];
  return among.flatMap((report) => {
    const oldest = incarnation.open.get(report)?.at(0);
    const finding = oldest === undefined ? null : checkWait(incarnation, report, oldest);
    return finding === null ? [] : [{ given: incarnation.given, report, finding }];
  });
}

function checkWait({ clock, given, node }: Incarnation, report: Report, request: Request): Finding | null {
  const ticks = clock.ticks - request.tick;
  const ms = msBetween(request.at, clock.at);
  if (ticks <= toleratedTicks(node)) return null;
  const quotes: Finding["quotes"] = [
    [request.line, `the outbox of this line has ${REPORTS[report].effect}`],
    [clock.line, "the node still waits"],
  ];
  const since = request.line;
  const isInflated = clock.isInflated({ ticks, ms }, node);
  // A flood of ticks also delays the reports of a host that does give them.
  const isFlooded = given.has(report) && clock.isRushed({ ticks, ms });
  if (ms !== null && (isInflated || isFlooded) && clock.isAhead(node)) {
    return { mistake: { kind: "ticks-too-fast", node: node.id, ticks, ms, usualMs: clock.usualMs }, quotes, since };
  }
  if (isInflated || !isTooLong({ ticks, ms }, node)) return null;
  const peer = LEADER_REPORTS.includes(report) ? request.subject : null;
  const index = report === "applied" && given.has(report) ? request.subject : null;
  const mistake = { kind: "report-missing", node: node.id, report, ticks, peer, index } as const;
  return { mistake, quotes, since, dependsOnPace: given.has(report) };
}
