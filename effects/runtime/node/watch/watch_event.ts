/**
 * The events and options of `watch`.
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import type { Tagged } from "../../../../core/message.ts";

/** Identifies the history that a watch event belongs to. */
export interface WatchEpoch {
  /** Changes with each restore or recovery of the cluster. Absent, meaning 0, before the first. */
  readonly epoch?: number;
}

/** A command was applied. Every node reports the same events, once each and in log order. */
export interface AppliedCommand<Command, Reply> extends Tagged<"Applied">, WatchEpoch {
  /** The log index. Pass it as `after` to resume on any node. */
  readonly index: number;
  /** The log time that `apply` received, in Unix milliseconds. */
  readonly time: number;
  /** The command. Do not modify it: watchers share the object. */
  readonly command: Command;
  /** The value that `StateMachine.toWatchers` returned, if any. */
  readonly reply?: Reply;
  /** What expired just before the command, as `expiredToWatchers` returned it. */
  readonly expired?: Reply;
}

/**
 * The log time advanced without a command, so that timers and expiry could run. Reported only for state machines with a
 * `due` method.
 */
export interface TimePassed extends Tagged<"TimePassed">, WatchEpoch {
  /** The log index. */
  readonly index: number;
  /** The new log time in Unix milliseconds. */
  readonly time: number;
}

/** The requested commands are no longer available. Replace your state with this snapshot; later events follow it. */
export interface WatchedSnapshot extends Tagged<"Snapshot">, WatchEpoch {
  /** The last log index that the snapshot includes. */
  readonly index: number;
  /** The log time at that index, in Unix milliseconds. */
  readonly time: number;
  /** The state, in the format of `StateMachine.restore`. Read it before requesting the next event. */
  readonly chunks: AsyncIterable<Bytes>;
}

/** A gap: the requested commands are no longer available, and no snapshot is available or wanted. */
export interface MissedCommands extends Tagged<"Missed">, WatchEpoch {
  /** Commands up to this index may have been skipped. A read that starts now includes their effects. */
  readonly index: number;
}

/** An event from `watch`. `TimePassed` can have `expired`, as `Applied` does. */
export type WatchEvent<Command, Reply> =
  | AppliedCommand<Command, Reply>
  | TimePassed & { readonly expired?: Reply }
  | WatchedSnapshot
  | MissedCommands;

/** Options of `watch`. */
export interface WatchOptions {
  /** The index of the last event already seen, or 0 for all events. Default: start at the time of the call. */
  readonly after?: number;
  /**
   * The epoch of that event: `event.epoch ?? 0`. If the cluster has been restored or recovered since, the watch starts
   * with a gap event. Default: the epoch is not checked.
   */
  readonly epoch?: number;
  /** Whether to fill a gap with a `Snapshot` event instead of reporting `Missed`. Default: true. */
  readonly snapshot?: boolean;
  /**
   * Whether to fail when the watch loses contact with the cluster: a node's watch throws within 20 seconds, and a
   * client's ends with a `Rejected` event after 30 seconds of failed reconnects. Default: false, which logs an error
   * and keeps waiting.
   */
  readonly failOnStall?: boolean;
  /** Ends the watch when it aborts. */
  readonly signal?: AbortSignal;
}

/** Optional methods of a state machine that add to its watch events. */
export interface WatchHooks<Reply> {
  /**
   * Called after each batch that starts with a timestamp. Returns a deterministic description of what that timestamp
   * expired, which watchers receive as `expired`, or undefined if nothing expired.
   */
  expiredToWatchers?(): Reply | undefined;
  /** The approximate size in bytes of a value kept for watchers. The oldest are dropped beyond 32 MiB. Default: 0. */
  watchedBytes?(reply: Reply): number;
}
