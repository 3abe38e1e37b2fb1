// Finds the logs of `recordLog` that have lost lines without a trace: in a rotation, while `copytruncate` ran, or
// anywhere in the output of a collector with a rate limit. Both kinds of place are seams.
//
// The replayed state is wrong after such a hole, which would blame a correct host. So the first step of a process that
// the earlier ones cannot explain counts as a symptom of a hole, if a seam can account for it. Otherwise it is a mistake,
// and is reported. The symptoms come from the same watchers that would later blame the host.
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

/** The watchers get line numbers that consist of a log's number and a position below this limit. */
const MAX_POSITIONS = 2 ** 32;

/** Lost lines rarely have no other symptom than this one. */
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
  readonly kind?: string;
}

export function hasObjection({ outbox }: LogStep): boolean {
  return outbox.some(({ type }) => type === "Refused" || type === "Fault");
}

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
    const { earlier, log } = this.#lives.get(node) ?? {};
    // The next step may be waiting for a message that the lost steps have caused.
    const nextIn = (one: ProcessLog): number => Number(this.#logs.get(one)?.position) + 1;
    const wasRotated = (one?: ProcessLog): boolean =>
      one?.seams.some(({ isEverywhere, position }) => !isEverywhere && position <= nextIn(one)) === true;
    const suspect = mayBeLost ? [log, earlier].find(wasRotated) : log;
    if (suspect === undefined) return;
    const text = `no step of node ${node} sends a message that its peer has received`;
    this.#add({ log: suspect, text, from: 0, to: nextIn(suspect), ...isAltered && { kind: ALTERED_VOTE } });
  }

  /** Call after the last event. */
  finish(): Holes {
    const logs = [...this.#logs.keys()];
    const symptoms = [
      ...[...this.#symptoms.values()].flatMap((byKind) => [...byKind.values()]),
      ...[...this.#watchers].flatMap((watcher) => watcher.finish()).filter(({ mistake }) =>
        mistake.kind !== "objection"
      )
        .map((finding) => symptomOf(finding, logs)),
    ];
    if (symptoms.every(({ kind }) => kind === ALTERED_VOTE)) return new Map();
    const byKind = groupBy(symptoms, ({ kind }) => kind);
    const isHabit = ({ kind }: Symptom): boolean =>
      !byKind.has(undefined) && Number(byKind.get(kind)?.length) >= MIN_RECURRENCES;
    const holes = new Map<ProcessLog, Hole>();
    for (const [log, own] of groupBy(symptoms, ({ log }) => log)) {
      const first = own.reduce((a, b) => b.to < a.to ? b : a);
      const hole = holeBehind(first, isHabit(first));
      if (hole !== null) holes.set(log, hole);
    }
    return holes;
  }

  /** Returns the line number for the watchers. */
  #advance(log: ProcessLog, position: number): number {
    const state = entryOf(this.#logs, log, () => ({ number: this.#logs.size, position }));
    state.position = position;
    return state.number * MAX_POSITIONS + position + 1;
  }

  #add(symptom: Symptom): void {
    entryOf(entryOf(this.#symptoms, symptom.log, () => new Map()), symptom.kind, () => symptom);
  }
}

/** `logs` are in the order of their numbers. */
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

function reportEventsIn({ starts }: ProcessLog): number {
  return REPORT_EVENTS * starts.size;
}

function afterLastPersisted({ events }: ProcessLog, position: number): number {
  for (let at = position; at > 0; at--) {
    const { happened, node } = events.get(at - 1);
    if (node === events.get(position).node && happened.kind === "message" && happened.message.type === "Persisted") {
      return at;
    }
  }
  return 0;
}

/** Null if no seam accounts for the symptom. A collector could account for any, so it does not excuse a habit. */
function holeBehind({ from, log, text, to }: Symptom, isHabit: boolean): Hole | null {
  const passed = log.seams.filter(({ isEverywhere, position }) => position <= to && !(isEverywhere && isHabit));
  const seam = passed.findLast(({ isEverywhere, position }) => isEverywhere || position >= from);
  if (seam === undefined) return null;
  const start = to - SUSPECTED_EVENTS;
  const suspected = passed.flatMap(({ isEverywhere, position }) => {
    if (isEverywhere) return Math.max(position, start);
    return position >= start ? position : [];
  });
  const position = suspected.at(0) ?? seam.position;
  const lineAt = (at: number): number => log.events.get(Math.min(at, log.events.length - 1)).line;
  return { file: log.file, seam, line: lineAt(to), symptom: text, end: { position, line: lineAt(position) } };
}

/** Whether a node gets a message that only a write can release, and its replayed state has never asked for that write. */
function reportsUnknownWrite({ before: { term }, message }: LogStep, maxIndex: number): boolean {
  if (!isSelfAddressed(message) || message.type === "RequestPreVoteResponse") return false;
  const index = message.type === "Persisted" ? message.last.index : "index" in message ? message.index : 0;
  return message.term > term || index > maxIndex;
}
