/**
 * The events that the readers of all message log formats produce.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";

/** The origin of a message log: this library, TinyKV's eraftpb, etcd's raftpb, or etcd-io/raft's trace logger. */
export type LogFormat = "raftfold" | "tinykv" | "etcd" | "etcd-trace";

/** The limit for a line of a foreign log, and for a JSON object that spans several lines. */
export const MAX_LINE_CHARS: number = 1 << 24;

export const SUPPORTED_FORMATS: string =
  'Supported formats: raftfold message logs (JSON Lines that start with {"nodes":[1,2,3]}) and recordings (serve --record); ' +
  "TinyKV's eraftpb and etcd's raftpb messages, one per line, as JSON, String() or %+v; etcd-io/raft traces";

export interface LogEvent {
  /** 0 for markers that concern no particular node. */
  readonly node: NodeId;
  /** The time in milliseconds, if logged. */
  readonly at: number | null;
  readonly line: number;
  readonly happened:
    /** The node received a message. */
    | { readonly message: Message }
    /** The node started in a state. An inferred state corrects an illustration and is not a restart. */
    | { readonly state: Node; readonly isInferred?: true }
    /** The node sent a message, which may never have been delivered. */
    | { readonly sent: PeerMessage }
    /** The node started or restarted in an unknown state, a message is unreadable, or the next Go test begins. */
    | { readonly marker: "start" | "restart" | "unreadable" | "newCluster" };
}

/** Reads one log, line by line. Both methods may throw a `RecordingError`. */
export interface EventReader {
  readonly format: LogFormat;
  readonly messages: number;
  /** The number of non-blank lines that were not used. */
  readonly skippedLines: number;
  take(text: string): readonly LogEvent[];
  /** Call after the last line. */
  finish(): void;
}
