// Mutants of the rules for long election timeouts, and for steps that outlast their lease.
import { LONG_TIMEOUT } from "../../explore/long_timeout.ts";
import type { Detector } from "../detector.ts";
import type { Mutant } from "../mutant.ts";

const RESTARTS: Detector = { by: "model checker", bounds: LONG_TIMEOUT.restarts, limit: 200_000 };
const TRANSFERS: Detector = { by: "model checker", bounds: LONG_TIMEOUT.transfers, limit: 200_000 };

/** The model checker has no clock, so tests catch the mutants that only change how long a node waits. */
function caughtByTest(filter: string, name: string = filter): Pick<Mutant, "detector" | "expected"> {
  return { detector: { by: "tests", file: "tests/core/leaderless_test.ts", filter }, expected: [name] };
}

export const BLOCKING: readonly Mutant[] = [
  {
    name: "restart-ends-a-full-promise",
    area: "protocol",
    file: "core/lease.ts",
    find: "hasFullPromise(election) || (election.shortPromise",
    replace: "(hasFullPromise(election) && !election.status.leaseEndsOnDisconnect) || (election.shortPromise",
    description: "A node's own option decides whether its promise survives a restart.",
    detector: RESTARTS,
    caughtAt: 1372,
    expected: ["Only time ends a full promise"],
  },
  {
    name: "empty-node-skips-a-long-timeout",
    area: "protocol",
    file: "core/leaderless.ts",
    find: " && log.lastIndex > 0",
    replace: " && log.lastIndex >= 0",
    description: "An empty node campaigns before a missing member has had its time to appear.",
    detector: RESTARTS,
    caughtAt: 2,
    expected: ["A long timeout is awaited"],
  },
  {
    name: "follower-skips-a-long-timeout",
    area: "protocol",
    file: "core/leaderless.ts",
    find: "O.isNone(lead)",
    replace: "lead !== undefined",
    description: "A follower campaigns against a leader that may only be blocked.",
    detector: RESTARTS,
    caughtAt: 208,
    expected: ["A long timeout is awaited"],
  },
  {
    name: "long-timeout-skipped-without-short-promises",
    area: "protocol",
    file: "core/leaderless.ts",
    find: " && asksForShortPromises(node)",
    replace: "",
    description: "A node campaigns early without leaseEndsOnDisconnect.",
    detector: RESTARTS,
    caughtAt: 239,
    expected: ["A long timeout is awaited"],
  },
  {
    name: "lost-transfer-restores-the-lease",
    area: "protocol",
    file: "core/transfer.ts",
    find: "...own, transfer: O.none, succession",
    replace: "...own, lease: { ...own.lease, isRevoked: false }, transfer: O.none, succession",
    description: "A leader takes a closed connection for proof that the target of its transfer cannot be elected.",
    detector: TRANSFERS,
    caughtAt: 97,
    expected: ["A transfer ends the leases of its term"],
  },
  {
    name: "leaderless-campaigns-never-back-off",
    area: "protocol",
    file: "core/leaderless.ts",
    find: "2 ** failedElections",
    replace: "1 ** failedElections",
    description: "A candidate starts over before slow voters can answer, again and again.",
    ...caughtByTest("no leader", "campaigns after one to two seconds"),
  },
  {
    name: "split-vote-repeats-in-step",
    area: "protocol",
    file: "core/leaderless.ts",
    find: " + splitVoteTicks(node)",
    replace: " + 0 * splitVoteTicks(node)",
    description: "With long ticks, the candidates of a split vote retry at the same moment.",
    ...caughtByTest("no leader", "retries a split vote"),
  },
  {
    name: "any-priority-skips-a-long-timeout",
    area: "protocol",
    file: "core/succession.ts",
    find: "priority >= JOB_PRIORITY_BONUS && ",
    replace: "",
    description: "A preferred voter takes over before it has been stable for five timeouts.",
    ...caughtByTest("a voter with the job"),
  },
  {
    name: "reopening-forgets-the-others",
    area: "protocol",
    file: "core/lease.ts",
    find: "[...kept, ...added]",
    replace: "[...added.length > 0 ? added : kept]",
    description: "A second reconnection makes a leader forget the first.",
    detector: { by: "tests", file: "tests/core/lease_test.ts", filter: "A short promise" },
    expected: ["remembers a reopening"],
  },
  {
    name: "step-is-saved-through-the-next-leader",
    area: "shell",
    file: "effects/embedded/replicate/save_window.ts",
    find: 'tenure.addEventListener("abort", close);',
    replace: "",
    description: "A run can still dispatch after its node has lost the leadership.",
    detector: { by: "tests", file: "tests/testing/sim/busy/save_window_test.ts", filter: "outlasts its lease" },
    expected: ["is not saved once another node leads"],
  },
];
