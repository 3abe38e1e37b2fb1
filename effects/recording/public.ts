/**
 * Recordings hold every input of a node's reducer, so that its run can be replayed exactly.
 *
 * {@linkcode fileRecorder} writes them. The commands `replay`, `explain` and `view` read them, and so does `/debugger`.
 * `FORMAT.md` describes the formats.
 *
 * @module
 */
export { fileRecorder } from "./file_recorder.ts";
export type { Payloads } from "../wire/payload.ts";
export type { Place } from "./record.ts";
export { RecordingError } from "../base/input/recording_error.ts";
export type { FileRecorderOptions } from "./recorder_options.ts";
