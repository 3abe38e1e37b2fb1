// Finds the logs of `recordLog` that have lost lines without a trace. `causal_merge.ts` calls it for each step it
// replays.
//
// Three terms:
// - A seam is a place where lines can be lost: a file rotation, or anywhere in the output of a rate-limited collector.
// - A symptom is a step that the earlier steps of its process cannot explain.
// - A hole is a seam that accounts for a symptom.
//
// The replayed state is wrong after a hole, which would blame a correct host, so the events after it are not trusted. A
// symptom without a seam is a mistake of the host, and is reported. Most symptoms come from the same watchers that
// would later blame the host.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { groupBy } from "../../base/group_by.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { isSelfAddressed } from "../../../core/message_origin.ts";
import { Membership } from "../fold/host_contract/membership.ts";
import { describeMistake } from "../fold/host_contract/mistakes.ts";
import { OverdueReports } from "../fold/host_contract/overdue.ts";
import { type Finding, isJustStarted, type Watcher } from "../fold/host_contract/watcher.ts";
import { WrongReports } from "../fold/host_contract/wrong_reports.ts";
import type { LogStep } from "../fold/log_fold.ts";
import type { ProcessLog, Seam } from "../parse/process_log.ts";

export interface Hole {
  readonly file: number;
  /** The seam that most likely accounts for it. */
  readonly seam: Seam;
  /** The line by which it has shown, and a clause that says how. */
  readonly line: number;
  readonly symptom: string;
  /** The position of the first event that is not trusted, and its line. */
  readonly end: { readonly position: number; readonly line: number };
}

export type Holes = ReadonlyMap<ProcessLog, Hole>;

/** A host gives a report, such as `Applied`, within this many events per node after the step that asks for it. */
const REPORT_EVENTS = 20;

/** A hole may show only this many events later, and thus after further seams. */
const SUSPECTED_EVENTS = 1_000;

/** If this many processes have the same symptom and all their messages are explained, their host is at fault. */
const MIN_RECURRENCES = 3;

/**
 * Watchers report line numbers, but a symptom needs a log and a position. So the watchers get pseudo line numbers,
 * which encode a log's number and a position below this limit.
 */
const MAX_POSITIONS = 2 ** 32;

/** The kind of symptom in which a refused vote arrives as granted. On its own, it does not suggest lost lines. */
const ALTERED_VOTE = "altered vote";

/** One node in one process. */
interface Life {
  readonly log: ProcessLog;
  /** The highest index that its log has had. */
  maxIndex: number;
  /** The log of the node's previous process. */
  readonly earlier: ProcessLog | undefined;
  readonly watchers: readonly Watcher[];
}

interface Symptom {
  readonly log: ProcessLog;
  readonly text: string;
  /** The lines that explain it are missing between these positions. */
  readonly from: number;
  readonly to: number;
  /** Set if it is also a usual mistake of hosts. */
  readonly kind?: string | undefined;
}

/** Whether the reducer refuses the step's input. */
export function hasObjection({ outbox }: LogStep): boolean {
  return outbox.some(({ type }) => type === "Refused" || type === "Fault");
}

/** Collects the symptoms in the steps of all logs, and matches them with seams at the end. */
export class HoleFinder {
  readonly #lives = new Map<NodeId, Life>();
  /** For each log so far, its number and the position of its latest event. */
  readonly #logs = new Map<ProcessLog, { readonly number: number; position: number }>();
  /** By node, because a report that a crash has prevented counts only if the node never gets one of that kind. */
  readonly #overdue = new Map<NodeId, Watcher>();
  readonly #watchers = new Set<Watcher>();
  /** For each log, the first symptom of each kind that the watchers do not report. */
  readonly #symptoms = new Map<ProcessLog, Map<string | undefined, Symptom>>();

