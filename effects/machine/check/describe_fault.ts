// Writes the error and the warnings of `checkMachine`: where the machine fails, what differs, and the likely cause.
//
// The input is a `Fault` from `find_fault.ts`. Its `what` is the symptom: two copies of the machine differ, one throws,
// or a snapshot fails. Its `cause` is the condition under which that happens, such as another clock. Its `position`
// counts the commands that were applied, so 0 is the initial state. `Given` has the machine and its commands.
import { E } from "../../../core/fp_ts.ts";
import { reasonOf } from "../../base/problem.ts";
import { listInWords } from "../../base/words.ts";
import { InvalidResult } from "../replica.ts";
import { capture, NULL_PROTOTYPE } from "./capture.ts";
import { callerOf, changeByCodec, changeOfCodecs, decodedAt, preparedAt } from "./commands.ts";
import type { Given } from "./copy.ts";
import { show } from "./difference.ts";
import type { Cause, Fault } from "./find_fault.ts";
import type { RecordedSnapshot } from "./history.ts";
import type { Comparison } from "./releases.ts";
import { isOfReply } from "./runs.ts";

/** The two copies that a cause compares: the reference, and the other one. */
const SIDES: Readonly<Record<Exclude<Cause["type"], "recorded" | "continued">, readonly [string, string]>> = {
  clock: ["with one clock", "with another"],
  codecClock: ["without a snapshot", "after a restore at another time"],
  random: ["with some random numbers", "with others"],
  outside: ["in one run", "in another"],
  decode: ["at first", "after other snapshots have been decoded"],
  snapshot: ["without a snapshot", "after a restore"],
  release: ["with the previous machine", "with this one"],
  stop: ["", ""],
};

const VIEW_ADVICE = "If this part of the state may differ, such as a cache, leave it out with the option view. " +
  "Leave it out of the stateCodec too, or the nodes stop when they compare their states.";

/** Most commands are shown whole, so that a reader can copy them into a test. */
const MAX_COMMAND_CHARS = 300;

export const RELEASE_ADVICE = "To add a field or change a rule, write a new version with defineMachine: see " +
  "docs/guides/service.md#change-the-machine. Under startHost, deploy code that knows both versions to all nodes, and then " +
  "switch by a command.";

/** The error that `checkMachine` throws for a fault. */
export function errorOf(given: Given, fault: Fault): Error {
  const lines = [`The machine fails ${describePlace(given, fault)}:`, `  ${describeMismatch(fault)}`];
  if (mayLackTime(given, fault)) lines.push(WITH_TIME_ADVICE);
  const advice = mayNeedView(fault) ? ` ${VIEW_ADVICE}` : "";
  lines.push(`Likely cause: ${describeCause(given, fault)}${advice}`, ...describeOtherCauses(given, fault));
  return new Error(lines.join("\n"), fault.what.type === "differs" ? {} : { cause: fault.what.error });
}

/** Whether the difference is in a part of the state that the user may want to exclude from the comparison. */
function mayNeedView(fault: Fault): boolean {
  const { cause, what } = fault;
  const comparesReleases = "snapshot" in cause || cause.type === "release";
  if (comparesReleases || cause.type === "decode") return false;
  return what.type === "differs" && !isOfReply(fault);
}

const WITH_TIME_ADVICE = "This check has no withTime, so apply got no time. If the node has that option, " +
  "pass the same function to checkMachine, and ignore the rest of this error.";

/** Whether `apply` may have thrown only because the test has not passed the node's `withTime`. */
function mayLackTime(given: Given, { cause, position }: Fault): boolean {
  const hasLogTimes = given.history.commands[0]?.time !== undefined;
  return cause.type === "stop" && hasLogTimes && given.prepare === undefined && reachesApply(given, position);
}

/** Whether there is a command at this position, and the codec can decode it. */
function reachesApply(given: Given, position: number): boolean {
  return position > 0 && E.isRight(decodedAt(given, position));
}

