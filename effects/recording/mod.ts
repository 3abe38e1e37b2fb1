// The format of the binary recordings of `startNode`, and their replay. Nothing here needs a file system, so it also
// runs in browsers. `public.ts` has the recorder that writes the files, and FORMAT.md describes them.
export { exportLines } from "./export_jsonl.ts";
export { message } from "./json_dialect.ts";
export { Keyframe } from "./keyframe.ts";
export { HEADER_FIELD, readJsonLines } from "./read_jsonl.ts";
export { readRecording, type RecordingFile } from "./reader.ts";
export {
  type CutRecord,
  describePlace,
  Disagreement,
  type EndRecord,
  type EntriesRecord,
  type GapRecord,
  type KeyframeCause,
  type KeyframeRecord,
  type OrderedPlace,
  type Place,
  type PlacedRecord,
  type RecordingRecord,
  type Records,
  type SegmentRecord,
  type StepsRecord,
  type WrittenRecord,
} from "./record.ts";
export type { CutEnd, Difference, ReplayedStep } from "./replayed.ts";
export { Replayer } from "./replayer.ts";
export { type Input, type Reducer, type Run, RunCollector, runOf, type RunStep, stepsOf } from "./run.ts";
export { SegmentDecoder } from "./segment_decoder.ts";
export { SEGMENT_SUFFIX, sequenceOf } from "./segment_name.ts";
export { type Hashes, StepChecks } from "./step_checks.ts";
export { linesOfRuns, recordsOf } from "./write_run.ts";
