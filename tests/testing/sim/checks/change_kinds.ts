// The kinds of membership change.
import type { MemberChanges } from "../../../../effects/runtime/node/contract/raft_node.ts";
import { addressOf } from "../../../../effects/testing/sim/simulated_host/environment.ts";

/** The three voters, a learner, and a running node that is not a member. */
export type Ids = Record<"leader" | "first" | "second" | "learner" | "newcomer", number>;

export const at = (...ids: number[]): Map<number, string> => new Map(ids.map((id) => [id, addressOf(id)]));

export const KINDS: Readonly<Record<string, (ids: Ids) => MemberChanges>> = {
  "add a voter": ({ newcomer }) => ({ add: at(newcomer) }),
  "add a learner": ({ newcomer }) => ({ learners: at(newcomer) }),
  "promote a learner": ({ learner }) => ({ promote: [learner] }),
  "remove a learner": ({ learner }) => ({ remove: [learner] }),
  "remove a follower": ({ first }) => ({ remove: [first] }),
  "demote a follower": ({ first }) => ({ learners: at(first) }),
  "remove the leader": ({ leader }) => ({ remove: [leader] }),
  "demote the leader": ({ leader }) => ({ learners: at(leader) }),
  "replace a follower": ({ newcomer, second }) => ({ add: at(newcomer), remove: [second] }),
  "replace the leader": ({ leader, newcomer }) => ({ add: at(newcomer), remove: [leader] }),
  "demote the leader for a newcomer": ({ leader, newcomer }) => ({ add: at(newcomer), learners: at(leader) }),
  "swap the leader and a learner": ({ leader, learner }) => ({ learners: at(leader), promote: [learner] }),
  "demote the leader and a follower": ({ first, leader }) => ({ learners: at(leader, first) }),
  "demote the leader, remove a follower": ({ leader, second }) => ({ learners: at(leader), remove: [second] }),
  "remove the leader, demote the first follower": ({ first, leader }) => ({ learners: at(first), remove: [leader] }),
  "remove the leader, demote the second one": ({ leader, second }) => ({ learners: at(second), remove: [leader] }),
  "demote every voter": ({ first, leader, learner, second }) => ({
    learners: at(leader, first, second),
    promote: [learner],
  }),
};