  started(log: ProcessLog, position: number, node: Node): void {
    const known = this.#lives.get(node.id);
    const line = this.#advance(log, position);
    const watchers = [
      new WrongReports(),
      new Membership(),
      entryOf(this.#overdue, node.id, () => new OverdueReports()),
    ];
    const life = known?.log === log ? known : { log, maxIndex: 0, earlier: known?.log };
    this.#lives.set(node.id, { ...life, watchers });
    for (const watcher of watchers) {
      this.#watchers.add(watcher);
      watcher.started(node, line, !isJustStarted(node));
    }
  }

  /** `isSenderKnown` means that the step's input is compared with the log of the peer that sent it. */
  stepped(log: ProcessLog, position: number, step: LogStep, isSenderKnown: boolean): void {
    const { after: { id }, message: { type } } = step;
    const life = this.#lives.get(id);
    const line = this.#advance(log, position);
    if (life === undefined) return;
    life.maxIndex = Math.max(life.maxIndex, step.before.log.lastIndex);
    for (const watcher of life.watchers) watcher.stepped({ ...step, line });
    if (reportsUnknownWrite(step, life.maxIndex)) {
      this.#add({ log, text: `node ${id} gets ${type} for a write that no step asks for`, from: 0, to: position });
    } else if (hasObjection(step) && !isSenderKnown) {
      const text = `the reducer of node ${id} objects to ${type}`;
      this.#add({ log, text, from: position - reportEventsIn(log), to: position, kind: type });
    }
  }

  /**
   * A message arrives that `node` has not sent. With `mayBeLost`, it may come from the node's previous process. With
   * `isAltered`, it is a vote that the node has refused.
   */
  neverSent(node: NodeId, mayBeLost: boolean, isAltered: boolean): void {
    const life = this.#lives.get(node);
    if (life === undefined) return;
    const suspect = mayBeLost ? [life.log, life.earlier].find((log) => log && this.#wasRotated(log)) : life.log;
    if (suspect === undefined) return;
    const text = `no step of node ${node} sends a message that its peer has received`;
    const kind = isAltered ? ALTERED_VOTE : undefined;
    this.#add({ log: suspect, text, from: 0, to: this.#nextPositionIn(suspect), kind });
  }

  /** Returns the first hole of each log. Call it after the last event. */
  finish(): Holes {
    const symptoms = this.#allSymptoms();
    if (symptoms.every(({ kind }) => kind === ALTERED_VOTE)) return new Map();
    const byKind = groupBy(symptoms, ({ kind }) => kind);
    const areAllUsualMistakes = !byKind.has(undefined);

    const holes = new Map<ProcessLog, Hole>();
    for (const [log, ofLog] of groupBy(symptoms, ({ log }) => log)) {
      const first = ofLog.reduce((a, b) => b.to < a.to ? b : a);
      // A collector could account for any symptom, so it does not excuse a mistake that recurs.
      const recurs = areAllUsualMistakes && (byKind.get(first.kind)?.length ?? 0) >= MIN_RECURRENCES;
      const hole = holeBehind(first, recurs ? log.seams.filter(({ isEverywhere }) => !isEverywhere) : log.seams);
      if (hole !== null) holes.set(log, hole);
    }
    return holes;
  }

  #allSymptoms(): readonly Symptom[] {
    const logs = [...this.#logs.keys()];
    const findings = [...this.#watchers].flatMap((watcher) => watcher.finish());
    return [
      ...[...this.#symptoms.values()].flatMap((byKind) => [...byKind.values()]),
      ...findings.filter(({ mistake }) => mistake.kind !== "objection").map((finding) => symptomOf(finding, logs)),
    ];
  }

  /** A seam just before the next step counts too: that step may be waiting for a message that lost steps have caused. */
  #nextPositionIn(log: ProcessLog): number {
    return (this.#logs.get(log)?.position ?? 0) + 1;
  }

  #wasRotated(log: ProcessLog): boolean {
    return log.seams.some(({ isEverywhere, position }) => !isEverywhere && position <= this.#nextPositionIn(log));
  }

  /** Records the log's position, and returns it as a pseudo line number for the watchers. */
  #advance(log: ProcessLog, position: number): number {
    const state = entryOf(this.#logs, log, () => ({ number: this.#logs.size, position }));
    state.position = position;
    return state.number * MAX_POSITIONS + position + 1;
  }

  #add(symptom: Symptom): void {
    entryOf(entryOf(this.#symptoms, symptom.log, () => new Map()), symptom.kind, () => symptom);
  }
}

/** Converts a watcher's finding, whose lines are pseudo line numbers. `logs` are in the order of their numbers. */
function symptomOf({ mistake, quotes, since }: Finding, logs: readonly ProcessLog[]): Symptom {
  const lines = quotes.map(([line]) => line - 1).filter((line) => line >= 0);
  const log = logs[Math.floor(lines[0] / MAX_POSITIONS)];
  const first = lines[0] % MAX_POSITIONS;
  const last = lines[lines.length - 1] % MAX_POSITIONS;
  const symptom = { log, text: describeMistake(mistake), kind: mistake.kind };
  if (since !== undefined) return { ...symptom, from: first + 1, to: Math.min(last, first + reportEventsIn(log)) };
  // A lost `Persisted` holds back every `Apply` until the next one.
  const stalledFrom = mistake.kind === "applied-too-far" ? afterLastPersisted(log, last) : last;
  return { ...symptom, from: Math.min(first + 1, last - reportEventsIn(log), stalledFrom), to: last };
}

/** The number of events within which a host with this many nodes gives a report. */
function reportEventsIn({ starts }: ProcessLog): number {
  return REPORT_EVENTS * starts.size;
}

/** The position after the latest `Persisted` of the node whose event is at `position`, or 0. */
function afterLastPersisted({ events }: ProcessLog, position: number): number {
  for (let at = position; at > 0; at--) {
    const { happened, node } = events.get(at - 1);
    const isPersisted = happened.kind === "message" && happened.message.type === "Persisted";
    if (isPersisted && node === events.get(position).node) return at;
  }
  return 0;
}

/** The hole that accounts for the symptom, or null if none of the seams does. */
function holeBehind({ from, log, text, to }: Symptom, seams: readonly Seam[]): Hole | null {
  const passed = seams.filter(({ position }) => position <= to);
  const seam = passed.findLast(({ isEverywhere, position }) => isEverywhere || position >= from);
  if (seam === undefined) return null;

  // An earlier seam may be the real hole, so the trusted events end at the first one that is recent enough.
  const earliest = to - SUSPECTED_EVENTS;
  const firstSuspect = passed.find(({ isEverywhere, position }) => isEverywhere || position >= earliest);
  const position = firstSuspect === undefined ? seam.position : Math.max(firstSuspect.position, earliest);
  const lineAt = (at: number): number => log.events.get(Math.min(at, log.events.length - 1)).line;
  return { file: log.file, seam, line: lineAt(to), symptom: text, end: { position, line: lineAt(position) } };
}

/** Whether a node gets a message that only a write can release, and its replayed state has never asked for that write. */
function reportsUnknownWrite({ before: { term }, message }: LogStep, maxIndex: number): boolean {
  if (!isSelfAddressed(message) || message.type === "RequestPreVoteResponse") return false;
  if (message.term > term) return true;
  if (message.type === "Persisted") return message.last.index > maxIndex;
  return "index" in message && message.index > maxIndex;
}
