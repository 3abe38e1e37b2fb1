// Mutants of `stateMachineOf` and `checkMachine`.
import type { Mutant } from "../mutant.ts";

type Catch = Pick<Mutant, "area" | "detector" | "expected">;

function caughtIn(file: string, test: string): Catch {
  return { area: "shell", detector: { by: "tests", file, filter: test }, expected: [test] };
}

function caughtInMachine(test: string, file: string): Catch {
  return caughtIn(`tests/machine/${file}`, test);
}

function caughtInMarks(test: string, subject: string): Catch {
  return caughtIn(`tests/runtime/node/replica/marks/${subject}_landing_test.ts`, test);
}

function caughtInReleases(test: string, subject: string): Catch {
  return caughtIn(`tests/runtime/node/releases/${subject}_landing_test.ts`, test);
}

function caughtInResults(test: string): Catch {
  return caughtIn("tests/runtime/node/replica/results/mistakes_landing_test.ts", test);
}

export const MACHINES: readonly Mutant[] = [
  {
    name: "unconfirmed-replies-leave",
    description: "A caller gets a reply that only its own node has computed.",
    file: "effects/runtime/node/requests/appended_proposals.ts",
    find: "index <= this.#gate.limit ||",
    replace: "true ||",
    ...caughtInResults("two edited nodes of five"),
  },
  {
    name: "votes-are-not-stored",
    description: "A node that was killed votes again for an entry, with other code.",
    file: "effects/runtime/node/replica/result_check.ts",
    find: "if (this.#confirmer.vote.index > 0) storage",
    replace: "if (this.#confirmer.vote.index < 0) storage",
    ...caughtInResults("a majority that returns from a kill"),
  },
  {
    name: "snapshot-replaces-an-open-vote",
    description: "A snapshot overwrites a vote that belongs to a majority.",
    file: "effects/runtime/node/replica/result_check.ts",
    find: "if (confirmers.mayCopyFrom(this.#confirmer, donor)) return true;",
    replace: "if (donor > 0) return true;",
    ...caughtInResults("a majority that returns from a kill"),
  },
  {
    name: "unchecked-replay-is-committed",
    description: "A replay with edited code reaches the database, so a rollback cannot undo it.",
    file: "effects/machine/sqlite/file/writer.ts",
    find: "if (this.node?.isCheckingReplay()) return;",
    replace: "",
    ...caughtInMachine("a replay with edited code commits nothing", "sqlite/votes_landing_test.ts"),
  },
  {
    name: "adapter-shares-replies",
    description: "A reply shows the effects of later commands.",
    file: "effects/machine/adapter/adapter.ts",
    find: 'replica.copy("reply", reply).copy',
    replace: "reply",
    ...caughtInMachine("later commands change no reply", "adapter/state_machine_of_test.ts"),
  },
  {
    name: "adapter-serves-two-starts",
    description: "A state machine that is started again applies its commands twice.",
    file: "effects/machine/adapter/adapter.ts",
    find: "this.#applied = index;",
    replace: "",
    ...caughtInMachine("a second start on one result", "adapter/state_machine_of_test.ts"),
  },
  {
    name: "simulator-drops-marks",
    description: "The simulator's wrapper of a machine hides its hash, so no mark is compared.",
    file: "effects/testing/sim/checks/replicas.ts",
    find: "managed: managed && this.#watchManaged(",
    replace: "managed: managed?.versions == null ? null : this.#watchManaged(",
    ...caughtInMarks("simulate compares marks", "simulation"),
  },
  {
    name: "node-serves-unchecked-state",
    description: "A read sees a changed state before the node stops.",
    file: "effects/runtime/node/replica/apply.ts",
    find: "return this.#replay !== null || this.dispute !== null ||",
    replace: "return this.dispute !== null ||",
    ...caughtInMarks("nothing shows a changed state after a close", "replay"),
  },
  {
    name: "node-holds-no-replies",
    description: "A node acknowledges replies that a voter has contradicted.",
    file: "effects/runtime/node/requests/appended_proposals.ts",
    find: "this.#isHolding = true;",
    replace: "",
    ...caughtInMarks("a leader or a follower with a changed rule", "replies"),
  },
  {
    name: "random-replies-refuse-a-start",
    description: "A killed node takes replies that are not deterministic for a changed state.",
    file: "effects/runtime/node/replica/marks.ts",
    find: "second !== null && this.#trailCheck.isRepeatedBy(second.trail)",
    replace: "second !== null",
    ...caughtInMarks("a killed node starts alone if its replies have the date", "replies"),
  },
  {
    name: "snapshot-precedes-replay-check",
    description: "A requested snapshot stores a changed state before the replay is checked.",
    file: "effects/runtime/node/replica/apply.ts",
    find: "if (permits.workAtRest && ",
    replace: "if (",
    ...caughtInMarks("nothing shows a changed digest after a kill", "replay"),
  },
  {
    name: "verdict-is-not-stored",
    description: "An outvoted node serves its state again after a restart.",
    file: "core/marks/guard.ts",
    find: '[...first, STORE, { type: "Stop", refusal }]',
    replace: '[...first, { type: "Stop", refusal }]',
    ...caughtInMarks("an outvoted node stops at every start", "peers"),
  },
  {
    name: "new-member-replays-old-commands",
    description: "A member that is added after a snapshot applies old commands with today's code.",
    file: "effects/runtime/node/replica/compaction.ts",
    find: "    this.#discardFirstEntry();\n",
    replace: "",
    ...caughtInMarks("the way out of a changed rule", "recipes"),
  },
  {
    name: "snapshot-lacks-machine-version",
    description: "A node decodes a snapshot with the rules of the oldest version.",
    file: "effects/runtime/node/state/system_state.ts",
    find: "writeUpdate(writer, { ...this.cluster, addresses: undefined });",
    replace: "writeUpdate(writer, { ...this.cluster, addresses: undefined, machineVersion: undefined });",
    ...caughtInReleases("rollouts with rollbacks", "simulation"),
  },
  {
    name: "switch-awaits-no-member",
    description: "The leader switches as soon as any member has the release.",
    file: "core/releases/rollout.ts",
    find: "...joining].every(",
    replace: "...joining].some(",
    ...caughtInReleases("a member that is down holds the switch back, until", "releases"),
  },
  {
    name: "switch-ignores-its-trial",
    description: "The leader proposes a switch whose `migrate` has failed.",
    file: "effects/machine/adapter/migrator.ts",
    find: "  runs[0].requireSameAs(runs[1], links[links.length - 1]);\n",
    replace: "",
    ...caughtInReleases("simulate fails a migrate", "simulation"),
  },
  {
    name: "switch-compares-no-results",
    description: "The leader switches although the members have migrated to different states.",
    file: "effects/runtime/node/releases/trials.ts",
    find: "differing.length > 0",
    replace: "false",
    ...caughtInReleases("a migrate whose result depends on the process", "trials"),
  },
  {
    name: "switch-awaits-no-rehearsal",
    description: "The leader switches although the `migrate` of a member has failed.",
    file: "core/releases/rollout.ts",
    find: "rollout.unproven.length === 0 ? deployedSwitch(rollout) : O.none",
    replace: "deployedSwitch(rollout)",
    ...caughtInReleases("a member that is down holds the switch back if", "trials"),
  },
  {
    name: "switch-migrates-live-state",
    description: "`migrate` gets a copy in its trials, and the frozen live state at the switch.",
    file: "effects/machine/adapter/migrator.ts",
    find: "complete(await draftOf(migration, () => {}), migration)",
    replace: "complete({ state: migration.start.replica.settledState() }, migration)",
    ...caughtInReleases("a migrate may change a state", "simulation"),
  },
  {
    name: "new-command-reaches-old-rules",
    description: "A command that only the new version knows enters the log before the switch.",
    file: "effects/machine/adapter/staged_machine.ts",
    find: "if (this.isNewest) return false;",
    replace: "if (!this.#isUnborn) return false;",
    ...caughtInReleases("rollouts with rollbacks", "simulation"),
  },
  {
    name: "check-machine-takes-uncommitted-entries",
    description: "A log's uncommitted entries count as commands.",
    file: "effects/logs/committed_histories.ts",
    find: "Math.min(commit, log.lastIndex)",
    replace: "log.lastIndex",
    ...caughtInMachine("checkMachine skips an entry", "check/logs_landing_test.ts"),
  },
  {
    name: "check-machine-stops-at-the-next-snapshot",
    description: "A late effect of a field that a recorded snapshot lacks is missed.",
    file: "effects/machine/check/recorded.ts",
    find: "i % stride === 0",
    replace: "false",
    ...caughtInMachine("a hidden new field fails", "check/releases_landing_test.ts"),
  },
  {
    name: "check-machine-ignores-changed-replies",
    description: "A release that changes only a reply passes.",
    file: "effects/machine/check/release_pair.ts",
    find: 'return E.right(difference && { type: "differs", difference });',
    replace: "return E.right(null);",
    ...caughtInMachine(
      "checkMachine gives the right verdict on a history with a changed reply",
      "check/history_test.ts",
    ),
  },
  {
    name: "history-applies-skipped-entries",
    description: "A history has the commands that the node has skipped.",
    file: "effects/history/read_history.ts",
    find: "system, skipEntries);",
    replace: "system, undefined);",
    area: "shell",
    detector: { by: "tests", file: "tests/history/read_history_landing_test.ts", filter: "applied index" },
    expected: ["a history gives the node's state"],
  },
];
