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
    name: "job-beside-a-misread-fence",
    area: "shell",
    description: "A job's cluster rises to a version in which a worker of 0.17.0 takes the node's fence for the term.",
    file: "effects/embedded/replicate/member.ts",
    find: ", skippedVersion: FEATURE_VERSIONS.fenceBase",
    replace: "",
    detector: { by: "tests", file, filter: "a store skips the version" },
    expected: ["a store skips the version"],
  },
];
