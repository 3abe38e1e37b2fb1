/**
 * Election timeouts (§5.2): randomized, so that split votes are rare and resolve quickly.
 *
 * @module
 */
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import { defaultCampaign, isPromotable, stepCampaign } from "./campaign.ts";
import type { Option } from "fp-ts/lib/Option.js";
import { type Handled, noEffects, refuse } from "./handled.ts";
import type { Tick } from "./message.ts";
import type { Candidate, Follower, PreCandidate } from "./node.ts";

type NonLeader = Follower | PreCandidate | Candidate;

/** Advances the election timer, and starts a campaign when it expires. */
export function tickElection(node: NonLeader, { random }: Tick): Handled {
  if (!(random >= 0 && random < 1)) return refuse(node, { type: "RandomOutOfRange" });
  const ticked = advanceTimer(node, random);
  return pipe(
    expireTimer(ticked),
    O.match(
      () => noEffects(ticked),
      (expired) => stepCampaign(expired, defaultCampaign(expired)),
    ),
  );
}

/** Counts one tick. The first tick after a reset also chooses the timeout. */
function advanceTimer(node: NonLeader, random: number): NonLeader {
  const timeout = O.isSome(node.timeout) ? node.timeout : O.some(drawTimeout(node.options.electionTick, random));
  return { ...node, electionElapsed: node.electionElapsed + 1, timeout };
}

/** The node with its timer reset, if the timer has expired and the node could become leader. */
function expireTimer(node: NonLeader): Option<NonLeader> {
  const hasExpired = O.isSome(node.timeout) && node.electionElapsed >= node.timeout.value;
  return hasExpired && isPromotable(node) ? O.some({ ...node, electionElapsed: 0 }) : O.none;
}

/** A timeout in ticks, from `electionTick` to twice that, exclusive; `random` is in [0, 1). */
export function drawTimeout(electionTick: number, random: number): number {
  return electionTick + Math.floor(random * electionTick);
}
