// Writes runs as a recording, for commands such as `fork` and `shrink`. A `Run` has only a node's first state and its
// inputs, so the hashes that a recording needs are computed by running the reducer.
import { Log } from "../../core/log.ts";
import { step as coreStep } from "../../core/step.ts";
import { LineWriter } from "./export_jsonl.ts";
import type { KeyframeCause, RecordingRecord } from "./record.ts";
import { StepChecks } from "./step_checks.ts";
import type { Reducer, Run } from "./run.ts";

/** The maximum number of steps between full hashes. */
const HASH_INTERVAL_STEPS = 256;

/** Yields the records of a recording of `runs`, which must be consecutive runs of one node. */
export function* recordsOf(runs: readonly Run[], reducer: Reducer = coreStep): Generator<RecordingRecord> {
  let sequence = (runs[0]?.segment.sequence ?? 1) - 1;
  for (let i = 0; i < runs.length; i++) {
    const previous = runs[i - 1];
    const run = runs[i];
    const next = runs[i + 1];
    const { before, segment } = run;
    // A gap in a recorded run divides it into several `Run`s with the same `segment.run`.
    const continuesRun = previous !== undefined && previous.segment.run === segment.run;
    if (continuesRun) {
      const steps = previous.before + previous.inputs.length;
      yield { type: "Gap", before: steps, steps: before - steps };
    } else {
      sequence++;
      yield { ...segment, before, sequence, run: before === 0 ? sequence : segment.run };
    }
    const causeAtSegment = before === 0 ? "start" : "segment";
    yield* keyframeRecords(run, continuesRun ? "gap" : causeAtSegment);
    yield* stepRecords(run, reducer);
    if (next?.segment.run !== segment.run) yield endRecord(run);
  }
}

/** Returns a JSON Lines recording of `runs`, which must be consecutive runs of one node. */
export function linesOfRuns(runs: readonly Run[], reducer: Reducer = coreStep): readonly string[] {
  const writer = new LineWriter();
  const lines = [writer.header()];
  for (const record of recordsOf(runs, reducer)) for (const line of writer.record(record)) lines.push(line);
  lines.push(writer.end());
  return lines;
}

function* keyframeRecords({ node, applies, before }: Run, cause: KeyframeCause): Generator<RecordingRecord> {
  const { log } = node;
  yield {
    type: "Keyframe",
    cause,
    before,
    node: { ...node, log: Log.after(log.snapshot) },
    last: log.last,
    applies,
  };
  if (log.length > 0) yield { type: "Entries", prev: log.snapshot, entries: log.slice(log.first, log.last.index) };
}

function* stepRecords({ segment, node, before, inputs }: Run, reducer: Reducer): Generator<RecordingRecord> {
  const checks = new StepChecks(segment.payloads);
  checks.begin(node);
  checks.advance();
  let state = node;
  let taken = 0;
  while (taken < inputs.length) {
    const batch = nextBatch(inputs, taken);
    const messages = batch.map(({ message }) => message);
    const stepChecks: number[] = [];
    for (const message of messages) {
      const [after, outbox] = reducer(state, message);
      stepChecks.push(checks.step(after, outbox));
      state = after;
    }
    yield {
      type: "Steps",
      before: before + taken,
      ms: batch[0].ms,
      messages,
      checks: stepChecks,
      hashes: checks.hashes(state),
    };
    taken += batch.length;
  }
}

/** The inputs from position `from` on that share a record. A record has one time, so it ends where the time changes. */
function nextBatch(inputs: Run["inputs"], from: number): Run["inputs"] {
  const limit = Math.min(inputs.length, from + HASH_INTERVAL_STEPS);
  let end = from + 1;
  while (end < limit && inputs[end].ms === inputs[from].ms) end++;
  return inputs.slice(from, end);
}

function endRecord({ before, inputs, ended }: Run): RecordingRecord {
  const steps = before + inputs.length;
  return ended ? { type: "End", before: steps } : { type: "Cut", before: steps, bytes: 0, whole: true };
}
