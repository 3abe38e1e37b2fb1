// Mutants of early elections, waived leases and the record of promises.
import { PRESETS } from "../../../../effects/testing/explore/presets.ts";
import type { Detector } from "../detector.ts";
import type { Mutant } from "../mutant.ts";

const inReducer = (filter: string): Detector => ({ by: "tests", file: "tests/core/early_election_test.ts", filter });
const inNode = (filter: string): Detector => ({
  by: "tests",
  file: "tests/runtime/node/leadership/failover_test.ts",
  filter,
});

export const FAILOVER: readonly Mutant[] = [
  {
    name: "closed-connection-ends-the-promise",
    area: "protocol",
    file: "core/early_election.ts",
    find: "withEarly({ ...node, lead: O.none },",
    replace:
      "withEarly({ ...node, lead: O.none, election: { ...node.election, promisedMs: 0, isPromiseRenewed: false } },",
    description: "A follower takes a closed connection for proof that the lease has ended.",
    detector: { by: "model checker", bounds: PRESETS.failover.bounds, limit: 500_000 },
    expected: ["At most one lease at a time", "Reads are linearizable"],
  },
  {
    name: "lease-rests-on-waived-promises",
    area: "protocol",
    file: "core/lease.ts",
    find: "lease: { ...node.own.lease, rounds: [] }",
    replace: "lease: node.own.lease",
    description: "A leader counts a promise for a heartbeat that told the follower to make none.",
    detector: inReducer("a lease"),
    expected: ["is never held by a leader that waives it"],
  },
  {
    name: "early-rivals-split-the-vote",
    area: "protocol",
    file: "core/candidate.ts",
    find: `outcome === "lost" || !awaitsSupport(candidate, votes)`,
    replace: `outcome === "lost" || votes.length > 0`,
    description: "Two of five nodes win their early pre-votes together, and split the election.",
    detector: inReducer("when the leader closes its connections"),
    expected: ["the survivors elect the best log in one term"],
  },
  {
    name: "promise-record-outlives-a-promise",
    area: "shell",
    file: "effects/runtime/node/leadership/promise_record.ts",
    find: "O.isNone(response.read) ||",
    replace: "O.isNone(response.read) || response.term > 0 ||",
    description: "A follower that promises keeps the record that it owes nothing, and votes right after a restart.",
    detector: inNode("when the leader is killed"),
    expected: ["a follower keeps its promise across a crash"],
  },
];
