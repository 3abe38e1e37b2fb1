// Lists the anomalies in a timeline for the overview of `raftfold explain`. Elections are covered by `leadership.ts`.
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
import type { NodeId } from "../../../core/entry.ts";

/** The maximum number of anomalies of one kind that are described in full. */
const MAX_LISTED = 5;
/** The maximum number of lossy links listed, worst first. */
const MAX_LISTED_LINKS = 8;

/** Lists refused inputs, faults, overwritten entries, lost messages, lagging followers and crashes. */
export function explainOddities(timeline: Timeline): readonly Sentence[] {
  const narrator = new Narrator();
  narrateRefusalsAndFaults(timeline, narrator);
  // If two processes share an id, the other checks would mistake them for one process that has restarted.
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
  groups: ReadonlyMap<string, readonly number[]>,
  describeRest: (rest: number) => string,
  narrator: Narrator,
): void {
  const sorted = [...groups].sort(([, a], [, b]) => b.length - a.length);
  for (const [what, steps] of sorted.slice(0, MAX_LISTED_LINKS)) {
    narrator.say(0, `${many(steps.length, "message")} ${what} (${formatSteps(steps)}).`, steps);
  }
  const rest = sorted.slice(MAX_LISTED_LINKS);
  if (rest.length === 0) return;
  const count = rest.reduce((sum, [, steps]) => sum + steps.length, 0);
  narrator.say(0, `${many(count, "message")} ${describeRest(rest.length)}.`);
}

function narrateRuns(timeline: Timeline, narrator: Narrator): void {
  const { nodes, runs } = timeline;
  const endsInJump = (run: TimelineRun): boolean =>
    run.end === "gap" && run.leftOut === 0 && !laterRun(timeline, run)?.followsMissing;
  const jumpsByNode = groupBy(runs.filter(endsInJump), ({ node }) => node);
  for (const [node, parts] of jumpsByNode) {
    const steps = parts.map(({ last }) => last);
    const text = `After ${formatSteps(steps)}, node ${node} continues in a state that its logged steps do not explain.`;
    narrator.say(0, text, steps);
  }
  for (const run of runs) if (!jumpsByNode.has(run.node)) narrateMissingSteps(timeline, run, narrator);
  for (const node of nodes) narrateCrashes(timeline, node, narrator);
}

/** Reports the steps before and after `run` that the recording lacks. */
function narrateMissingSteps({ runs }: Timeline, run: TimelineRun, narrator: Narrator): void {
  const { before, first, last, leftOut, node } = run;
  if (before > 0) {
    // A message log shows only that at least one step is missing.
    const start = before === 1 ? "while the node is already running" : `after its step ${before}`;
    narrator.say(0, `The recording of run ${run.run} of node ${node} begins ${start}.`);
  }
  if (run.followsMissing && runs.some((other) => other.node === node && other.first < first)) {
    narrator.say(0, `Files of the recording of node ${node} are missing before step ${first}.`, [first]);
  }
  if (run.isOutlived) {
    narrator.say(0, `Node ${node} ran again after step ${last}, but its recording ends there.`, [last]);
  }
  if (run.end === "gap" && leftOut > 0) {
    narrator.say(0, `The recorder of node ${node} left out ${many(leftOut, "step")} after step ${last}.`, [last]);
  }
}

/** A run without an end record has crashed only if another run follows it. */
function narrateCrashes(timeline: Timeline, node: NodeId, narrator: Narrator): void {
  const stops = runsOfNode(timeline, node).slice(0, -1).filter(({ end }) => end === "cut").map(({ last }) => last);
  if (stops.length === 0) return;
  const times = stops.length === 1 ? "" : ` ${many(stops.length, "time")}`;
  const when = stops.length === 1 ? "later" : "each time";
  narrator.say(0, `Node ${node} stopped abruptly${times}, after ${formatSteps(stops)}, and restarted ${when}.`, stops);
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
