// What a command did, for watchers, key events, subscribers and blocked clients.
import type { Bytes } from "../../../core/entry.ts";
import type { Tagged } from "../../../core/message.ts";
import type { ColumnFamily } from "../store/pair.ts";

/** The key that an event concerns. */
export interface KeyEvent {
  /** The key's column family. */
  readonly cf: ColumnFamily;
  /** The key. */
  readonly key: Bytes;
}

/** A string was written. */
export interface KeySet extends KeyEvent, Tagged<"Set"> {
  /** The length of the new value, in bytes. */
  readonly length: number;
  /** The new value. It is missing if the command wrote only a part, as `APPEND` does. */
  readonly value?: Bytes;
  /** The new expiry time in Unix milliseconds, if the command set one. */
  readonly deadline?: number;
}

/** A key's TTL changed. */
export interface KeyExpires extends KeyEvent, Tagged<"Expires"> {
  /** The expiry time in Unix milliseconds; `Infinity` if the TTL was removed. */
  readonly deadline: number;
}

/** A key was deleted. */
export interface KeyDeleted extends KeyEvent, Tagged<"Deleted"> {}

/** A hash, list, set, sorted set or stream changed. */
export interface CollectionChanged extends KeyEvent, Tagged<"Changed"> {
  /** The name of the Redis key event, such as `lpush`. */
  readonly event: string;
}

/** A change to one key. */
export type KeyChange = KeySet | KeyExpires | KeyDeleted | CollectionChanged;

/** All keys of a column family were deleted. */
export interface AllDeleted extends Tagged<"AllDeleted"> {
  /** The column family. */
  readonly cf: ColumnFamily;
}

/** A message was published. */
export interface Published extends Tagged<"Publish"> {
  /** The channel. */
  readonly channel: Bytes;
  /** The message. */
  readonly message: Bytes;
}

/** An effect of a command. */
export type KvEvent = KeyChange | AllDeleted | Published;

/** The output of one call to `redis.log`. */
export interface ScriptLog {
  /** The severity. */
  readonly level: "debug" | "info" | "warn" | "error";
  /** The message, truncated to 1 KiB. */
  readonly text: string;
}
