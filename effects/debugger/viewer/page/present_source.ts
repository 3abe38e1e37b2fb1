// Converts the worker's timelines and steps to the plain data that the page displays. A branch is the recorded timeline or one
// of its forks. An illustration is a run of the reducer on the messages of another implementation's log.
import { STEP_FLAGS, type Timeline } from "../../timeline/timeline.ts";
import type { NodeNames } from "../../../logs/mod.ts";
import type { LoggedTimeline } from "../../timeline/logged_timeline.ts";
import type { TestStory } from "../../timeline/test_stories.ts";
import { stepAtLine, stepAtPlace } from "../../timeline/step_at_line.ts";
import { eventsOf } from "../events.ts";
import { dropsIn } from "../forked_view.ts";
import type { StepDetails } from "../step_details.ts";
import { describeLoggedChanges } from "../state_changes.ts";
import type { Branch } from "../protocol.ts";
import { diagnoseTimeline, linkSafetyReport, NO_DIAGNOSIS } from "../diagnosis.ts";
import { buildRoleSpans } from "../role_spans.ts";
import type { Source } from "./load_source.ts";

/** The branch of the recorded timeline. Only it has a safety report and a diagnosis. */
export function recordedBranch(timeline: Timeline, source: Source, extent: "complete" | "preview"): Branch {
  const { foreign, isRenumbered, report } = source;
  const branch = toBranch(timeline, source, { branch: 0, name: "recorded", differsFrom: 0 });
  const stepAt = foreign?.timeline.stepAt ??
    ((file: string, line: number) => isRenumbered ? stepAtPlace(timeline, file, line) : stepAtLine(timeline, line));
  const diagnosis = extent === "complete" && !report?.isIllustration ? diagnoseTimeline(timeline) : NO_DIAGNOSIS;
  return {
    ...branch,
    ...diagnosis,
    source: foreign === null ? branch.source : "log",
    safety: report === undefined ? null : linkSafetyReport(report, stepAt),
  };
}

export function toBranch(
  timeline: Timeline,
  { foreign, report }: Source,
  { branch, differsFrom, name }: Pick<Branch, "branch" | "differsFrom" | "name">,
): Branch {
  const inText = (text: string): string => foreign?.names.inText(text) ?? text;
  const { columns, length, nodes } = timeline;
  if (report?.isIllustration) columns.flags.set(columns.flags.map((flags) => flags & ~STEP_FLAGS.lost));
  for (const { cause } of dropsIn(timeline)) if (cause !== null) columns.flags[cause - 1] |= STEP_FLAGS.lost;
  return {
    branch,
    name,
    nodes,
    length,
    columns,
    differsFrom,
    statesLosses: timeline.disruptions !== undefined,
    roleSpans: buildRoleSpans(timeline),
    tests: foreign?.stories.map(describeTest) ?? [],
    test: foreign?.test ?? 0,
    events: eventsOf(timeline).map((event) => ({ ...event, text: inText(event.text) })),
    names: nodes.map((id) => inText(String(id))),
    source: report?.isIllustration ? "illustration" : "reducer",
    safety: null,
    ...NO_DIAGNOSIS,
  };
}

function describeTest({ test }: TestStory): string {
  return test === null ? "outside of tests" : `${test.name} (${test.outcome})`;
}

/** Adapts the details of a step in `branch` to what the source can show. */
export function presentStep(details: StepDetails, branch: number, { foreign, report }: Source): StepDetails {
  const logged = foreign !== null && branch === 0 ? asLogged(details, foreign.timeline) : details;
  const shown = report?.isIllustration ? withoutLosses(logged) : logged;
  return foreign === null ? shown : withNames(shown, foreign.names);
}

/** A message that the reducer would send and another implementation's log lacks may never have been sent. */
function withoutLosses(details: StepDetails): StepDetails {
  return {
    ...details,
    deliveries: details.deliveries.map((sent) =>
      sent.received === null && !sent.isDropped ? { ...sent, fate: "unknown" } : sent
    ),
  };
}

/** Leaves out what only a reducer's state has. */
function asLogged(details: StepDetails, timeline: LoggedTimeline): StepDetails {
  if (details.number === 0) return details;
  const changes = describeLoggedChanges(timeline, details.number);
  return { ...details, input: timeline.describeInput(details.number), changes, effects: [], vote: null };
}

/** Replaces node ids with the names that the log uses. */
function withNames(details: StepDetails, names: NodeNames): StepDetails {
  const inText = (text: string): string => names.inText(text);
  const { changes, deliveries, effects, input, reason, vote } = details;
  return {
    ...details,
    input: inText(input),
    reason: reason && inText(reason),
    vote: vote && inText(vote),
    changes: changes.map(inText),
    effects: effects.map(inText),
    deliveries: deliveries.map((sent) => ({ ...sent, what: inText(sent.what) })),
  };
}
