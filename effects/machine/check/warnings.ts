// Words the warnings of a `checkMachine` that has passed: data that it could not compare, and codecs that change what
// they encode. A correct machine can cause each of these, so none is a fault. `trace` has the replies and the
// checkpoints of the reference run.
import { equalBytes } from "../../base/bytes.ts";
import { listInWords } from "../../base/words.ts";
import { logCodec } from "../machine_codecs.ts";
import { orThrow } from "../machine_codecs.ts";
import { capture } from "./capture.ts";
import { Copy, isComparedAsStored, type Subject } from "./copy.ts";
import { RELEASE_ADVICE } from "./describe_cause.ts";
import { findDifference } from "./difference.ts";
import { findLackingField } from "./recorded.ts";
import { follow } from "./runs.ts";
import { REFERENCE_SETTING, type Trace } from "./reference.ts";
import { compare } from "./mismatch.ts";

export function warningsOf(subject: Subject, trace: Trace): string[] {
  return [
    describeUncompared(subject, trace),
    describeIgnoredFields(subject),
    describeHiddenField(subject, trace),
    describeCommandCodec(subject, trace),
  ].filter((warning) => warning !== null);
}

/** Whether any checkpoint differs from the first. If none does, the commands have tested nothing. */
export function changesState(subject: Subject, { checkpoints }: Trace): boolean {
  const [first, ...later] = checkpoints.values();
  // This spares a large state the comparison, because a snapshot's length changes only with the state.
  if (isComparedAsStored(subject) && later.some(({ snapshot }) => snapshot.length !== first.snapshot.length)) {
    return true;
  }
  return later.some(({ seen, snapshot }) =>
    findDifference(first.seen.root, seen.root) !== null || (seen.mayHideData && !equalBytes(first.snapshot, snapshot))
  );
}

function describeUncompared({ uncompared, view }: Subject, { checkpoints, replies }: Trace): string | null {
  const fields = new Set(uncompared);
  // No snapshot stands in for the private data of a reply or a view.
  for (const { userClass } of replies.values()) {
    if (userClass !== undefined) fields.add(`any private data of ${userClass} in replies`);
  }
  for (const { seen: { userClass } } of view === undefined ? [] : checkpoints.values()) {
    if (userClass !== undefined) fields.add(`any private data of ${userClass} in view(state)`);
  }
  if (fields.size === 0) return null;
  return `It could not compare ${[...fields].join("; ")}. Let replies and the option view return plain data.`;
}

function describeIgnoredFields({ ignoredFields }: Subject): string | null {
  if (ignoredFields.size === 0) return null;
  return `It has found differences in ${listInWords([...ignoredFields])}, which no snapshot shows. ` +
    "That is harmless for a cache or a layout, but the stateCodec must restore any data. " +
    "To avoid this warning, let replies and the option view return plain data.";
}

function describeHiddenField(subject: Subject, trace: Trace): string | null {
  const found = subject.view === undefined ? null : findLackingField(subject, trace);
  if (found === null) return null;
  const { path, snapshot: { index, node } } = found;
  return `view hides ${path}, which the snapshot of node ${node} at entry ${index} lacks. ` +
    `Nodes that start from different snapshots may differ in it. ${RELEASE_ADVICE}`;
}

/** Runs a copy on the commands as they were given, wherever the codec changes them. */
function describeCommandCodec(subject: Subject, trace: Trace): string | null {
  const { nameOf } = subject.history;
  const changed = commandsChangedByCodec(subject);
  if (changed.size === 0) return null;

  const prepare: Subject["prepare"] = (decoded, position) => {
    const command = changed.has(position) ? changed.get(position) : decoded;
    return subject.prepare === undefined ? command : subject.prepare(command, position);
  };
  const copy = new Copy({ ...subject, prepare }, REFERENCE_SETTING);
  copy.restore(copy.replica.save()); // as after any codec, instances may have other internal fields
  const advice = "Unless that is intended, let it keep every field with its type.";
  try {
    const mismatch = follow(copy, trace, 0, trace.end, (checkpoint) => compare(() => copy.differenceFrom(checkpoint)));
    if (mismatch === null) return null;
    const { position, what } = mismatch;
    const effect = what.type === "differs"
      ? `${what.difference.path} is ${what.difference.expected} with it, and ${what.difference.actual} without it`
      : `the machine throws ${what.error} without it`;
    return `The commandCodec changes a result: after ${nameOf(position)}, ${effect}. ${advice}`;
  } catch {
    return `The commandCodec changes the state: without it, view throws. ${advice}`;
  }
}

/** The test's own commands that do not survive encoding and decoding, as they were given, by position. */
function commandsChangedByCodec({ history, machine }: Subject): ReadonlyMap<number, unknown> {
  const codec = logCodec("commandCodec", machine.commandCodec);
  const changed = new Map<number, unknown>();
  for (const [position, original] of history.originals ?? []) {
    const decoded = orThrow("The command", codec.decode(history.commands[position - 1].data));
    if (findDifference(capture(original).root, capture(decoded).root) !== null) changed.set(position, original);
  }
  return changed;
}
