// When a membership change begins with a leadership transfer.
import * as O from "fp-ts/lib/Option.js";
import { type PlannedChange, transferBefore } from "../../../core/leadership/member_change.ts";
import { table } from "./views.ts";

const decide = (change: Partial<PlannedChange>) =>
  O.toNullable(transferBefore({ leader: 1, voters: [1, 2, 3], removed: [], demoted: [], ...change }));

table("the transfer before a membership change", decide, [
  ["no voter is affected", { removed: [4], demoted: [5] }, null],
  ["followers lose their votes", { removed: [2], demoted: [3] }, null],
  ["the leader is removed", { removed: [1] }, { avoid: [], isDemotion: false }],
  ["the leader is demoted", { demoted: [1] }, { avoid: [], isDemotion: true }],
  ["it is removed, and a follower demoted", { removed: [1], demoted: [2] }, { avoid: [2], isDemotion: false }],
  ["it is demoted, and a follower removed", { removed: [3, 4], demoted: [1] }, { avoid: [3], isDemotion: true }],
  ["no voter keeps its vote", { removed: [1, 2], demoted: [3] }, null],
  ["the sole voter is demoted", { voters: [1], demoted: [1] }, null],
]);
