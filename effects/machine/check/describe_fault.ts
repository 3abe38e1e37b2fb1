// Writes the error and the warnings of `checkMachine`: where the machine fails, what differs, and the likely cause.
//
// The input is a `Fault` from `find_fault.ts`. Its `what` is the symptom: two copies of the machine differ, one throws,
// or a snapshot fails. Its `cause` is the condition under which that happens, such as another clock. Its `position`
// counts the commands that were applied, so 0 is the initial state. `Given` has the machine and its commands.
import { E } from "../../../core/fp_ts.ts";
import { reasonOf } from "../../base/problem.ts";
import { capture } from "./capture.ts";
import { changeByCodec, decodedAt, preparedAt } from "./commands.ts";
import type { Given } from "./copy.ts";
import { show } from "./show.ts";
import type { Cause, Fault } from "./find_fault.ts";
import type { RecordedSnapshot } from "./history.ts";
import type { Comparison } from "./releases.ts";
import { isOfReply } from "./mismatch.ts";
import { describeCause, RELEASE_ADVICE } from "./describe_cause.ts";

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
