// Annotates steps with facts that the outbox omits, such as why a vote was refused or which timeout was chosen.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { campaign, type Message, type Node, type Outbox } from "../../../../core/mod.ts";
import { checkVote } from "../../../../core/vote.ts";
import { configurationText } from "../text/entry.ts";
import { reasonText } from "../text/effect.ts";

/** Lines in parentheses that explain the step from `before` to `after`. */
export function explain(before: Node, message: Message, after: Node, outbox: Outbox): readonly string[] {
  switch (message.type) {
    case "Campaign":
    case "TimeoutNow": {
      const begun = campaign(before, "election");
      return E.isLeft(begun) ? [`(no campaign: ${reasonText(begun.left)})`] : [];
    }
    case "RequestVote":
    case "RequestPreVote": {
      if (outbox.length === 0) return ["(no answer)"];
      if (message.term < before.term) return ["(refuses: the term is old)"];
      // A refusal leaves the vote, leader and log unchanged, so the reason can be recomputed afterwards.
      const vote = checkVote(after, message);
      return E.isLeft(vote) ? [`(refuses: ${reasonText(vote.left)})`] : [];
    }
    case "Tick":
      return O.isNone(before.timeout) && O.isSome(after.timeout)
        ? [`(draws the election timeout ${after.timeout.value})`]
        : [];
    case "ApplyConfChange":
    case "InstallSnapshot":
      return before.configuration === after.configuration ? [] : [`(${configurationText(after.configuration)})`];
    default:
      return [];
  }
}
