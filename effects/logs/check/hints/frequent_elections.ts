// Finds a series of leaders of which none lasts, without a restart or a transfer that would explain it. That usually
// means that the election timeout is too short for the network or the disks. A `Reign` is one leader's term.
//
// A server's default log covers days, so the series may be anywhere in it. In a log of every message, it must last
// until the end, because faults that are injected on purpose cause short series too.
import type { NodeId } from "../../../../core/entry.ts";
import { type LogEvent, type LogGroup, peerMessageOf } from "../../events/log_event.ts";
import type { Quote } from "../../events/notes.ts";
import type { Reign } from "./campaigns.ts";
import { isDefaultLog } from "./hint.ts";
import type { FoundHint } from "./hint_facts.ts";
import { nodesIn } from "./kinds/row.ts";

/** A default log covers days. Its leader changes are routine if they are further apart than this, on average. */
const MAX_MEAN_TERM_MS = 300_000;
const MIN_LEADERS_IN_DEFAULT_LOG = 5;

/** A log of every message is short, and often comes from a run with faults. So it needs more and shorter terms. */
const MAX_TERM_MS = 5_000;
const MAX_TERM_TIMEOUTS = 5;
const MIN_LEADERS = 10;

/** Shorter terms come from a simulation, whose log has the times of the machine and not of the nodes. */
const MIN_MEAN_TERM_MS = 50;

const QUOTED_LEADERS = 3;

export function findFrequentElections(group: LogGroup, reigns: readonly Reign[]): readonly FoundHint[] {
  const isDefault = isDefaultLog(group);
  const minLeaders = isDefault ? MIN_LEADERS_IN_DEFAULT_LOG : MIN_LEADERS;
  // A test or `fuzz` replaces leaders on purpose.
  const isProvoked = !isDefault && (group.test !== null || group.facts !== undefined);
  if (reigns.length < minLeaders || isProvoked) return [];
  const series = isDefault ? longestSeries(group, reigns) : finalSeries(group, reigns);
  if (series.length < minLeaders) return [];
  const slow = group.events.findLast(({ happened }) => happened.kind === "remark" && happened.remark.type === "slow");
  const quoteOf = ({ leader, line, term }: Reign): Quote => [line, `${nodesIn(group, leader)} leads term ${term}`];
  return [{
    facts: { kind: "frequent-elections", leaders: series.length, hasSlowNode: slow !== undefined },
    quotes: [...series.slice(0, QUOTED_LEADERS).map(quoteOf), [slow?.line ?? 0, "a node is slow"]],
  }];
}

/** The longest series anywhere in a default log. */
function longestSeries({ events }: LogGroup, reigns: readonly Reign[]): readonly Reign[] {
  const byLine = new Map(reigns.map((reign) => [reign.line, reign]));
  let series: Reign[] = [];
  let longest = series;
  for (const event of events) {
    if (explainsElection(event)) series = [];
    const reign = byLine.get(event.line);
    if (reign === undefined) continue;
    const firstAt = series.at(0)?.at ?? null;
    if (reign.at !== null && firstAt !== null && reign.at - firstAt > series.length * MAX_MEAN_TERM_MS) series = [];
    series.push(reign);
    if (series.length > longest.length) longest = series;
  }
  return longest;
}

/** The series that lasts until the log ends. */
function finalSeries({ events }: LogGroup, reigns: readonly Reign[]): readonly Reign[] {
  const byLine = new Map(reigns.map((reign) => [reign.line, reign]));
  const age = new TermAge();
  let series: Reign[] = [];
  for (const event of events) {
    age.take(event);
    if (explainsElection(event)) series = [];
    const reign = byLine.get(event.line);
    if (reign === undefined) continue;
    if (!age.isShort) series = [];
    series.push(reign);
    age.reset();
  }
  const ms = (series.at(-1)?.at ?? 0) - (series.at(0)?.at ?? 0);
  const isMeasured = age.hasTicks || ms >= series.length * MIN_MEAN_TERM_MS;
  return age.isShort && isMeasured ? series : [];
}

function explainsElection(event: LogEvent): boolean {
  const { happened } = event;
  if (happened.kind === "state") return !happened.isRepeated;
  if (happened.kind === "marker") return happened.marker !== "unreadable";
  return (happened.kind === "status" && happened.status.isStart === true) ||
    peerMessageOf(event)?.type === "TimeoutNow";
}

/** How long the current leader has lasted: by the nodes' ticks, or else by the log's times. */
class TermAge {
  readonly #ticks = new Map<NodeId, number>();
  #electionTick = 0;
  #beganAt: number | null = null;
  #at: number | null = null;

  take({ at, happened, node }: LogEvent): void {
    this.#at = at ?? this.#at;
    if (happened.kind === "state") this.#electionTick = happened.state.options.electionTick;
    if (happened.kind === "message" && happened.message.type === "Tick") {
      this.#ticks.set(node, (this.#ticks.get(node) ?? 0) + 1);
    }
  }

  reset(): void {
    this.#beganAt = this.#at;
    for (const node of this.#ticks.keys()) this.#ticks.set(node, 0);
  }

  get hasTicks(): boolean {
    return this.#ticks.size > 0;
  }

  /** False if the log has no measure of time. */
  get isShort(): boolean {
    if (this.hasTicks) return Math.max(...this.#ticks.values()) <= MAX_TERM_TIMEOUTS * this.#electionTick;
    return this.#at !== null && this.#beganAt !== null && this.#at - this.#beganAt <= MAX_TERM_MS;
  }
}
