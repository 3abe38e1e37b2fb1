// Features that reach a member whose release does not know them.
import type { Mutant } from "../mutant.ts";

const WITHHELD = "tests/compat/features/withheld_landing_test.ts";

export const VERSIONS: readonly Mutant[] = [
  {
    name: "arrival-time-for-every-release",
    area: "shell",
    description: "Keyed commands always carry their arrival time, so an older member stops at the first one.",
    file: "effects/runtime/node/requests/write_queue.ts",
    find: 'supports(system.cluster.version, "keyArrival")',
    replace: "true",
    detector: { by: "tests", file: WITHHELD, filter: "keyArrival" },
    expected: ["keyArrival is withheld"],
  },
  {
    name: "commit-notice-for-every-release",
    area: "shell",
    description: "CommitNotice goes to any peer with a cluster record, although an older one closes the connection.",
    file: "effects/runtime/node/node.ts",
    find: '"commitNotice"',
    replace: '"record"',
    detector: { by: "tests", file: WITHHELD, filter: "commitNotice" },
    expected: ["commitNotice is withheld"],
  },
];
