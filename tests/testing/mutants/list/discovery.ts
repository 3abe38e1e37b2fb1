// Mutants that revert the safeguards of discovery.
import type { Simulation, Tests } from "../detector.ts";
import type { Mutant } from "../mutant.ts";

const JOINS = "core/forming/joins.ts";
const GIVE_WAY = "core/forming/give_way.ts";

const DEPLOYMENTS: Simulation = { by: "simulator", profile: "calm", deployments: true, limit: 60 };

/** A simulated deployment takes many seeds to form a second cluster. */
const TWO_CLUSTERS: Tests = {
  by: "tests",
  file: "tests/runtime/node/forming/discovery_test.ts",
  filter: "discoverCluster",
};

export const DISCOVERY: readonly Mutant[] = [
  {
    name: "shared-name-is-one-node",
    area: "shell",
    file: "core/forming/candidates.ts",
    find: "const DEFAULT_SHARED_EXPECT = 3;",
    replace: "const DEFAULT_SHARED_EXPECT = 1;",
    description: "A node that finds only itself under the name of all nodes bootstraps a cluster of its own.",
    detector: DEPLOYMENTS,
    caughtAt: 1,
    expected: ["A deployment forms one cluster"],
  },
  {
    name: "joins-any-cluster-that-answers",
    area: "shell",
    file: "core/forming/choice.ts",
    find: "isListedCluster(cluster, list, O.toUndefined(config.address))",
    replace: "true",
    also: [{ file: JOINS, find: "listsEveryNode &&", replace: "false &&" }],
    description: "An empty node follows a stale DNS answer into another cluster.",
    detector: DEPLOYMENTS,
    caughtAt: 1,
    expected: ["Nodes join only their own cluster", "The cluster recovers"],
  },
  {
    name: "stale-name-replaces-a-member",
    area: "shell",
    file: JOINS,
    find: "provesLoss(state, former, request)",
    replace: "true",
    description: "A silent member is removed because its name or IP address leads to an empty node.",
    detector: DEPLOYMENTS,
    caughtAt: 3,
    expected: ["No member with data is removed"],
  },
  {
    name: "second-cluster-keeps-serving",
    area: "shell",
    file: GIVE_WAY,
    find: "=> isPremature(state, view, other)",
    replace: "=> false",
    description: "A sole founder that lost its volume serves an empty cluster beside the original.",
    detector: TWO_CLUSTERS,
    expected: ["stops only the younger of two clusters"],
  },
  {
    name: "cluster-with-writes-gives-way",
    area: "shell",
    file: "effects/runtime/node/forming/node_view.ts",
    find: "isChange: () => true",
    replace: "isChange: () => false",
    description: "A second cluster stops although it has acknowledged writes.",
    detector: TWO_CLUSTERS,
    expected: ["keeps two clusters with writes running"],
  },
  {
    name: "added-processes-never-look-again",
    area: "shell",
    file: GIVE_WAY,
    find: "answer.hasId && hasGrown(",
    replace: "false && hasGrown(",
    description: "A process that starts before the original one, and has elected no leader, never joins it.",
    detector: { by: "tests", file: "tests/embedded/replicate/growth_test.ts", filter: "in one deploy" },
    expected: ["a job grows in one deploy"],
  },
  {
    name: "two-clusters-go-unnoticed",
    area: "shell",
    file: "effects/runtime/node/forming/node_forming.ts",
    find: "return journal.raise(",
    replace: "return void (",
    description: "Two clusters with writes serve side by side without an alarm.",
    detector: TWO_CLUSTERS,
    expected: ["keeps two clusters with writes running"],
  },
  {
    name: "distant-learner-is-never-promoted",
    area: "shell",
    file: "core/forming/voters.ts",
    find: "MAX_PROMOTION_LAG.entries || !lags(leader, history, id)",
    replace: "MAX_PROMOTION_LAG.entries",
    description: "Under load, a distant learner never comes within a fixed number of entries.",
    detector: DEPLOYMENTS,
    caughtAt: 1,
    expected: ["A learner that keeps up is promoted"],
  },
  {
    name: "restart-announces-an-old-address",
    area: "shell",
    file: "effects/runtime/start_node.ts",
    find: "forming.address ?? formerAddress",
    replace: "settings.address ?? formerAddress",
    description: "A member that goes by its IP address keeps announcing the one that it had before a restart.",
    detector: DEPLOYMENTS,
    caughtAt: 3,
    expected: ["The cluster recovers"],
  },
];
