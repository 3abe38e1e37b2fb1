// A buggy counter that the `simulate` command must catch.
import type { App } from "../../../../effects/testing/sim/app.ts";
import { type Subject, subjectOf } from "../../../../effects/testing/sim/batch/subject.ts";
import { counter } from "../../../examples/counter.ts";

/** A counter whose `restore` is broken, which shows after a crash with a snapshot. */
export const forgetfulCounter: App<number, number, null, number> = {
  machine: () => ({ ...counter(), restore: async (chunks) => void await Array.fromAsync(chunks) }),
  command: (random) => 1 + Math.floor(random.next() * 9),
  query: () => null,
};

export const subject: Subject = subjectOf(() => forgetfulCounter);
