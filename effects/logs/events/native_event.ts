// The part of `LogEvent` that the reader of raftfold's own format produces. It is apart from `log_event.ts`, whose other
// kinds need the types of the checkers, because the entry point `/fold` must not load those.
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Malformed } from "../../recorder/mod.ts";

/** The limit for a message of a foreign log, and for a JSON object that spans several lines. */
export const MAX_LINE_CHARS: number = 1 << 24;

/**
 * Where a line of a program's output was found.
 *
 * @ignore
 */
export interface LineOrigin {
  /** From 1, through all the files of a rotated log. The elements of an array on one line share it. */
  readonly line: number;
  /** The text that a collector has put before it. It may name the node or give the time. */
  readonly prefix: string;
  /** The container or process that wrote it, or an empty string. Null if no collector has handled the line. */
  readonly source: string | null;
  /** The time in milliseconds, if a collector's record gives it. */
  readonly at: number | null;
  /** Whether it has passed a collector that may drop lines without a trace. */
  readonly isRelayed?: boolean;
}

/**
 * A place at which a saved log may lack lines.
 *
 * @ignore
 */
export interface Interruption {
  readonly line: number;
  /** A clause. */
  readonly cause: string;
  /** False where lines are rarely lost, as between two rotated files. */
  readonly isCertain: boolean;
}

/** Copies a part of a line. V8 would otherwise keep the whole chunk of the file for as long as the part is in use. */
export function detached(text: string): string {
  return JSON.parse(JSON.stringify(text));
}

/** @ignore */
export interface NativeEvent<What = NativeHappened> {
  /** The node that received, sent or reported something. 0 for events that concern no particular node. */
  readonly node: NodeId;
  /** The time in milliseconds, if logged. */
  readonly at: number | null;
  /** The line, from 1. Merged files are numbered one after the other, so only event order shows what came first. */
  readonly line: number;
  readonly happened: What;
}

/** @ignore */
export type NativeHappened =
  /** The node received a message. For the request of an RPC, the log may also show its handler's answer. */
  | { readonly kind: "message"; readonly message: Message; readonly reply?: Reply }
  /** The host called `step` with an invalid argument, which the recorder could only describe. */
  | { readonly kind: "malformed"; readonly malformed: Malformed }
  /** The program states its voters. */
  | { readonly kind: "voters"; readonly voters: readonly NodeId[] }
  /** The program states that a node has applied a command. */
  | { readonly kind: "applied"; readonly applied: AppliedCommand }
  /**
   * The node started in a state. An inferred state corrects an illustration and is not a restart. A handwritten state
   * after a step is always a restart, and so is one that follows a stop.
   * A repeated state is that of a running node, whose latest steps may be missing.
   */
  | {
    readonly kind: "state";
    readonly state: Node;
    readonly isInferred?: true;
    readonly isHandwritten?: true;
    readonly isRepeated?: true;
    readonly followsStop?: true;
  };

/**
 * The answer of an RPC handler, as it is written.
 *
 * @ignore
 */
export interface Reply {
  /** 0 if it has none. */
  readonly term: number;
  readonly isPositive: boolean;
  /** The match index that it reports, in the log's own numbering. */
  readonly match: number | null;
  readonly isOnSameLine: boolean;
}

/** @ignore */
export interface AppliedCommand {
  readonly node: NodeId;
  /** As the log writes it. */
  readonly index: number;
  readonly text: string;
  /** The keys of the fields that a logger appends to the lines of this file. Absent in a native log. */
  readonly loggerKeys?: ReadonlySet<string>;
  /** Whether the file may have only the start of the text. */
  readonly mayBeTruncated?: boolean;
}
