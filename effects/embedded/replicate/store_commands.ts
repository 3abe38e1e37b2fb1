// The commands in the log of `replicate`, and their encoding. This format is permanent.
//
// A *commit* is the changes of one batch of actions, as JSON with one patch per action (`json_patch.ts`). It travels in
// one or more *parts*. A command is a line of JSON with the fields of `Part`, and then up to 256 Ki characters of the
// commit. A *writer* is the node that proposes a commit, and writers that conflict take *turns* (`turns.ts`).
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import type { NodeId } from "../../../core/entry.ts";
import { jsonCodec } from "../../machine/json_codec.ts";
import type { Codec } from "../../machine/state_machine.ts";
import type { Patch } from "./json_patch.ts";
import type { StoreError } from "./store_error.ts";

/** The changes of one batch of actions. */
export interface Commit {
  /** In the first commit, the state before `patches`. */
  readonly initial?: Patch;
  readonly patches: readonly Patch[];
  /** The `appVersion` whose shape the state has afterwards. */
  readonly version: number;
  /** How many of the oldest idempotency keys expire. The writer decides, so replicas need no common settings. */
  readonly expiredKeys: number;
  readonly keys: readonly KeyRecord[];
  /** Former ephemeral members whose tokens are dropped. */
  readonly formerWriters?: readonly NodeId[];
}

/** An action that was applied with an idempotency key. */
export interface KeyRecord {
  readonly key: string;
  /** A hash of the action. */
  readonly digest: string;
  /** Unix milliseconds. */
  readonly time: number;
  /** The JSON of the caller's result, or null. */
  readonly result: string | null;
}

/** A piece of a commit's JSON. The last piece applies the commit. With a `count` of 0, it only asks for a turn or passes. */
export interface Part {
  readonly writer: NodeId;
  /** Identifies the commit. */
  readonly token: string;
  /** The revision that the commit was computed from. */
  readonly base: number;
  readonly index: number;
  readonly count: number;
  /** How long other writers should wait for this one when it is its turn. With 0, it needs no turn. */
  readonly turnMs: number;
  /** Whether the writer of this commit keeps a place in the queue of turns. */
  readonly again?: boolean;
  /** Marks a commit that changes nothing, with the number of its acknowledged actions. The store's own commits have 0. */
  readonly noOps?: number;
  readonly text: string;
}

/** A command from before cluster version 4. */
export interface LegacyAction {
  /** Identifies the `dispatch` call. */
  readonly id: string;
  readonly action: unknown;
  /** The first command fixes the initial state, so replicas agree even if they were started with different ones. */
  readonly initial?: unknown;
}

export type StoreCommand = Part | LegacyAction;

/** Why a legacy action was rejected, or null. */
export type StoreReply = { readonly reason: StoreError["reason"]; readonly message: string } | null;

const ENCODER = new TextEncoder();

/** A part may start with U+FEFF. */
const DECODER = new TextDecoder("utf-8", { ignoreBOM: true });

const LEGACY_CODEC = jsonCodec<LegacyAction>(
  t.intersection([t.type({ id: t.string, action: t.unknown }), t.partial({ initial: t.unknown })]),
);

const HEADER_CODEC = jsonCodec<Omit<Part, "text">>(
  t.intersection([
    t.type({ writer: t.number, token: t.string, base: t.number, index: t.number, count: t.number, turnMs: t.number }),
    t.partial({ again: t.boolean, noOps: t.number }),
  ]),
);

const NEWLINE = 10;

/** A part is a line of JSON and then its text. A legacy action is JSON without a newline. */
export const COMMAND_CODEC: Codec<StoreCommand> = {
  encode(command) {
    if (!("writer" in command)) return LEGACY_CODEC.encode(command);
    const { again, base, count, index, noOps, text, token, turnMs, writer } = command;
    const header = { writer, token, base, index, count, turnMs, again: again || undefined, noOps };
    return ENCODER.encode(`${JSON.stringify(header)}\n${text}`);
  },
  decode(bytes) {
    const end = bytes.indexOf(NEWLINE);
    if (end < 0) return LEGACY_CODEC.decode(bytes);
    const header = HEADER_CODEC.decode(bytes.subarray(0, end));
    return E.isLeft(header) ? header : E.right({ ...header.right, text: DECODER.decode(bytes.subarray(end + 1)) });
  },
};

export const REPLY_CODEC = jsonCodec(t.union([t.null, t.type({ reason: t.string, message: t.string })])) as Codec<
  StoreReply
>;
