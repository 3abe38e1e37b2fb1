// Lists the anomalies in a timeline for the overview of `raftfold explain`. Elections are covered by `leadership.ts`.
import { listInWords } from "../../base/words.ts";
import { describeMessage, describeObjection, describeRejection, many, position } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { formatSteps, Narrator, type Sentence } from "../../describe/sentence.ts";
import { findOverwrittenEntries } from "../timeline/index/commits.ts";
import { finalLeaders } from "../timeline/index/leaders.ts";
import type { StepRange } from "../timeline/index/steps.ts";
import { objectionsIn, rejectionsIn } from "../timeline/index/step_contents.ts";
import { formatStepTime } from "./format_time.ts";
import type { Leader } from "../../../core/node.ts";
import { narrateLosses } from "./message_losses.ts";
import { narrateRuns } from "./run_ends.ts";

/** The maximum number of anomalies of one kind that are described in full. */
const MAX_LISTED = 5;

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
    count++;
    if (count > MAX_LISTED) continue;
    const what = effect.type === "Fault" ? "detected a fatal inconsistency and must stop" : "refused an input";
    const why = describeObjection(effect.reason);
    const input = describeMessage(message);
    narrator.say(
      0,
      `Node ${node} ${what} in step ${number}${formatStepTime(timeline, number)}: ${why}. The input was: ${input}.`,
      [number],
    );
  }
  const omitted = count - MAX_LISTED;
  if (omitted > 0) {
    narrator.say(0, `${many(omitted, "further input")} of that kind ${omitted === 1 ? "follows" : "follow"}.`);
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

/** Reports uncommitted entries and lagging followers at the end of the timeline. */
function narrateEnding(timeline: Timeline, narrator: Narrator): void {
  for (const leader of finalLeaders(timeline)) {
    narrateUncommitted(leader, narrator);
    narrateLaggingFollowers(leader, narrator);
  }
}

function narrateUncommitted({ commit, id, log }: Leader, narrator: Narrator): void {
  const last = log.last.index;
  if (commit >= last) return;
  const verb = last - commit === 1 ? "is" : "are";
  const entries = many(last - commit, "entry", "entries");
  narrator.say(0, `At the end leader ${id} holds ${entries} that ${verb} not committed: ${commit + 1} to ${last}.`);
}

function narrateLaggingFollowers({ configuration, id, log, own }: Leader, narrator: Narrator): void {
  const last = log.last.index;
  for (const [i, member] of configuration.members.entries()) {
    const { match, recentActive } = own.progress[i];
    if (member === id || match >= last) continue;
    const silence = recentActive ? "" : ", and has not answered since the last quorum check";
    narrator.say(
      0,
      `At the end leader ${id} knows that node ${member} holds the log up to ${match} of ${last}${silence}.`,
    );
  }
}
