// Mutants that show only after a fault which excuses similar symptoms. Each passes if its excuse is too broad.
import { only } from "../detectors.ts";
import type { Mutant } from "../mutant.ts";

const SMALL = { seconds: 6, clients: 2, nodes: 3, electionMs: 500 };

export const EXCUSES: readonly Mutant[] = [
  {
    name: "popped-job-is-not-put-back",
    area: "shell",
    file: "effects/kv/redis/blocked_clients.ts",
    find: "    await this.pops.putBack(command, request, reply);\n",
    replace: "",
    description: "A job that was popped for a disconnected worker is lost. Its node stops, but only later.",
    detector: only({ delayMs: [10, 30] }, {
      scripts: true,
      plan: SMALL,
      events: [{ type: "blackouts", at: 5_500, forMs: 400 }],
      limit: 10,
    }),
    caughtAt: 1,
    expected: ["Application"],
  },
  {
    name: "donor-reports-its-own-state-as-corrupt",
    area: "shell",
    file: "effects/runtime/node/replica/integrity.ts",
    find: '      case "Snapshot":\n',
    replace:
      '      case "Snapshot":\n        this.#alert("stateCorrupt", this.#parts.identity.id, "it needs repair");\n',
    description: "A healthy node raises an integrity alarm while it repairs a peer.",
    detector: only({}, { plan: SMALL, events: [{ type: "corruptStates", at: 2_000, node: "leader" }], limit: 3 }),
    caughtAt: 1,
    expected: ["Integrity checks pass"],
  },
  {
    name: "full-disk-counts-as-an-io-error",
    area: "shell",
    file: "effects/runtime/storage/health.ts",
    find: 'if (kind === "Full") {',
    replace: "if (false) {",
    description: "A node takes a full disk for a broken one, and stops although it could continue.",
    detector: only({}, {
      plan: SMALL,
      events: [{ type: "fullDisks", at: 2_000, node: "leader", forMs: 2_000 }],
      limit: 3,
    }),
    caughtAt: 1,
    expected: ["Nodes do not stop by themselves"],
  },
  {
    name: "later-leader-demoted-without-a-transfer",
    area: "shell",
    file: "effects/runtime/node/admin/before_change.ts",
    find: "  return transferBefore({",
    replace: "  return engine.node.term > 1 ? O.none : transferBefore({",
    description: "After a failover, a leader that loses its vote steps down without a successor.",
    detector: only({}, {
      plan: { ...SMALL, seconds: 17, clients: 1 },
      events: [
        { type: "crashes", at: 2_000, node: "leader", forMs: 2_000 },
        { type: "memberChanges", at: 15_000, node: "leader", change: "demote" },
      ],
      limit: 3,
    }),
    caughtAt: 1,
    expected: ["A membership change pauses writes only briefly"],
  },
];
