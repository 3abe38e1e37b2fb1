// Words the error of `checkMachine`: where the machine fails, what differs, and the likely cause.
import * as E from "fp-ts/lib/Either.js";
import { reasonOf } from "../../runtime/problem.ts";
import { listInWords } from "../../runtime/words.ts";
import { logCodec } from "../shell/machine_codecs.ts";
import { capture, NULL_PROTOTYPE } from "./capture.ts";
import type { Subject } from "./copy.ts";
import { show } from "./difference.ts";
import type { Cause, Fault } from "./find_fault.ts";

/** The two copies that a cause compares: the reference, and the other one. */
const SIDES: Readonly<Record<Exclude<Cause["type"], "recorded">, readonly [string, string]>> = {
  clock: ["with one clock", "with another"],
  random: ["with some random numbers", "with others"],
  outside: ["in one run", "in another"],
  decode: ["at first", "after other snapshots have been decoded"],
  snapshot: ["without a snapshot", "after a restore"],
  stop: ["", ""],
};

const VIEW_ADVICE = "If this part of the state may differ, such as a cache, leave it out with the option view.";

export function errorOf(subject: Subject, fault: Fault): Error {
  const { what } = fault;
  const isStateDifferent = what.type === "differs" && !what.difference.path.startsWith("reply");
  const mayNeedView = isStateDifferent && fault.cause.type !== "recorded" && fault.cause.type !== "decode";
  const lines = [
    `The machine fails ${describePlace(subject, fault)}`,
    `  ${describeMismatch(fault)}`,
    `Likely cause: ${describeCause(fault)}${mayNeedView ? ` ${VIEW_ADVICE}` : ""}`,
  ];
  return new Error(lines.join("\n"), what.type === "differs" ? {} : { cause: what.error });
}

function describePlace({ history, machine }: Subject, { matched, position, what }: Fault): string {
  const { commands, nameOf, start } = history;
  if (position === 0) {
    return start === null ? "in its initial state:" : `at the log's snapshot of entry ${start.index}:`;
  }
  const isExact = position - matched <= 1 || what.type === "throws";
  if (!isExact) return `at a command from ${nameOf(matched + 1)} to ${nameOf(position)}:`;
  const codec = logCodec("commandCodec", machine.commandCodec);
  const command = E.flatten(E.tryCatch(() => codec.decode(commands[position - 1].data), String));
  const shown = command?._tag === "Right" ? `, ${show(capture(command.right).root)}` : "";
  return `at ${nameOf(position)}${shown}:`;
}

function describeMismatch({ cause, what }: Fault): string {
  switch (what.type) {
    case "differs": {
      const { actual, expected, path } = what.difference;
      const [one, other] = cause.type === "recorded"
        ? ["with this machine", `in the snapshot that node ${cause.snapshot.node} had at entry ${cause.snapshot.index}`]
        : SIDES[cause.type];
      return `${path} is ${expected} ${one}, and ${actual} ${other}.`;
    }
    case "throws":
      return `${what.isAlone ? "Only one of two copies" : "It"} throws ${what.error}`;
    case "codecFails":
      return `A snapshot fails: ${reasonOf(what.error)}`;
  }
}

function describeCause({ cause, what }: Fault): string {
  switch (cause.type) {
    case "clock":
      return `apply reads the clock with ${listInWords(cause.functions)}. Put the time into the command instead.`;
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
      return what.type === "throws"
        ? "apply or the commandCodec does not handle this command, which would stop every node. Reject an invalid command in the reply."
        : "the stateCodec cannot hold this state, which would stop a node at its next snapshot.";
    case "recorded":
      if (what.type === "codecFails") return "the stateCodec no longer reads the snapshots that nodes have stored.";
      return cause.rival === undefined
        ? "apply has changed since the log was recorded, or it used something other than the state and the command. " +
          "Old and new nodes would differ. If you have added a field, leave it out with the option view."
        : `the recorded replicas had diverged, because the snapshots of nodes ${cause.snapshot.node} and ${cause.rival.node} differ. ` +
          "They ran different code, or an apply that used something other than the state and the command.";
  }
}