/** The warning about a comparison that the previous machine has ended. */
export function describeEnd({ history }: Given, { error, position }: NonNullable<Comparison["end"]>): string {
  if (position === 0) return `Nothing was compared with the previous machine, which cannot start: ${reasonOf(error)}`;
  return `The comparison with the previous machine ends before ` +
    `${history.nameOf(position)}, at which that machine fails. ` +
    `That is expected at the command that switches to a release, or at a crash that it fixes. ` +
    `The error is: ${shortened(reasonOf(error))}`;
}

/** The warning about a difference from a previous machine that has `fault`. */
export function describeUnreliable(previous: Given, fault: Fault): string {
  return `This machine differs from the previous one, but that proves nothing, because the previous one is not ` +
    `deterministic ${describePlace(previous, fault)}: ${describeMismatch(fault)} ` +
    "To look for changed rules, pass a previous machine in which only that is fixed.";
}

/** A codec's message may list every member of a union. */
const MAX_REASON_CHARS = 200;

function shortened(reason: string): string {
  return reason.length > MAX_REASON_CHARS ? `${reason.slice(0, MAX_REASON_CHARS)}…` : reason;
}

/** Further causes, which can make a correct `apply` fail. */
function describeOtherCauses(given: Given, { cause, position }: Fault): readonly string[] {
  const lines: string[] = [];
  const change = position === 0 ? null : changeByCodec(given, position);
  if (change !== null) {
    lines.push(
      `The commandCodec also changes command${change.path} from ${change.expected} to ${change.actual}, which may be the cause.`,
    );
  }
  if (cause.type === "stop" && given.history.start !== null && reachesApply(given, position)) {
    lines.push(
      `If this machine is a new release, the snapshot at which the log begins may also lack a new field. ${RELEASE_ADVICE}`,
    );
  }
  return lines;
}

function describePlace(given: Given, { matched, position, what }: Fault): string {
  const { nameOf, start } = given.history;
  if (position === 0) return start === null ? "in its initial state" : `at the log's snapshot of entry ${start.index}`;
  // `matched` is the last position at which the copies were seen to agree.
  const isExact = position - matched <= 1 || what.type === "throws";
  if (!isExact) return `at a command from ${nameOf(matched + 1)} to ${nameOf(position)}`;
  const command = preparedAt(given, position);
  if (E.isLeft(command)) return `at ${nameOf(position)}`;
  return `at ${nameOf(position)}, ${show(capture(command.right).root, MAX_COMMAND_CHARS)}`;
}

