// A non-deterministic counter, which `simulate` must detect.
import { type Subject, subjectOf } from "../../../../effects/testing/sim/batch/subject.ts";
import { counter } from "../../../examples/counter.ts";

export const subject: Subject = subjectOf(() => ({
  machine: () => ({ ...counter(), query: () => Math.random() }),
  command: () => 1,
  query: () => null,
}));
