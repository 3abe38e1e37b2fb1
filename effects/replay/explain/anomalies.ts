// Lists the anomalies in a timeline, other than elections.
import type { Entry, EntryId, NodeId } from "../../../core/entry.ts";
import { MESSAGE_TYPES } from "../../runtime/wire/message_table.ts";
import { listInWords } from "../../runtime/words.ts";
import {
  describeMessage,
  describeObjection,
  describeRejection,
  many,
  position,
  WHY_IGNORED,
} from "../common/describe.ts";
import { pushTo } from "../common/push_to.ts";
import { MARKS, type Timeline, type TimelineStep } from "../timeline/timeline.ts";
import { collectElections } from "../timeline/index/elections.ts";
import { describeAbsence } from "./run_end.ts";
import { formatSteps, Narrator, type Sentence } from "../common/sentence.ts";
import { formatStepTime } from "./format_time.ts";

/** The maximum number of anomalies of one kind that are described in full. */
const MAX_LISTED = 5;
/** The maximum number of lossy links listed, worst first. */
const MAX_LISTED_LINKS = 8;

/** Lists refused inputs, faults, overwritten entries, lost messages, lagging followers and crashes. */
export function explainOddities(timeline: Timeline): readonly Sentence[] {
  const narrator = new Narrator();
  narrateRefusalsAndFaults(timeline, narrator);
  narrateRejections(timeline, narrator);
  narrateReplaced(timeline, narrator);
  narrateLosses(timeline, narrator);
  narrateRuns(timeline, narrator);
  narrateEnding(timeline, narrator);
  return narrator.sentences;
}

function* stepsWithMark(timeline: Timeline, mark: number): Generator<TimelineStep> {
  const { marks } = timeline.columns;
  for (let number = 1; number <= timeline.length; number++) {
    if ((marks[number - 1] & mark) !== 0) yield timeline.step(number);
  }
}

function narrateRefusalsAndFaults(timeline: Timeline, narrator: Narrator): void {
  let count = 0;
  for (const { message, node, number, outbox } of stepsWithMark(timeline, MARKS.fault)) {
    for (const effect of outbox) {
      if (effect.type !== "Refused" && effect.type !== "Fault") continue;
      if (++count > MAX_LISTED) continue;
      const what = effect.type === "Fault" ? "detected a fatal inconsistency and must stop" : "refused an input";
      const why = describeObjection(effect.reason);
      narrator.say(
        0,
        `Node ${node} ${what} in step ${number}${formatStepTime(timeline, number)}: ${why}. The input was: ${
          describeMessage(message)
        }.`,
        [number],
      );
    }
  }
  if (count > MAX_LISTED) {
    narrator.say(
      0,
      `${many(count - MAX_LISTED, "further input")} of that kind ${count - MAX_LISTED === 1 ? "follows" : "follow"}.`,
    );
  }
}

function narrateRejections(timeline: Timeline, narrator: Narrator): void {
  const byReason = new Map<string, number[]>();
  for (const { number, outbox } of stepsWithMark(timeline, MARKS.rejected)) {
    for (const effect of outbox) {
      if (effect.type !== "Rejected") continue;
      pushTo(byReason, describeRejection(effect.reason), number);
    }
  }
  for (const [why, steps] of byReason) {
    narrator.say(
      0,
      `${many(steps.length, "request was", "requests were")} rejected, because ${why} (${formatSteps(steps)}).`,
      steps,
    );
  }
}

function narrateReplaced(timeline: Timeline, narrator: Narrator): void {
  const replaced = findOverwrittenEntries(timeline);
  if (replaced.length === 0) return;
  const listed = replaced.slice(0, MAX_LISTED);
  const list = listed.map(({ entry, step }) => `${position(entry)} (detected in step ${step})`);
  if (replaced.length > MAX_LISTED) list.push(`${(replaced.length - MAX_LISTED).toLocaleString("en")} more`);
  narrator.say(
    0,
    replaced.length === 1
      ? `1 proposed entry was discarded, because a different entry was committed at its index: ${
        list[0]
      }. Use --index for details.`
      : `${
        many(replaced.length, "proposed entry", "proposed entries")
      } were discarded, because different entries were committed at ` +
        `their indexes: ${listInWords(list)}. Use --index for details.`,
    listed.map(({ step }) => step),
  );
}

/** Network loss, a stopped receiver and ignored messages are reported separately, because their remedies differ. */
function narrateLosses(timeline: Timeline, narrator: Narrator): void {
  const lost = new Map<string, number[]>();
  const down = new Map<string, number[]>();
  for (const { deliveries, node, number } of stepsWithMark(timeline, MARKS.lost)) {
    for (const { fate, ignored, message, to } of deliveries) {
      if (message.type === "Persisted" || to === node || ignored !== undefined) continue;
      if (fate === "lost") pushTo(lost, `from node ${node} to node ${to} never arrived`, number);
      else if (fate === "down") {
        pushTo(down, `arrived while node ${to} ${describeAbsence(timeline, to, number)}`, number);
      }
    }
  }
  const ignored = new Map<string, number[]>();
  timeline.columns.message.forEach((tag, i) => {
    if (tag !== MESSAGE_TYPES.code("MessageIgnored")) return;
    const { message, node } = timeline.step(i + 1);
    if (message.type !== "MessageIgnored") return;
    const what = `from node ${message.message.from} arrived, but node ${node} ignored them`;
    pushTo(ignored, `${what}, because ${WHY_IGNORED[message.reason]}`, i + 1);
  });
  narrateLargestGroups(ignored, (rest) => `were ignored in ${many(rest, "other way")}`, narrator);
  narrateLargestGroups(lost, (rest) => `on ${many(rest, "other link")} never arrived either`, narrator);
  narrateLargestGroups(down, (rest) => `arrived while one of ${many(rest, "other node")} was absent`, narrator);
}

