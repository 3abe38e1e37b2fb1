// Words the error of `checkMachine`: where the machine fails, what differs, and the likely cause.
import { E } from "../../../core/fp_ts.ts";
import { reasonOf } from "../../runtime/problem.ts";
import { listInWords } from "../../runtime/words.ts";
import { logCodec } from "../shell/machine_codecs.ts";
import { InvalidResult } from "../shell/replica.ts";
import { capture, NULL_PROTOTYPE } from "./capture.ts";
import type { Subject } from "./copy.ts";
import { findDifference, show } from "./difference.ts";
import type { Cause, Fault } from "./find_fault.ts";
import type { RecordedSnapshot } from "./history.ts";

/** The two copies that a cause compares: the reference, and the other one. */
const SIDES: Readonly<Record<Exclude<Cause["type"], "recorded" | "continued">, readonly [string, string]>> = {
  clock: ["with one clock", "with another"],
  codecClock: ["without a snapshot", "after a restore at another time"],
  random: ["with some random numbers", "with others"],
  outside: ["in one run", "in another"],
  decode: ["at first", "after other snapshots have been decoded"],
  snapshot: ["without a snapshot", "after a restore"],
  stop: ["", ""],
};

const VIEW_ADVICE = "If this part of the state may differ, such as a cache, leave it out with the option view.";

export const RELEASE_ADVICE = "To add a field or change a rule, deploy code that knows both versions to all nodes, " +
  "and then switch by a command: see docs/guides/service.md#change-the-machine.";

type Checked = Pick<Subject, "history" | "machine">;

export function errorOf(subject: Checked, fault: Fault): Error {
  const { what } = fault;
  const isStateDifferent = what.type === "differs" && !what.difference.path.startsWith("reply");
  const mayNeedView = isStateDifferent && !("snapshot" in fault.cause) && fault.cause.type !== "decode";
  const mayLackField = fault.cause.type === "stop" && subject.history.start !== null;
  const lines = [
    `The machine fails ${describePlace(subject, fault)}`,
    `  ${describeMismatch(fault)}`,
    `Likely cause: ${describeCause(fault)}${mayNeedView ? ` ${VIEW_ADVICE}` : ""}`,
    ...describeChangedCommand(subject, fault),
    ...mayLackField ? [`The snapshot at which the log begins may also lack a new field. ${RELEASE_ADVICE}`] : [],
  ];
  return new Error(lines.join("\n"), what.type === "differs" ? {} : { cause: what.error });
}

/** A field that the codec drops makes a correct `apply` fail in ways that point elsewhere. */
function describeChangedCommand(subject: Checked, { position }: Fault): readonly string[] {
  const { originals = [] } = subject.history;
  if (position === 0 || originals.length === 0) return [];
  const decoded = commandAt(subject, position);
  const change = E.isLeft(decoded)
    ? null
    : findDifference(capture(originals[position - 1]).root, capture(decoded.right).root);
  return change === null ? [] : [
    `The commandCodec also changes command${change.path} from ${change.expected} to ${change.actual}, which may be the cause.`,
  ];
}

function commandAt({ history, machine }: Checked, position: number): E.Either<string, unknown> {
  const codec = logCodec("commandCodec", machine.commandCodec);
  return E.flatten(E.tryCatch(() => codec.decode(history.commands[position - 1].data), String));
}

function describePlace(subject: Checked, { matched, position, what }: Fault): string {
  const { nameOf, start } = subject.history;
  if (position === 0) {
    return start === null ? "in its initial state:" : `at the log's snapshot of entry ${start.index}:`;
  }
  const isExact = position - matched <= 1 || what.type === "throws";
  if (!isExact) return `at a command from ${nameOf(matched + 1)} to ${nameOf(position)}:`;
  const command = commandAt(subject, position);
  const shown = E.isRight(command) ? `, ${show(capture(command.right).root)}` : "";
  return `at ${nameOf(position)}${shown}:`;
}

function describeMismatch({ cause, what }: Fault): string {
  switch (what.type) {
    case "differs": {
      const { actual, expected, path } = what.difference;
      const [one, other] = sidesOf(cause);
      return `${path} is ${expected} ${one}, and ${actual} ${other}.`;
    }
    case "throws":
      if (cause.type === "continued") {
        return `After a start from ${nameOfSnapshot(cause.snapshot)}, it throws ${what.error}`;
      }
      return `${what.isAlone ? "Only one of two copies" : "It"} throws ${what.error}`;
    case "codecFails":
      return `A snapshot fails: ${reasonOf(what.error)}`;
  }
}

function sidesOf(cause: Cause): readonly [string, string] {
  if (cause.type === "recorded") return ["with this machine", `in ${nameOfSnapshot(cause.snapshot)}`];
  if (cause.type === "continued") {
    return ["after the whole log", `after a start from ${nameOfSnapshot(cause.snapshot)}`];
  }
  return SIDES[cause.type];
}

function nameOfSnapshot({ index, node }: RecordedSnapshot): string {
  return `the snapshot that node ${node} had at entry ${index}`;
}

function describeCause({ cause, what }: Fault): string {
  switch (cause.type) {
    case "clock":
      return `apply reads the clock with ${listInWords(cause.functions)}. Put the time into the command instead.`;
    case "codecClock":
      return `the stateCodec reads the clock with ${
        listInWords(cause.functions)
      }, so nodes that restart at different times differ. Restore exactly what was saved, and expire data in apply, by a time in the command.`;
    case "random":
      return `apply uses ${
        listInWords(cause.functions)
      }. Put the random value into the command, or derive it from the index.`;
    case "outside":
      return "apply uses data outside the state, such as a counter, a cache, a shared constant that it updates, or a " +
        "clock or source of randomness that it has imported or saved. Keep that data in the state, or put it into the command.";
    case "decode":
      return "stateCodec.decode merges into or reuses live data, so a restored node may keep data that the snapshot " +
        "does not have. Build a new state from the bytes alone, sharing nothing with initial or an earlier result.";
    case "snapshot":
      if (what.type === "differs" && what.difference.expected.startsWith(NULL_PROTOTYPE)) {
        return 'a snapshot loses the null prototype, so keys such as "constructor" seem to exist afterwards. Use a Map with a stateCodec, or a plain object with Object.hasOwn.';
      }
      return "a snapshot loses or changes something, so a node that restarts or catches up differs from the others. " +
        "The stateCodec must restore every field with its type. A snapshot also makes two objects of one that is in " +
        "two places, may change the order of keys, and as JSON drops undefined fields and the sign of zero.";
    case "stop":
      if (what.type === "throws" && what.error instanceof InvalidResult) {
        return "apply is async, or one of its branches returns something else. Await outside data before you propose, and put it into the command.";
      }
      return what.type === "throws"
        ? "apply or the commandCodec does not handle this command, which would stop every node. Reject an invalid command in the reply."
        : "the stateCodec cannot hold this state, which would stop a node at its next snapshot.";
    case "continued":
      return `apply needs something that the stored snapshots lack, so restarted nodes would stop or differ. ${RELEASE_ADVICE}`;
    case "recorded":
      if (what.type === "codecFails") {
        return `the stateCodec no longer reads the snapshots that nodes have stored. ${RELEASE_ADVICE}`;
      }
      return cause.rival === undefined
        ? "apply has changed since the log was recorded, or it used something other than the state and the command. " +
          `Old and new nodes would differ. ${RELEASE_ADVICE}`
        : `the recorded replicas had diverged, because the snapshots of nodes ${cause.snapshot.node} and ${cause.rival.node} differ. ` +
          "They ran different code, or an apply that used something other than the state and the command.";
  }
}
