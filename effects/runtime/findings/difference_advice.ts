// The advice for an operator whose replicas have diverged. It is shared, so that a node's alarm and the next steps of
// `status` and `doctor` say the same.
import { RUNBOOK } from "../../machine/marks/describe_refusal.ts";

/** Explains how to reproduce a divergence in a test. */
export const FAILING_TEST: string = "To get a failing test of a machine of `stateMachineOf`, first copy the data " +
  "directory, and call `checkMachine(machine, { history: await readHistory(copy), withTime })`. Omit `withTime` if the " +
  "machine has none, and pass the old machine as `previous` if it has changed.";

/** For a machine in SQLite whose commands have changed other rows. */
export const RESULTS_RUNBOOK = "See docs/guides/troubleshooting.md#results-differ";

/** Rolling back against a majority would only move the difference to the next node. */
export const RESULTS_ADVICE: string =
  "Halt the deploy, and start any voter that is down. Restart each node that fails " +
  "/ready with the code that most voters run now: the previous release, unless most of them have the new one. If no " +
  `majority decides, give all nodes the same code, and run \`raftfold repair\`. ${RESULTS_RUNBOOK}`;

/** For nodes whose states or replies differ from each other. `protocols` names the client addresses of the nodes. */
export function replicaAdvice(protocols: readonly string[]): string {
  if (protocols.includes("resp")) {
    return "Unless a majority has outvoted the wrong nodes, decide which node is right, and on each wrong node run " +
      "`RAFT REPAIR <right id>`.";
  }
  return "If a node has stopped because of this, its error says how to continue. If a voter is down, start it with the " +
    "code that it had, so that it can decide. If all nodes keep running, remove the cause, decide which one is right, " +
    `and call \`repairFrom(id)\` at the others. ${RUNBOOK}`;
}
