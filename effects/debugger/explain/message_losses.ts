// Reports the messages that had no effect, for the overview of `raftfold explain`. Messages are grouped by the phrase
// that says what happened to them, and each group lists the steps that sent or ignored its messages.
import { many, whyIgnored } from "../../describe/describe.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { STEP_FLAGS, type Timeline } from "../timeline/timeline.ts";
import { formatSteps, type Narrator } from "../../describe/sentence.ts";
import { stepsWhere } from "../timeline/index/steps.ts";
import { ignoredIn, sentIn } from "../timeline/index/step_contents.ts";
import { describeAbsence } from "./describe_delivery.ts";

/** The maximum number of lossy links listed, worst first. */
const MAX_LISTED_LINKS = 8;

/** Network loss, a stopped receiver and ignored messages are reported separately, because their remedies differ. */
export function narrateLosses(timeline: Timeline, narrator: Narrator): void {
  const lost = new Map<string, number[]>();
  const down = new Map<string, number[]>();
  for (const number of stepsWhere(timeline, { flags: STEP_FLAGS.lost })) {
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