/** Lists the largest groups of messages and summarizes the rest. */
function narrateLargestGroups(
  ways: ReadonlyMap<string, readonly number[]>,
  others: (rest: number) => string,
  narrator: Narrator,
): void {
  const sorted = [...ways].sort(([, a], [, b]) => b.length - a.length);
  for (const [what, steps] of sorted.slice(0, MAX_LISTED_LINKS)) {
    narrator.say(0, `${many(steps.length, "message")} ${what} (${formatSteps(steps)}).`, steps);
  }
  const rest = sorted.slice(MAX_LISTED_LINKS);
  if (rest.length === 0) return;
  const count = rest.reduce((sum, [, steps]) => sum + steps.length, 0);
  narrator.say(0, `${many(count, "message")} ${others(rest.length)}.`);
}

function narrateRuns({ nodes, runs }: Timeline, narrator: Narrator): void {
  for (const { before, end, last, leftOut, node, run } of runs) {
    if (before > 0) narrator.say(0, `The recording of run ${run} of node ${node} begins after its step ${before}.`);
    if (end === "gap") {
      narrator.say(0, `The recorder of node ${node} left out ${many(leftOut, "step")} after step ${last}.`, [last]);
    }
  }
  for (const node of nodes) {
    const mine = runs.filter((run) => run.node === node && run.first > 0);
    const stops = mine.filter(({ end }, i) => end === "cut" && i < mine.length - 1).map(({ last }) => last);
    if (stops.length === 0) continue;
    const often = stops.length === 1 ? "" : ` ${many(stops.length, "time")}`;
    const again = stops.length === 1 ? "later" : "each time";
    narrator.say(
      0,
      `Node ${node} stopped abruptly${often}, after ${formatSteps(stops)}, and restarted ${again}.`,
      stops,
    );
  }
}

/** Reports uncommitted entries and lagging followers at the end of the timeline. */
function narrateEnding(timeline: Timeline, narrator: Narrator): void {
  const states = timeline.state(timeline.length);
  const leaders = collectElections(timeline).leaderships.filter(({ until }) => until === null).map(({ node }) => node);
  for (
    const { configuration, commit, log, node, own, role } of [...states].map(([node, state]) => ({ ...state, node }))
  ) {
    if (role !== "leader" || !leaders.includes(node)) continue;
    const [{ index: last }] = [log.last];
    if (commit < last) {
      narrator.say(
        0,
        `At the end leader ${node} holds ${many(last - commit, "entry", "entries")} that ${
          last - commit === 1 ? "is" : "are"
        } not committed: ${commit + 1} to ${last}.`,
      );
    }
    configuration.members.forEach((member, i) => {
      const peer = own.progress[i];
      if (member === node || peer.match >= last) return;
      const alive = peer.recentActive ? "" : ", and has not answered since the last quorum check";
      narrator.say(
        0,
        `At the end leader ${node} knows that node ${member} holds the log up to ${peer.match} of ${last}${alive}.`,
      );
    });
  }
}

// ---- Overwritten entries ----
// Finds proposed entries that were overwritten by a different committed entry.

/** An overwritten entry. */
interface OverwrittenEntry {
  readonly entry: EntryId;
  /** The first step after which a node knew that a different entry is committed at the index. */
  readonly step: number;
}

/** The overwritten entries, in log order. */
export function findOverwrittenEntries(timeline: Timeline): readonly OverwrittenEntry[] {
  const undecided = uncommittedEntries(timeline);
  const { commit } = timeline.columns;
  const replaced: OverwrittenEntry[] = [];
  let next = 0;
  for (let step = 1; step <= timeline.length && next < undecided.length; step++) {
    for (; next < undecided.length && undecided[next].index <= commit[step - 1]; next++) {
      const { index, term } = undecided[next];
      const { log } = timeline.after(step);
      if (log.knows(index) && log.termAt(index) !== term) replaced.push({ entry: { index, term }, step });
    }
  }
  return replaced;
}

/**
 * The entries that were uncommitted when a node left a term or stopped. Only these can be overwritten, because a leader
 * never contradicts itself within a term. So only the last step of each term needs a replay.
 */
function uncommittedEntries(timeline: Timeline): readonly EntryId[] {
  const found = new Map<string, EntryId>();
  const lasts = new Map<NodeId, EntryId>();
  for (const step of lastStepsOfTerms(timeline)) {
    const { commit, id, log } = timeline.after(step);
    const last = lasts.get(id);
    lasts.set(id, log.last);
    // Logs with the same last index and term are identical (§5.3).
    if (last?.index === log.last.index && last.term === log.last.term) continue;
    for (let index = Math.max(log.first, commit + 1); index <= log.last.index; index++) {
      const entry = log.at(index);
      if (isProposed(entry)) found.set(position(entry), entry);
    }
  }
  return [...found.values()].sort((a, b) => a.index - b.index || a.term - b.term);
}

/** Excludes a new leader's no-op entry and the placeholder of a rejected configuration change. */
function isProposed({ data, type }: Entry): boolean {
  return type !== "empty" && (type !== "normal" || data.length > 0);
}

/** The last step of each node in each term, and of each of its runs. */
function* lastStepsOfTerms({ columns: { node, term }, length, nodes, runs }: Timeline): Generator<number> {
  const ends = new Set(runs.map(({ last }) => last));
  const latest = nodes.map(() => 0);
  for (let step = 1; step <= length; step++) {
    const position = node[step - 1];
    const before = latest[position];
    latest[position] = step;
    if (before > 0 && term[before - 1] !== term[step - 1] && !ends.has(before)) yield before;
    if (ends.has(step)) yield step;
  }
}
