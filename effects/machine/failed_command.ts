// The outcome of a command that has thrown and was undone. A machine with transactions returns it in place of a reply, so it
// is cached and compared like one, and the node reports it to the caller as a rejection.
import { E } from "../../core/fp_ts.ts";
import type { Codec } from "./codec.ts";
import { wrapCodec } from "./values/codecs.ts";

/** A symbol of the registry, because a node and its machine may come from different bundles. */
const IS_FAILED: unique symbol = Symbol.for("raftfold.failedCommand");

/** Neither JSON nor a tagged value begins with "!". */
const MARKER = 0x21;

export class FailedCommand {
  /** The same on every node. */
  readonly code: string;
  readonly #message: string | null;

  constructor(code: string, message: string | null = null) {
    this.code = code;
    this.#message = message;
  }

  /** A message depends on the engine, so it is neither stored nor compared. A retry gets only the code. */
  get message(): string {
    return this.#message ?? `An earlier attempt has failed with ${this.code}.`;
  }

  get [IS_FAILED](): true {
    return true;
  }
}

export function isFailedCommand(reply: unknown): reply is FailedCommand {
  return typeof reply === "object" && reply !== null && IS_FAILED in reply;
}

/** Extends a codec of replies to failed commands. */
export function withFailedCommands<Reply>(replies: Codec<Reply>): Codec<Reply> {
  return wrapCodec(replies, (codec): Codec<Reply> => ({
    mediaType: codec.mediaType,
    encode: (reply) => isFailedCommand(reply) ? new TextEncoder().encode(`!${reply.code}`) : codec.encode(reply),
    decode(data) {
      if (data[0] !== MARKER) return codec.decode(data);
      return E.right(new FailedCommand(new TextDecoder().decode(data.subarray(1))) as Reply);
    },
  }));
}
