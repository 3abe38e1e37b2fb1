// What to do about states that differ. A node's alarm and the next steps of `status` and `doctor` give the same advice.

export const FAILING_TEST: string = "To get a failing test of a machine of `stateMachineOf`, first copy the data " +
  "directory, and call `checkMachine(machine, { history: await readHistory(copy), withTime })`. Omit `withTime` if the " +
  "machine has none, and pass the old machine as `previous` if it has changed.";

const OTHER_CAUSES =
  "If that test passes, look for a `query` that changes the state, such as by `sort`, or for a changed " +
  "`sessions` option.";

const UNDO = "To undo a change, start the old code before the node takes a snapshot or a backup, with the new " +
  "`appVersion` if every member has had it.";

/** For a node whose replay has given another state than before. */
export const REPLAY_ADVICE: string = [
  FAILING_TEST,
  OTHER_CAUSES,
  UNDO,
  "To accept it, start without `strictReplay`, call `compact()`, and restart.",
  "If `apply` is not deterministic, no code can reproduce this history: deploy the fix without `strictReplay`, call " +
  "`compact()` at the node whose state you keep and `repairFrom(id)` at the others, restart them, and set the option again.",
  "See docs/guides/troubleshooting.md#undo-or-accept-a-change.",
].join(" ");

/** For nodes whose states or replies differ from each other. `protocols` names the client addresses of the nodes. */
export function replicaAdvice(protocols: readonly string[]): string {
  if (protocols.includes("resp")) {
    return "Unless a majority has outvoted the wrong nodes, decide which node is right, and on each wrong node run " +
      "`RAFT REPAIR <right id>`.";
  }
  return [
    FAILING_TEST,
    OTHER_CAUSES,
    "Then deploy the old code or a fix, without `strictReplay`. If the nodes still differ, call `compact()` at the one " +
    "whose state you keep and `repairFrom(id)` at the others. Restart them, and set the option again if you use it.",
    "See docs/guides/troubleshooting.md#nondeterministic-history.",
  ].join(" ");
}
