// Lists the anomalies in a timeline, other than elections.
import { groupBy } from "../../base/group_by.ts";
import { listInWords } from "../../base/words.ts";
import {
  describeMessage,
  describeObjection,
  describeRejection,
  many,
  position,
  whyIgnored,
} from "../../describe/describe.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { MARKS, type Timeline, type TimelineRun } from "../timeline/timeline.ts";
import { formatSteps, Narrator, type Sentence } from "../../describe/sentence.ts";
import { findOverwrittenEntries } from "../timeline/index/commits.ts";
import { finalLeaders } from "../timeline/index/leaders.ts";
import { laterRun, runsOfNode } from "../timeline/index/runs.ts";
import { ignoredIn, objectionsIn, rejectionsIn, sentIn, type StepRange, stepsWhere } from "../timeline/index/steps.ts";
import { describeAbsence } from "./describe_delivery.ts";
import { formatStepTime } from "./format_time.ts";

/** The maximum number of anomalies of one kind that are described in full. */
const MAX_LISTED = 5;
/** The maximum number of lossy links listed, worst first. */
const MAX_LISTED_LINKS = 8;

/** Lists refused inputs, faults, overwritten entries, lost messages, lagging followers and crashes. */
export function explainOddities(timeline: Timeline): readonly Sentence[] {
  const narrator = new Narrator();
  narrateRefusalsAndFaults(timeline, narrator);
  // The rest would take the two processes for one that has restarted.
  if (timeline.duplicateId !== undefined) return narrator.sentences;
  narrateRejections(timeline, narrator);
  narrateReplaced(timeline, narrator);
  narrateLosses(timeline, narrator);
  narrateRuns(timeline, narrator);
  narrateEnding(timeline, narrator);
  return narrator.sentences;
}

function narrateRefusalsAndFaults(timeline: Timeline, narrator: Narrator): void {
  let count = 0;
  for (const [{ message, node, number }, effect] of objectionsIn(timeline)) {
    if (++count > MAX_LISTED) continue;
    const what = effect.type === "Fault" ? "detected a fatal inconsistency and must stop" : "refused an input";
    const why = describeObjection(effect.reason);
    const input = describeMessage(message);
    narrator.say(
      0,
      `Node ${node} ${what} in step ${number}${formatStepTime(timeline, number)}: ${why}. The input was: ${input}.`,
      [number],
    );
  }
  if (count > MAX_LISTED) {
    narrator.say(
      0,
      `${many(count - MAX_LISTED, "further input")} of that kind ${count - MAX_LISTED === 1 ? "follows" : "follow"}.`,
    );
  }
}

export function narrateRejections(timeline: Timeline, narrator: Narrator, range?: StepRange): void {
  for (const [reason, steps] of rejectionsIn(timeline, range)) {
    const what = many(steps.length, "request was", "requests were");
    narrator.say(0, `${what} rejected, because ${describeRejection(reason)} (${formatSteps(steps)}).`, steps);
  }
}

function narrateReplaced(timeline: Timeline, narrator: Narrator): void {
  const replaced = findOverwrittenEntries(timeline);
  if (replaced.length === 0) return;
  const listed = replaced.slice(0, MAX_LISTED);
  const list = listed.map(({ entry, step }) => `${position(entry)} (detected in step ${step})`);
  if (replaced.length > MAX_LISTED) list.push(`${(replaced.length - MAX_LISTED).toLocaleString("en")} more`);
  const entries = many(replaced.length, "proposed entry", "proposed entries");
  narrator.say(
    0,
    replaced.length === 1
      ? `1 proposed entry was discarded, because a different entry was committed at its index: ${list[0]}. ` +
        "Use --index for details."
      : `${entries} were discarded, because different entries were committed at ` +
        `their indexes: ${listInWords(list)}. Use --index for details.`,
    listed.map(({ step }) => step),
  );
}

/** Network loss, a stopped receiver and ignored messages are reported separately, because their remedies differ. */
function narrateLosses(timeline: Timeline, narrator: Narrator): void {
  const lost = new Map<string, number[]>();
  const down = new Map<string, number[]>();
  for (const number of stepsWhere(timeline, { marks: MARKS.lost })) {
    for (const { fate, from: node, ignored, message, to } of sentIn(timeline.step(number))) {
      if (message.type === "Persisted" || to === node || ignored !== undefined) continue;
      if (fate === "lost") pushTo(lost, `from node ${node} to node ${to} never arrived`, number);
      else if (fate === "down") {
        pushTo(down, `could not arrive while node ${to} ${describeAbsence(timeline, to, number)}`, number);
      }
    }
  }
  const ignored = new Map<string, number[]>();
  for (const [{ node, number }, record] of ignoredIn(timeline)) {
    const what = `from node ${record.message.from} arrived, but node ${node} ignored them`;
    pushTo(ignored, `${what}, because ${whyIgnored(record)}`, number);
  }
  narrateLargestGroups(ignored, (rest) => `were ignored in ${many(rest, "other way")}`, narrator);
  narrateLargestGroups(lost, (rest) => `on ${many(rest, "other link")} never arrived either`, narrator);
  narrateLargestGroups(
    down,
    (rest) => `could not arrive while one of ${many(rest, "other node")} was absent`,
    narrator,
  );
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
  const isBreak = (run: TimelineRun): boolean =>
    run.end === "gap" && run.leftOut === 0 && !laterRun({ runs }, run)?.followsMissing;
  const broken = groupBy(runs.filter(isBreak), ({ node }) => node);
  for (const [node, parts] of broken) {
    const steps = parts.map(({ last }) => last);
    const text = `After ${formatSteps(steps)}, node ${node} continues in a state that its logged steps do not explain.`;
    narrator.say(0, text, steps);
  }
  for (
    const { before, end, first, followsMissing, isOutlived, last, leftOut, node, run } of runs.filter(({ node }) =>
      !broken.has(node)
    )
  ) {
    // A message log shows only that at least one step is missing.
    const start = before === 1 ? "while the node is already running" : `after its step ${before}`;
    if (before > 0) narrator.say(0, `The recording of run ${run} of node ${node} begins ${start}.`);
    if (followsMissing && runs.some((other) => other.node === node && other.first < first)) {
      narrator.say(0, `Files of the recording of node ${node} are missing before step ${first}.`, [first]);
    }
    if (isOutlived) narrator.say(0, `Node ${node} ran again after step ${last}, but its recording ends there.`, [last]);
    if (end === "gap" && leftOut > 0) {
      narrator.say(0, `The recorder of node ${node} left out ${many(leftOut, "step")} after step ${last}.`, [last]);
    }
  }
  for (const node of nodes) {
    const mine = runsOfNode({ runs }, node);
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
  for (const { commit, configuration, id: node, log, own } of finalLeaders(timeline)) {
    const last = log.last.index;
    if (commit < last) {
      const verb = last - commit === 1 ? "is" : "are";
      const entries = many(last - commit, "entry", "entries");
      narrator.say(
        0,
        `At the end leader ${node} holds ${entries} that ${verb} not committed: ${commit + 1} to ${last}.`,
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
