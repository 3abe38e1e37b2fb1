// The mistakes of a host that `fuzzRaft` finds, each with a seed that shows it and the breach that its report must name.
import type { Breach } from "../../../effects/logs/fold/host_contract/rules.ts";
import { type HostHabits, type Mistake, ownHost } from "./own_host.ts";
import type { PlantedRow } from "./planted.ts";

interface Row {
  readonly seed: number;
  readonly cause: Breach;
  readonly consistent?: readonly Breach[];
  readonly habits?: HostHabits;
}

type Rows = Partial<Record<Mistake, Row>>;

const WITHOUT_SNAPSHOTS: Rows = {
  // A host that carries out an Apply twice would repeat the same index.
  "steps an old state from inside an effect": { seed: 1, cause: "oldState", consistent: ["apply"] },
  "skips writes of only a term or a vote": { seed: 2, cause: "hardState" },
  // A node applies only durable entries, so in both cases the state machine gets none.
  "never gives Persisted": { seed: 1, cause: "persisted", consistent: ["apply"] },
  "drops its own votes and acknowledgements": { seed: 1, cause: "ownMessages" },
  "loses the hard state": { seed: 2, cause: "hardState" },
  "loses the vote in a restart": { seed: 6, cause: "hardState" },
  "drops every Send": { seed: 1, cause: "send" },
  "sends every message to one peer": { seed: 1, cause: "send" },
  "delivers to the wrong node": { seed: 2, cause: "receiver" },
  "does not tick a leader": { seed: 1, cause: "tick" },
  "does not tick after a restart": { seed: 2, cause: "tick" },
  "has a constant random": { seed: 1, cause: "random" },
};

const WITH_SNAPSHOTS: Rows = {
  // The index that a host passes to start is not visible.
  "ignores the outbox of start": { seed: 1, cause: "startOutbox", consistent: ["appliedIndex"] },
  "delivers then before its write": { seed: 1, cause: "writeOrder" },
  // The node shows an empty log, but not its term.
  "loses entries in a restart": { seed: 1, cause: "entries", consistent: ["restart"] },
  // The nodes only apply different entries, as they do if entries are lost, or applied before they are committed.
  "does not truncate the log on disk": { seed: 4, cause: "truncation", consistent: ["entries", "apply"] },
  // Compact may have overtaken Applied.
  "never gives Applied": { seed: 1, cause: "apply", consistent: ["compact"] },
  "never gives SnapshotStatus": { seed: 1, cause: "snapshotStatus" },
  "ignores SnapshotWanted": { seed: 1, cause: "snapshotWanted", habits: { isLazy: true } },
  "does not restore a snapshot": { seed: 1, cause: "restore" },
  "does not restore its snapshot at a restart": { seed: 1, cause: "restoreAtStart" },
  "does not store the data of a snapshot": { seed: 1, cause: "snapshotData" },
  "compacts without a snapshot": { seed: 1, cause: "compact" },
  "gives a snapshot the current term": { seed: 1, cause: "snapshot" },
};

export const HOST_BUGS: readonly PlantedRow[] = Object.entries({ ...WITHOUT_SNAPSHOTS, ...WITH_SNAPSHOTS }).map((
  [mistake, { habits, ...row }],
) => ({
  ...row,
  name: `a host ${mistake}`,
  create: ownHost({ ...habits, mistake: mistake as Mistake }),
  options: { exerciseSnapshots: mistake in WITH_SNAPSHOTS },
}));
