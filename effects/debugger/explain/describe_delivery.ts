// Phrases that several explanations share: the route of a forwarded request, why a message has no recorded receipt, and why
// a node was absent. A message's `fate` (see `Fate` in `timeline/timeline.ts`) says how much the recordings prove about it.
import type { NodeId } from "../../../core/entry.ts";
import { many, whyIgnored } from "../../describe/describe.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import type { Narrator } from "../../describe/sentence.ts";
import { capital } from "../../base/words.ts";
import { beginsEmpty } from "../timeline/incarnations.ts";
import type { Submission } from "../timeline/index/requests.ts";
import { isStopLogged, laterRun, latestRun } from "../timeline/index/runs.ts";
import type { SentDelivery } from "../timeline/index/step_contents.ts";

/** Why a message has no recorded receipt, as a clause: `it never arrived`. */
export function whyNotReceived(
  timeline: Timeline,
  { fate, ignored, isSuperseded, message, sent, to }: SentDelivery,
  recording: string = `the recording of node ${to}`,
): string {
  if (ignored !== undefined) {
    return `node ${to} ignored it in step ${ignored.step}, because ${whyIgnored(ignored)}`;
  }
  if (isSuperseded) return whyOmitted(message);
  if (fate === "down") return `node ${to} ${describeAbsence(timeline, to, sent)}`;
  if (fate !== "unknown") return "it never arrived";
  if (timeline.disruptions !== undefined) return "it was still in flight at the end";
  return timeline.nodes.includes(to) ? `${recording} does not cover that time` : `${recording} is missing`;
}

/** Why several messages to one node have no recorded receipt. Claims a loss only if every outcome is known. */
export function whyNoneReceived(timeline: Timeline, sent: readonly SentDelivery[]): string {
  // A repetition that may have been withheld says nothing about the link.
  const certain = sent.filter(({ isSuperseded, message }) => !isSuperseded || !carriesData(message));
  const notLost = (certain.length > 0 ? certain : sent).find(({ fate }) => fate === "unknown") ??
    sent.findLast(({ ignored }) => ignored !== undefined);
  if (notLost !== undefined) return whyNotReceived(timeline, notLost);
  const lost = sent.find(({ fate }) => fate === "lost");
  const known = lost ?? certain[0];
  return sent.length > 1 && lost !== undefined ? "none of the messages arrived" : whyNotReceived(timeline, known);
}

function whyOmitted(message: SentDelivery["message"]): string {
  if (message.type === "RequestVoteResponse" || message.type === "RequestPreVoteResponse") {
    return `it was lost, or the host of node ${message.to} held it back until all founders had answered`;
  }
  return carriesData(message)
    ? "it was lost, or its host withheld it as a repetition"
    : "its host may have omitted it, because the next append followed at once";
}

function carriesData(message: SentDelivery["message"]): boolean {
  return message.type !== "Append" || message.entries.length > 0;
}

/** Raft does not report the failure of a forwarded request to the node that forwarded it. */
export const HOST_NOT_NOTIFIED = "Its host is not notified and waits until it times out.";

/** `node 3 forwarded it to node 2, which forwarded it in step 40 to leader 1`. `last` labels the final receiver. */
export function describeRoute(hops: readonly SentDelivery[], last: "leader" | "node" = "leader"): string {
  return hops.map(({ from, sent, to }, i) => {
    const receiver = `${i === hops.length - 1 ? last : "node"} ${to}`;
    return i === 0 ? `node ${from} forwarded it to ${receiver}` : `which forwarded it in step ${sent} to ${receiver}`;
  }).join(", ");
}

/** Reports where the request in step `number` originated, if that was another recorded step. */
export function narrateSubmitter(
  { asked, node, ticket }: Submission,
  number: number,
  narrator: Narrator,
): void {
  if (asked === null || asked === number) return;
  narrator.say(1, `The host of node ${node} submitted the request in step ${asked}, with ticket ${ticket}.`, [asked]);
}

/** Reports that the last hop of a route has no recorded receipt. */
export function narrateLost(
  timeline: Timeline,
  hops: readonly SentDelivery[],
  lost: SentDelivery,
  narrator: Narrator,
): void {
  const sent = hops.length === 1 ? ` in step ${lost.sent}` : "";
  const route = capital(describeRoute(hops, "node"));
  const result = lost.fate === "unknown" ? "The outcome is unknown." : HOST_NOT_NOTIFIED;
  narrator.say(1, `${route}${sent}, but ${whyNotReceived(timeline, lost)}. ${result}`, [lost.sent]);
}

/**
 * Why `node` took no message that was sent in `step`, as a predicate. A node without data records nothing while it waits
 * in discovery, so only a node that comes back with its data is known to have been down.
 */
export function describeAbsence(
  { disruptions, runs }: Pick<Timeline, "disruptions" | "runs">,
  node: NodeId,
  step: number,
  verb: "was" | "were" = "was",
): string {
  const next = laterRun({ runs }, { node, last: step });
  if (disruptions !== undefined || (next !== undefined && !beginsEmpty(next))) return `${verb} down`;
  return latestRun({ runs }, node, step) === undefined ? "had not joined yet" : "had stopped";
}

/**
 * Describes how a run ended: `crashed after step 54; it restarted in step 90`. Without a later run, a crash cannot be
 * distinguished from the end of the recording.
 */
export function describeRunEnd(
  { disruptions, runs }: Pick<Timeline, "disruptions" | "runs">,
  { end, last, leftOut, node, why }: TimelineRun,
  at = "",
): string {
  const next = laterRun({ runs }, { last, node });
  if (end === "gap" && next?.followsMissing) return `lacks files of its recording${at}`;
  if (end === "gap" && leftOut === 0) return `has a gap in its log${at}`;
  if (end === "gap") return `has a recording gap${at}, where its recorder left out ${many(leftOut, "step")}`;
  const restart = next === undefined || next.followsMissing ? "" : `; it restarted in step ${next.first}`;
  if (why !== undefined) return `stopped with an error${at} (${why.replace(/\.$/, "")})${restart}`;
  if (end === "closed") return `shut down gracefully${at}${restart}`;
  const isKnown = next !== undefined || isStopLogged({ disruptions }, { last, node });
  return isKnown ? `crashed${at}${restart}` : `stopped abruptly${at}: it crashed, or its recording ends`;
}
