/**
 * Recordings hold every input of a node's reducer, so that its run can be replayed exactly.
 *
 * {@linkcode fileRecorder} writes them, {@linkcode readRecording} reads them as a stream of records, and a {@linkcode
 * Replayer} reruns them and reports any divergence. This module needs no file system. `FORMAT.md` describes the
 * formats.
 *
 * @module
 */
export { Continuity } from "./continuity.ts";
export { diskFiles } from "./disk_files.ts";
export { exportLines, LineWriter } from "./export_jsonl.ts";
export { fileRecorder } from "./file_recorder.ts";
export type { FileRecorderOptions } from "./recorder_options.ts";
export { type Hash, Hasher, hexadecimal, parseHash, sameHash } from "./hash.ts";
export { Keyframe } from "./keyframe.ts";
export { hasPayload, LeftOut, type Payloads } from "./payload.ts";
export { readJsonLines } from "./read_jsonl.ts";
export { readRecording, type RecordingFile } from "./reader.ts";
export * from "./record.ts";
export { Replayer, type ReplayOptions, replayRecords } from "./replayer.ts";
export type { CutEnd, Difference, ReplayedStart, ReplayedStep, Watch } from "./replayed.ts";
export { SegmentDecoder } from "./segment_decoder.ts";
export { stateHash } from "./state_hash.ts";
export { type Hashes, StepChecks } from "./step_checks.ts";
export { addSummary, emptySummary, type RunSummary, summaryToJson } from "./summary.ts";
export type { Version } from "../../wire/version.ts";
