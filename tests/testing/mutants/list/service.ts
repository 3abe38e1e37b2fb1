// Bugs that keep a healthy majority from serving. Only the simulator's lasting phase sees them.
import type { Scenario } from "../../../../effects/testing/sim/lasting/scenario.ts";
import type { Simulation } from "../detector.ts";
import type { Mutant } from "../mutant.ts";

const SERVES = "A healthy majority serves";
const STAYS = "A healthy leader stays";
const CHANGES = "Members can be changed";

/** The lasting phase alone, on three nodes. */
function lasting(scenario: Partial<Scenario>, more: Partial<Simulation> = {}): Simulation {
  return {
    by: "simulator",
    profile: "calm",
    plan: { seconds: 2, nodes: 3, clients: 2, electionMs: 1_000, lasting: true },
    scenario: {
      ...{ faults: [], hitsLeader: true, laggingMs: 0, clients: "steady", largeBytes: 0, operation: { type: "none" } },
      ...scenario,
    },
    limit: 5,
    ...more,
  };
}

const CHALLENGE = "core/leadership/challenge.ts";
const COMPARISON = "core/leadership/comparison.ts";
const NEVER_LAGS = {
  file: COMPARISON,
  find: "lags && lost.length === 0",
  replace: "lags && lost.length < 0",
};
const EQUALLY_NARROW = lasting({
  largeBytes: 100_000,
  everywhere: { type: "bandwidth", bytesPerMs: 25, direction: "both" },
});

export const SERVICE: readonly Mutant[] = [
  {
    name: "reads-wait-for-the-leaders-disk",
    area: "shell",
    file: "effects/runtime/node/requests/reads.ts",
    find: "await rpc.ask(leader, request, { timeoutMs: settings.electionMs })",
    replace: "O.map(E.map((index) => ({ index, time: 0 })))" +
      '(await rpc.ask(leader, { ...request, type: "Read" }, { timeoutMs: settings.electionMs }))',
    // The reads must also succeed while the slow node leads.
    preconditions: [NEVER_LAGS],
    description: "A read on a healthy follower waits until the leader has applied its read index, as in 0.4.0.",
    detector: lasting({ faults: [{ type: "slowDisk", ms: 1_500 }] }),
    caughtAt: 1,
    expected: [SERVES],
  },
  {
    name: "reads-stop-on-the-last-node",
    area: "shell",
    file: "core/reconfigure.ts",
    find: "reconsiderReads(after, replication);",
    replace: "",
    description: "A read round that is pending when the last peer is removed blocks all later reads, as in 0.4.0.",
    detector: lasting({ operation: { type: "shrinkToOne" } }, { limit: 20 }),
    caughtAt: 3,
    expected: [SERVES],
  },
  {
    name: "log-is-compacted-while-a-snapshot-is-made",
    area: "shell",
    file: "effects/runtime/node/replica/snapshot_sender.ts",
    find: "this.holds.begin(peer, Math.max(applier.index, node.log.snapshot.index));",
    replace: "",
    description: "Every snapshot for a new member is outdated by the time that it has been made, as in 0.4.0.",
    detector: lasting({ operation: { type: "join", stage: "making", ms: 15_000 } }, { durable: true }),
    caughtAt: 1,
    expected: [CHANGES, STAYS], // the leader resigns over its outdated snapshot
  },
  {
    name: "log-is-compacted-while-a-snapshot-is-loaded",
    area: "shell",
    file: "effects/runtime/node/replica/snapshot_sender.ts",
    find: "if (!arrived) this.holds.end(peer);",
    replace: "this.holds.end(peer);",
    description: "A new member needs another snapshot by the time that it has loaded one, as in 0.4.0.",
    detector: lasting({ operation: { type: "join", stage: "loading", ms: 17_000 } }),
    caughtAt: 1,
    expected: [CHANGES, SERVES],
  },
  {
    name: "large-command-silences-the-leader",
    area: "shell",
    file: "effects/runtime/transport/heartbeat_echo.ts",
    find: "return [this.#last];",
    replace: "return [];",
    description: "Heartbeats wait behind a large command on a slow link, which deposes the leader, as in 0.4.0.",
    detector: EQUALLY_NARROW,
    caughtAt: 1,
    expected: [STAYS, SERVES],
  },
  {
    name: "slow-leader-stays",
    area: "shell",
    file: CHALLENGE,
    find: "return mayReplace ?",
    replace: "return !mayReplace ?",
    description: "A leader whose round trips take most of an election timeout keeps its place.",
    detector: lasting({ faults: [{ type: "latency", ms: 350, direction: "both" }] }),
    caughtAt: 1,
    expected: [SERVES],
  },
  {
    name: "unreachable-leader-stays",
    area: "shell",
    file: COMPARISON,
    find: "if (gained.length > lost.length)",
    replace: "if (gained.length > lost.length + 1)",
    description: "A healthy node that cannot reach the leader never serves, although another voter reaches both.",
    detector: lasting({ faults: [{ type: "cut", direction: "both", peers: 1 }] }),
    caughtAt: 1,
    expected: [SERVES],
  },
  {
    name: "narrow-leader-is-never-ignored",
    area: "shell",
    file: CHALLENGE,
    find: "until: now + WAIT_TIMEOUTS * timing.electionMs",
    replace: "until: 0",
    description: "A leader whose links are blocked by a large command keeps its followers and completes no transfer.",
    detector: lasting({ faults: [{ type: "bandwidth", bytesPerMs: 2, direction: "out" }], largeBytes: 100_000 }),
    caughtAt: 1,
    expected: [SERVES],
  },
  {
    name: "idle-links-count-as-fast",
    area: "shell",
    file: COMPARISON,
    find: "if (bytes === 0)",
    replace: "if (bytes >= 0)",
    description: "Followers replace a leader whose links are busy, although their own are just as narrow.",
    detector: { ...EQUALLY_NARROW, limit: 10 },
    caughtAt: 6,
    expected: [STAYS],
  },
];
