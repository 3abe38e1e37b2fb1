// Election rules that protect availability. Breaking them causes needless elections but loses no data.
import * as O from "fp-ts/lib/Option.js";
import { isVoter } from "../../../core/configuration.ts";
import type { RequestVote } from "../../../core/message.ts";
import type { Effect, Outbox } from "../../../core/outbox.ts";
import { type Check, violated } from "./check.ts";

/** A node that grants a vote restarts its election timer, so that the candidate has time to win (§5.2). */
export function votersWait(): Check {
  const name = "A vote restarts the election timer";
  return {
    name,
    stepped({ host, message, after, outbox }) {
      if (message.type !== "RequestVote" || after.electionElapsed === 0 || !grantsVote(message, outbox)) return;
      violated(
        name,
        `node ${host.id} voted for node ${message.from} without resetting its election timer (${after.electionElapsed} ticks)`,
      );
    },
  };
}

/** A node that knows the leader of its term grants no new vote in that term (thesis §4.2.3). */
export function votersAreLoyal(): Check {
  const name = "No vote against a known leader";
  return {
    name,
    stepped({ host, before, message, outbox }) {
      if (message.type !== "RequestVote" || message.term !== before.term) return;
      if (O.isNone(before.lead) || O.isSome(before.vote) || !grantsVote(message, outbox)) return;
      violated(
        name,
        `node ${host.id} voted for node ${message.from} while following node ${before.lead.value} in term ${before.term}`,
      );
    },
  };
}

/** A node that is not a voter does not campaign (§6; thesis §4.2.1 for learners). */
export function onlyVotersCampaign(): Check {
  const name = "Only voters campaign";
  return {
    name,
    stepped({ host, before, after }) {
      if (before.role === after.role || before.role !== "follower" || after.role === "follower") return;
      if (isVoter(after.configuration, host.id)) return;
      violated(name, `node ${host.id} campaigned in term ${after.term}, but is not a voter`);
    },
  };
}

/** Whether the outbox grants the requested vote. */
export function grantsVote(request: RequestVote, outbox: Outbox): boolean {
  return outbox.some((effect) => effectGrantsVote(request, effect));
}

function effectGrantsVote({ from }: RequestVote, effect: Effect): boolean {
  const emitted = effect.type === "Persist" ? effect.then : effect.type === "Send" ? [effect.message] : [];
  return emitted.some((message) => message.type === "RequestVoteResponse" && message.granted && message.to === from);
}
