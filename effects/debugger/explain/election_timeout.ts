// Explains an election timeout: when the node's timer expired, and when it had last heard from its leader.
// `leader_silence.ts` explains what the leader did in the meantime.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { campaign } from "../../../core/campaign.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { describeObjection, many } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import type { Narrator } from "../../describe/sentence.ts";
import { findStep, nodeAt } from "../timeline/index/steps.ts";
import { formatStepDistance } from "./format_time.ts";
import { narrateLeaderActivity } from "./leader_silence.ts";

export function narrateElectionTimeout(timeline: Timeline, node: NodeId, step: number, narrator: Narrator): void {
  const before = timeline.before(step);
  const { electionElapsed, lead, timeout } = before;
  if (O.isSome(timeout) && isTimerExpired(before)) {
    const why = whyNoCampaign(previousTick(timeline, step) ?? before);
    const ticks = many(electionElapsed + 1 - timeout.value, "tick");
    narrator.say(2, `Its timer had expired ${ticks} earlier${why === null ? "" : `, but it had to wait: ${why}`}.`);
  }
  if (O.isNone(lead)) return narrator.say(2, "It knew of no leader.");
  const leader = lead.value;
  const heard = lastLeaderContact(timeline, node, leader, step);
  if (heard !== null) {
    narrator.say(
      2,
      `It had last heard from leader ${leader} in step ${heard}: ${formatStepDistance(timeline, heard, step)} before.`,
      [
        heard,
      ],
    );
  }
  if (!timeline.nodes.includes(leader)) {
    return narrator.say(2, `What leader ${leader} did meanwhile is not known: its recording is missing.`);
  }
  narrateLeaderActivity(timeline, { leader, node, from: heard ?? 0, to: step }, narrator);
}

/** Whether the node's election timer has run out, or does so within `ticks` more ticks. */
export function isTimerExpired(node: Node, ticks = 0): boolean {
  return node.role !== "leader" && O.isSome(node.timeout) && node.electionElapsed + ticks >= node.timeout.value;
}

/** Why a voter that is not the leader starts no campaign when its timer expires, as a clause. Null if it starts one. */
export function whyNoCampaign(node: Node): string | null {
  const result = campaign(node, "election");
  if (E.isRight(result)) {
    return node.election.status.stalled ? "it is stalled, and lets the healthy voters campaign first" : null;
  }
  switch (result.left.type) {
    case "AlreadyLeader":
    case "NotAVoter":
      return null;
    case "Promised":
      return "it promised at its last heartbeat or restart not to campaign for a time, which protects leases";
    default:
      return `it is not eligible (${describeObjection(result.left)})`;
  }
}

/** The node's state before its last tick before `step`. */
function previousTick(timeline: Timeline, step: number): Node | null {
  const tick = findStep(timeline, { node: nodeAt(timeline, step), types: ["Tick"], last: step - 1, backwards: true });
  return tick === null ? null : timeline.before(tick);
}

/** The last step before `before` in which `node` received a message that only a leader sends. */
export function lastLeaderContact(timeline: Timeline, node: NodeId, leader: NodeId, before: number): number | null {
  const types = ["Append", "Heartbeat", "InstallSnapshot"] as const;
  return findStep(timeline, { node, types, last: before - 1, backwards: true }, (step) => {
    const { message } = timeline.step(step);
    return "from" in message && message.from === leader;
  });
}
