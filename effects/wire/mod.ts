// The binary encoding shared by the network protocol, the log, snapshots and recordings.
//
// Each type has a function that writes it to a {@linkcode Writer} and one that reads it from a {@linkcode Reader};
// {@linkcode encode} and {@linkcode decode} handle single values. The encoding is canonical: each value has exactly one
// valid form. Decoded byte fields are views of the input.
export * from "./configuration.ts";
export * from "./entry.ts";
export * from "./enumeration.ts";
export { beginFrame, endFrame, FRAME_HEADER, frameAt, type FrameError } from "./frame.ts";
export * from "./hard_state.ts";
export * from "./list.ts";
export * from "./log.ts";
export * from "./message.ts";
export * from "./node.ts";
export * from "./option.ts";
export * from "./options.ts";
export * from "./outbox.ts";
export * from "./reader.ts";
export * from "./snapshot.ts";
export * from "./version.ts";
export * from "./wire_error.ts";
export * from "./writer.ts";
