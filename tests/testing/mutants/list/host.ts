// Mutants of `startHost`: one for each rule of the contract for hosts, and some for its requests and snapshots.
import type { Mutant } from "../mutant.ts";

export function caughtBy(test: string, file = "start_host_test.ts"): Pick<Mutant, "area" | "detector" | "expected"> {
  return {
    area: "shell",
    detector: { by: "tests", file: `tests/host/${file}`, filter: test },
    expected: [test],
  };
}

export const HOST: readonly Mutant[] = [
  {
    name: "host-steps-inside-send",
    description: "A message that arrives inside `send` is stepped before the outbox is carried out.",
    file: "effects/host/shell/turns.ts",
    find: "    inputs.push(input);",
    replace: "    if (inputs.length > 0) return this.#handle(input);\n    inputs.push(input);",
    ...caughtBy("startHost, rule 1:"),
  },
  {
    name: "host-does-not-await-its-write",
    description: "The messages of a `Persist` leave before the storage has finished the write.",
    file: "effects/host/shell/write_queue.ts",
    find: "await this.#storage.write(",
    replace: "this.#storage.write(",
    ...caughtBy("startHost, rule 2:"),
  },
  {
    name: "host-omits-snapshot-status",
    description: "A lost snapshot is never reported, so the leader never repeats it.",
    file: "effects/host/shell/catch_up.ts",
    find: 'report({ type: "SnapshotStatus", peer, arrived });',
    replace: "",
    ...caughtBy("startHost, rule 3:"),
  },
  {
    name: "host-changes-members-only-as-leader",
    description: "Followers do not report membership changes to their reducer.",
    file: "effects/host/shell/driver.ts",
    find: "if (change !== null) this",
    replace: 'if (change !== null && this.node.role === "leader") this',
    ...caughtBy("startHost, rule 4:"),
  },
  {
    name: "host-skips-restore",
    description: "A received snapshot does not reach the state machine.",
    file: "effects/host/shell/driver.ts",
    find: "this.replica.restore(effect.snapshot.data);",
    replace: "",
    ...caughtBy("startHost, rule 5:"),
  },
  {
    name: "host-ticks-without-randomness",
    description: "Every tick has the same random number, so votes stay split.",
    file: "effects/host/shell/driver.ts",
    find: "(random + (this.node.id * GOLDEN_RATIO) % 1) % 1",
    replace: "0",
    ...caughtBy("startHost, rule 6:"),
  },
  {
    name: "host-ignores-snapshot-wanted",
    description: "The leader takes no snapshot for a new member.",
    file: "effects/host/shell/driver.ts",
    find: "this.isSnapshotWanted = true;",
    replace: "",
    ...caughtBy("startHost, rule 7:"),
  },
  {
    name: "host-settles-by-index-alone",
    description: "A proposal succeeds with the reply of the entry that has replaced it.",
    file: "core/host/outcome.ts",
    find: "result?.entry.term === term",
    replace: "result !== undefined",
    ...caughtBy("startHost, rule 8:"),
  },
  {
    name: "host-ignores-fault",
    description: "A node that reports a `Fault` keeps running.",
    file: "effects/host/shell/driver.ts",
    find: 'case "Fault":',
    replace: 'case "Fault": break;',
    ...caughtBy("startHost, rule 9:"),
  },
  {
    name: "host-restarts-without-its-snapshot",
    description: "A restart applies the log to the initial state instead of the snapshot.",
    file: "effects/host/shell/driver.ts",
    find: "if (O.isSome(node.snapshot)) replica.restore(node.snapshot.value.data);",
    replace: "",
    ...caughtBy("startHost, rule 10:"),
  },
  {
    name: "host-reads-too-early",
    description: "A sole voter reads before it has committed an entry of its term.",
    file: "effects/host/shell/procedures.ts",
    find: 'while (isNewLeader(driver)) yield "term begun"; // a sole',
    replace: "// a sole",
    ...caughtBy("startHost, rule 11:"),
  },
  {
    name: "host-read-joins-earlier-read",
    description: "A read shares a round of heartbeats that began before it.",
    file: "effects/host/shell/procedures.ts",
    find: 'batch.phase = "closed";',
    replace: "",
    ...caughtBy("startHost: a read does not share"),
  },
  {
    name: "host-confirms-without-entry",
    description: "A membership change succeeds while only the leader knows of its commit.",
    file: "effects/host/shell/procedures.ts",
    find: 'batch.phase = "confirming";',
    replace: "return E.right(driver.applied.configuration);",
    ...caughtBy("startHost: a confirmed change"),
  },
  {
    name: "host-compacts-behind-sent-snapshot",
    description: "The leader compacts the entries after a snapshot that is still on its way, as in baidu/braft#423.",
    file: "core/host/snapshots.ts",
    find: "needed.includes(index)",
    replace: "false",
    ...caughtBy("a follower catches up under steady writes", "start_host_faults_landing_test.ts"),
  },
  {
    name: "host-repeats-every-probe",
    description:
      "The leader repeats a large probe for each response to a heartbeat, which congests a slow link for good.",
    file: "core/host/catch_up.ts",
    find: "if (isCopy && tick < before.value.repeatAt) return O.none;",
    replace: "",
    ...caughtBy("startHost: a large probe", "catch_up_test.ts"),
  },
];