function describeMismatch({ cause, what }: Fault): string {
  switch (what.type) {
    case "differs": {
      const { actual, expected, path } = what.difference;
      const [reference, other] = sidesOf(cause);
      return `${path} is ${expected} ${reference}, and ${actual} ${other}.`;
    }
    case "throws":
      if (cause.type === "continued") {
        return `After a start from ${nameOfSnapshot(cause.snapshot)}, it throws ${what.error}`;
      }
      if (cause.type === "release") return `Unlike the previous machine, it throws ${what.error}`;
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

function describeCause(given: Given, fault: Fault): string {
  const { cause, position, what } = fault;
  switch (cause.type) {
    case "clock":
      return `${callerOf(given, position, "clock")} reads the clock with ${listInWords(cause.functions)}. ` +
        "Put the time into the command instead" +
        (given.history.commands[0].time === undefined ? "." : ", with withTime.");
    case "codecClock":
      return `the stateCodec reads the clock with ${listInWords(cause.functions)}, so nodes that restart at ` +
        "different times differ. Restore exactly what was saved, and expire data in apply, by a time in the command.";
    case "random":
      return `${callerOf(given, position, "random")} uses ${listInWords(cause.functions)}. ` +
        "Put the random value into the command, or derive it from the index.";
    case "outside":
      return "apply uses data outside the state, such as a counter, a cache, a shared constant that it updates, or a " +
        "clock or source of randomness that it has imported or saved. Keep that data in the state, or put it into the command.";
    case "decode":
      return "stateCodec.decode merges into or reuses live data, so a restored node may keep data that the snapshot " +
        "does not have. Build a new state from the bytes alone, sharing nothing with initial or an earlier result.";
    case "snapshot":
      if (what.type === "differs" && what.difference.expected.startsWith(NULL_PROTOTYPE)) {
        return `${position === 0 ? "the copy of initial" : "a snapshot"} loses the null prototype, so keys such as ` +
          '"constructor" seem to exist afterwards. Use a Map, or a plain object with Object.hasOwn.';
      }
      return "a snapshot loses or changes something, so a node that restarts or catches up differs from the others. " +
        (given.machine.stateCodec === undefined ? DEFAULT_CODEC_LOSES : STATE_CODEC_LOSES);
    case "stop":
      if (what.type === "throws") return describeThrow(given, position, what.error);
      return `${given.machine.stateCodec === undefined ? "a snapshot" : "the stateCodec"} cannot hold this state, ` +
        "so a node could never compact its log.";
    case "release":
      return `${describeChange(given, cause.previous, fault)} ${RELEASE_ADVICE}`;
    case "continued":
      return `apply needs something that the stored snapshots lack, so restarted nodes would stop or differ. ${RELEASE_ADVICE}`;
    case "recorded":
      if (what.type === "codecFails") {
        return `the stateCodec no longer reads the snapshots that nodes have stored. ${RELEASE_ADVICE}`;
      }
      return cause.rival === undefined
        ? "initial, a codec or apply has changed since the log was recorded, for example by a new default. Or apply " +
          "used something other than the state and the command. Old and new nodes would differ. " +
          `With the recorded release as previous, the error names a changed command. ${RELEASE_ADVICE}`
        : `the recorded replicas had diverged, because the snapshots of nodes ${cause.snapshot.node} and ${cause.rival.node} differ. ` +
          "They ran different code, or an apply that used something other than the state and the command.";
  }
}

const DEFAULT_CODEC_LOSES = "A snapshot drops properties that are not enumerable, and the link to any object outside " +
  "the state.";
const STATE_CODEC_LOSES =
  "The stateCodec must restore every field with its type. JSON makes two objects of one that is in " +
  "two places, and drops undefined fields and the sign of zero.";

const KEEP_DECODING = "Keep decoding it as before, and refuse such commands before you propose them.";

/** The likely cause of an error that every copy of the machine throws. */
function describeThrow(given: Given, position: number, error: unknown): string {
  if (error instanceof InvalidResult) {
    return "apply is async, or one of its branches returns something else. Await outside data before you propose, and put it into the command.";
  }
  if (position > given.history.recorded) {
    return "apply or the commandCodec does not handle this command, which would stop every node. Reject an invalid command in the reply.";
  }
  if (E.isLeft(decodedAt(given, position))) {
    return "the commandCodec refuses a command that the recorded release has accepted, which would stop every node " +
      `that replays it. ${KEEP_DECODING} If no command can be decoded, the log may be that of another machine.`;
  }
  return "apply does not handle this command, which would stop every node. If the recorded release has thrown too, " +
    "handle the command, or reject it in the reply. If that release has applied it, this one must do the same.";
}

/** The likely cause of a difference from the `previous` release of the machine. */
function describeChange(given: Given, previous: Given["machine"], { position, what }: Fault): string {
  if (what.type === "codecFails") return "the stateCodec does not read the snapshots of the previous machine.";
  if (position === 0) return "initial has changed, so a node that replays the log from its start would differ.";
  const isLogged = position <= given.history.recorded;
  if (what.type === "throws") {
    return E.isLeft(decodedAt(given, position))
      ? `the commandCodec refuses a command that the previous machine applies, so new nodes would stop. ${KEEP_DECODING}`
      : "apply no longer handles a command that the previous machine applies, so new nodes would stop. " +
        "It must give the same result as before, because rejecting the command would make nodes differ.";
  }
  const change = changeOfCodecs(given, previous, position);
  const culprit = change === null
    ? "apply has changed what this command does"
    : `the commandCodec has changed: command${change.path} was ${change.expected}, and is now ${change.actual}`;
  const switchHint = isLogged ? "" : " If this command is the switch, check it in a call without previous.";
  return `${culprit}. Old and new nodes would differ, and a restart would rewrite acknowledged results.${switchHint}`;
}
