// Forks one node's run by changing its inputs after a given step. Peers do not react: their messages stay as recorded.
// `fork_timeline.ts` forks a whole cluster.
import type { Message } from "../../../core/message.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { implementing, required } from "../../base/options/types.ts";
import { Problem, recognizeAcrossCopies } from "../../base/problem.ts";
import type { Input, Run } from "../../recording/mod.ts";

/** Changes to a run's inputs. */
export interface Edits {
  /** The last unchanged step. */
  readonly at: number;
  /** Later steps to omit. */
  readonly drop?: readonly number[];
  /** The node receives these messages right after step `at`. */
  readonly insert?: readonly Message[];
  /** Replacement inputs for later steps, by step number. */
  readonly edit?: ReadonlyMap<number, Message>;
}

const ARRAY = { name: "an array", is: Array.isArray };

/** The step numbers are checked against the run. */
export const EDIT_OPTIONS: OptionTable<Edits> = {
  at: required({ name: "a step number", is: (value) => typeof value === "number" }),
  drop: ARRAY,
  insert: ARRAY,
  edit: implementing("a Map", "get", "keys"),
};

/** Thrown when an edit refers to a step or node that cannot be edited. */
export class EditError extends Problem {
  /** The name of the error. */
  override readonly name = "EditError";
}
recognizeAcrossCopies(EditError, "EditError");

/** Applies `edits` to `run`. Throws {@linkcode EditError}. */
export function forkRun(run: Run, edits: Edits): Run {
  const { at, drop = [], insert = [], edit = new Map<number, Message>() } = decodeOrThrow(edits, EDIT_OPTIONS);
  const last = run.before + run.inputs.length;
  if (!Number.isSafeInteger(at) || at < run.before || at > last) {
    throw new EditError(
      `Step ${at} is out of range: the run has steps ${run.before + 1} to ${last}, ` +
        `and the earliest fork point is ${run.before}.`,
    );
  }
  for (const number of [...drop, ...edit.keys()]) {
    if (number > at && number <= last) continue;
    throw new EditError(`Step ${number} cannot be changed: only steps ${at + 1} to ${last} come after step ${at}.`);
  }
  const dropped = new Set(drop);
  const past = run.inputs.slice(0, at - run.before);
  const ms = past[past.length - 1]?.ms ?? 0;
  const inserted = insert.map((message): Input => ({ message, ms }));
  const future: Input[] = [];
  for (let number = at + 1; number <= last; number++) {
    const input = run.inputs[number - run.before - 1];
    if (!dropped.has(number)) future.push({ ms: input.ms, message: edit.get(number) ?? input.message });
  }
  return { ...run, inputs: [...past, ...inserted, ...future] };
}
