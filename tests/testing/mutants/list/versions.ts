// A cluster version that does not match its members.
import type { Mutant } from "../mutant.ts";

const file = "tests/compat/features/cluster_version_test.ts";

export const VERSIONS: readonly Mutant[] = [
  {
    name: "version-of-the-newest-member",
    area: "shell",
    description: "The cluster version rises although a member lacks it, so that member is locked out.",
    file: "effects/runtime/node/state/planned_update.ts",
    find: "Math.min(...members.map((member) => member.version))",
    replace: "Math.max(...members.map((member) => member.version))",
    detector: { by: "tests", file, filter: "waits for the last old member" },
    expected: ["the cluster version waits for the last old member"],
  },
  {
    name: "newest-version-for-every-cluster",
    area: "shell",
    description:
      "A job's cluster rises above the minimum, so a worker of 0.16.0 can no longer take its directory over.",
    file: "effects/embedded/replicate/member.ts",
    find: "maxVersion: MIN_PEER_VERSION,",
    replace: "",
    detector: { by: "tests", file, filter: "a store stays at the minimum" },
    expected: ["a store stays at the minimum"],
  },
];
