/**
 * Election timeouts (§5.2): randomized, so that split votes are rare and quickly over.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { defaultCampaign, isPromotable, stepCampaign } from "./campaign.ts";
import { draft } from "./draft.ts";
import { type Handled, refuse, volatileChange } from "./handled.ts";
import type { Tick } from "./message.ts";
import type { Candidate, Follower, PreCandidate } from "./node.ts";

/** One tick without a leader's word: when the timeout has passed, the node campaigns. */
export function tickElection(node: Follower | PreCandidate | Candidate, { random }: Tick): Handled {
  if (!(random >= 0 && random < 1)) return refuse(node, { type: "RandomOutOfRange" });
  const after = draft(node);
  const elapsed = node.electionElapsed + 1;
  after.electionElapsed = elapsed;
  let timeout: number;
  if (O.isSome(node.timeout)) {
    timeout = node.timeout.value;
  } else {
    timeout = drawTimeout(node.options.electionTick, random);
    after.timeout = O.some(timeout);
  }
  if (elapsed < timeout || !isPromotable(after)) return volatileChange(after);
  after.electionElapsed = 0;
  return stepCampaign(after, defaultCampaign(after));
}

/** A timeout in ticks, from `electionTick` to twice that, exclusive; `random` is in [0, 1). */
export function drawTimeout(electionTick: number, random: number): number {
  return electionTick + Math.floor(random * electionTick);
}
