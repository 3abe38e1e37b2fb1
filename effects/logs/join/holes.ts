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
import { OverdueReports } from "../fold/host_contract/overdue.ts";
import { isJustStarted, type Watcher } from "../fold/host_contract/watcher.ts";
import { WrongReports } from "../fold/host_contract/wrong_reports.ts";
import type { LogStep } from "../fold/log_fold.ts";
import type { ProcessLog } from "../parse/process_log.ts";
import { type Hole, holeBehind, pseudoLineOf, reportEventsIn, type Symptom, symptomOf } from "./symptoms.ts";

export type Holes = ReadonlyMap<ProcessLog, Hole>;

/** If this many processes have the same symptom and all their messages are explained, their host is at fault. */
const MIN_RECURRENCES = 3;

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
    return pseudoLineOf(state.number, position);
  }

  #add(symptom: Symptom): void {
    entryOf(entryOf(this.#symptoms, symptom.log, () => new Map()), symptom.kind, () => symptom);
  }
}

/** Whether a node gets a message that only a write can release, and its replayed state has never asked for that write. */
function reportsUnknownWrite({ before: { term }, message }: LogStep, maxIndex: number): boolean {
  if (!isSelfAddressed(message) || message.type === "RequestPreVoteResponse") return false;
  if (message.term > term) return true;
  if (message.type === "Persisted") return message.last.index > maxIndex;
  return "index" in message && message.index > maxIndex;
}
