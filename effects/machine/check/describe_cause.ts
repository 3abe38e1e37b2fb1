// Words the "Likely cause" in an error of `checkMachine`, with its remedy. Each text continues that label, so it begins in lower case.
import { E } from "../../../core/fp_ts.ts";
import { listInWords } from "../../base/words.ts";
import { InvalidResult } from "../replica.ts";
import { NULL_PROTOTYPE } from "./composite.ts";
import { callerOf, changeOfCodecs, decodedAt } from "./commands.ts";
import type { Given } from "./copy.ts";
import type { Fault } from "./find_fault.ts";

export const RELEASE_ADVICE = "To add a field or change a rule, write a new version with defineMachine: see " +
  "docs/guides/service.md#change-the-machine. Under startHost, deploy code that knows both versions to all nodes, and then " +
  "switch by a command.";

export function describeCause(given: Given, fault: Fault): string {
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
      return describeLoss(given, fault);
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

/** The likely cause of a difference after a restore. */
function describeLoss({ machine }: Given, { position, what }: Fault): string {
  if (what.type === "differs" && what.difference.expected.startsWith(NULL_PROTOTYPE)) {
    return `${position === 0 ? "the copy of initial" : "a snapshot"} loses the null prototype, so keys such as ` +
      '"constructor" seem to exist afterwards. Use a Map, or a plain object with Object.hasOwn.';
  }
  return "a snapshot loses or changes something, so a node that restarts or catches up differs from the others. " +
    (machine.stateCodec === undefined ? DEFAULT_CODEC_LOSES : STATE_CODEC_LOSES);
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
