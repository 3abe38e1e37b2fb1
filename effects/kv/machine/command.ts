// RaftKV's replicated commands and their replies.
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Tagged } from "../../../core/message.ts";
import type { Call } from "../engine/call.ts";
import type { RespReply } from "../engine/reply.ts";
import type { ColumnFamily, Pair } from "../store/pair.ts";
import type { KvEvent, ScriptLog } from "./events.ts";
import type { Deadlines, Get, GetDeadlines, GetLengths, Lengths, Values } from "./query.ts";

/** A command for any column family. */
export interface InFamily {
  /** The column family. */
  readonly cf: ColumnFamily;
}

/** A command for the `default` column family only. */
export interface InDefault {
  /** The column family. */
  readonly cf: "default";
}

/** Sets a value and clears its TTL. Reply: `Written`. */
export interface Set extends InFamily, Pair, Tagged<"Set"> {
  /** Whether the write depends on the key's existence. */
  readonly condition: "always" | "ifAbsent" | "ifPresent";
  /** Whether the reply contains the old value. */
  readonly returnOld: boolean;
}

/** Sets several values atomically. Reply: `Count`, the number of pairs. */
export interface SetMany extends InFamily, Tagged<"SetMany"> {
  /** The pairs. For a repeated key, the last value wins. */
  readonly pairs: readonly Pair[];
}

/** Deletes keys. Reply: `Count`, the number that existed. */
export interface Delete extends InFamily, Tagged<"Delete"> {
  /** The keys. */
  readonly keys: readonly Bytes[];
}

/** Appends to a value, creating the key if needed. Reply: `Count`, the new length. */
export interface AppendValue extends InFamily, Pair, Tagged<"AppendValue"> {}

/** Adds to a 64-bit integer stored in decimal. A missing key counts as 0. Reply: `Integer` or `Failed`. */
export interface Increment extends InFamily, Tagged<"Increment"> {
  /** The key. */
  readonly key: Bytes;
  /** The increment, which may be negative. */
  readonly by: bigint;
}

/** Sets `value` if the current value equals `expected`. Reply: `Written`. */
export interface CompareAndSet extends InFamily, Pair, Tagged<"CompareAndSet"> {
  /** The required value; none if the key must not exist. */
  readonly expected: Option<Bytes>;
}

/** Deletes a key. Reply: `Written`, with the old value. */
export interface Take extends InFamily, Tagged<"Take"> {
  /** The key. */
  readonly key: Bytes;
}

/** Sets several values atomically if none of the keys exists. Reply: `Written`. */
export interface SetNew extends InFamily, Tagged<"SetNew"> {
  /** The pairs. For a repeated key, the last value wins. */
  readonly pairs: readonly Pair[];
}

/** Overwrites part of a value, padding it with zeros if needed. Reply: `Count`, the new length, or `Failed`. */
export interface SetRange extends InFamily, Pair, Tagged<"SetRange"> {
  /** The offset of the first byte to write. */
  readonly offset: number;
}

/** Sets or clears a bit, padding the value with zeros if needed. Reply: `Count`, the old bit. */
export interface SetBit extends InFamily, Tagged<"SetBit"> {
  /** The key. */
  readonly key: Bytes;
  /** The bit offset. Bit 0 is the most significant bit of the first byte. */
  readonly offset: number;
  /** True to set the bit, false to clear it. */
  readonly on: boolean;
}

/** Adds to a decimal number. A missing key counts as 0. Reply: `Value` or `Failed`. */
export interface AddDecimal extends InFamily, Tagged<"AddDecimal"> {
  /** The key. */
  readonly key: Bytes;
  /** The increment, as decimal text. */
  readonly by: Bytes;
}

/** Copies or renames a key, with its TTL. Reply: `Count`, the length of a string value, or `Failed`. */
export interface Copy extends InFamily, Tagged<"Copy"> {
  /** The source key. */
  readonly key: Bytes;
  /** The destination key. */
  readonly to: Bytes;
  /** Whether to overwrite an existing destination. */
  readonly replace: boolean;
  /** Whether to delete the source. */
  readonly remove: boolean;
}

/**
 * A TTL: unchanged (`Kept`), none (`Forever`), relative in milliseconds (`For`) or absolute in Unix milliseconds
 * (`Until`).
 */
export type Lifetime =
  | Tagged<"Kept">
  | Tagged<"Forever">
  | (Tagged<"For"> & { readonly ms: number })
  | (Tagged<"Until"> & { readonly time: number });

/** Sets a value with a TTL. Reply: `Written`. */
export interface SetLiving extends InDefault, Omit<Set, "cf" | "type">, Tagged<"SetLiving"> {
  /** The TTL. */
  readonly lifetime: Lifetime;
}

/** Changes a key's TTL. Reply: `Count`, 1 if the key exists and the condition held. */
export interface Expire extends InDefault, Tagged<"Expire"> {
  /** The key. */
  readonly key: Bytes;
  /** The new TTL. If it has already elapsed, the key is deleted. */
  readonly lifetime: Lifetime;
  /** The Redis options: `ifForever` is NX, `ifMortal` XX, `ifEarlier` GT, `ifLater` LT and `ifMortalAndLater` XX LT. */
  readonly condition: "always" | "ifForever" | "ifMortal" | "ifEarlier" | "ifLater" | "ifMortalAndLater";
}

/** A precondition of a transaction, on a key in the `default` column family. */
export interface Expectation {
  /** The key. */
  readonly key: Bytes;
  /** Requires the key to exist. */
  readonly exists?: true;
  /** The required value; none if the key must not exist. Default: any. */
  readonly value?: Option<Bytes>;
  /** The required expiry time in Unix milliseconds; none if the key must have no TTL. Default: any. */
  readonly deadline?: Option<number>;
}

/** A command or query inside a transaction. */
export type TransactionStep = Exclude<KvCommand, Transaction | Run> | Get | GetLengths | GetDeadlines;

/** Executes commands and queries in order, in isolation. Each step names its own column family. Reply: `Executed`. */
export interface Transaction extends InDefault, Tagged<"Transaction"> {
  /** If any of these preconditions fails, nothing is executed. */
  readonly expected: readonly Expectation[];
  /** The steps. */
  readonly steps: readonly TransactionStep[];
  /** Whether a failing step rolls back the whole transaction. */
  readonly allOrNothing: boolean;
}

/** Deletes every key of a column family. Reply: `Written`, or `Failed` if the store does not support it. */
export interface Clear extends InFamily, Tagged<"Clear"> {}

/** Sends a message to a channel's subscribers on every node. Reply: `Count`, always 0. */
export interface Publish extends InDefault, Tagged<"Publish"> {
  /** The channel. */
  readonly channel: Bytes;
  /** The message. */
  readonly message: Bytes;
}

/** Executes Redis requests, transactions and scripts, in order. Reply: `Ran`. */
export interface Run extends InDefault, Tagged<"Run"> {
  /** The calls. A failing call does not affect the others. */
  readonly calls: readonly Call[];
}

/** A command of RaftKV. */
export type KvCommand =
  | Set
  | SetMany
  | Delete
  | AppendValue
  | Increment
  | CompareAndSet
  | Take
  | SetNew
  | SetRange
  | AddDecimal
  | Copy
  | SetLiving
  | Expire
  | Transaction
  | Publish
  | SetBit
  | Clear
  | Run;

/** The result of a write. */
export interface Written extends Tagged<"Written"> {
  /** Whether the condition held. */
  readonly written: boolean;
  /** The old value, if it was requested and existed. */
  readonly old: Option<Bytes>;
}

/** A number of keys, pairs or bytes. */
export interface Count extends Tagged<"Count"> {
  /** The number. */
  readonly count: number;
}

/** The value after an `Increment`. */
export interface Integer extends Tagged<"Integer"> {
  /** A signed 64-bit integer. */
  readonly value: bigint;
}

/** The value after an `AddDecimal`. */
export interface Value extends Tagged<"Value"> {
  /** The number, as decimal text. */
  readonly value: Bytes;
}

/** The command had no effect. */
export interface Failed extends Tagged<"Failed"> {
  /**
   * The cause. `TooLong`: the value would exceed 512 MiB, a transaction read more than 64 MiB, or the command needs more
   * memory than the cluster allows. `NoKey` and `Exists`: the source of a copy is missing, or its destination exists. `NoDeadlines` and `CannotClear`: the store lacks the
   * feature. `WrongType`: the key holds a collection.
   */
  readonly reason:
    | "NotAnInteger"
    | "Overflow"
    | "TooLong"
    | "NotADecimal"
    | "NoKey"
    | "Exists"
    | "NoDeadlines"
    | "CannotClear"
    | "WrongType";
}

/** The result of a transaction. */
export interface Executed extends Tagged<"Executed"> {
  /** False if a precondition failed or the transaction was rolled back. */
  readonly executed: boolean;
  /** One reply per step. After a rollback, the list ends with the step that failed. */
  readonly replies: readonly (Exclude<KvReply, Executed | Ran> | Values | Lengths | Deadlines)[];
  /** The index of the first precondition that failed. */
  readonly unexpected?: number;
}

/** The result of a `Run`. */
export interface Ran extends Tagged<"Ran"> {
  /** One Redis reply per call. Watchers receive none. */
  readonly replies: readonly RespReply[];
  /** The effects, in order. Only watchers can rely on receiving them. */
  readonly changes?: readonly KvEvent[];
  /** The output of `redis.log`, if any. */
  readonly logs?: readonly ScriptLog[];
}

/** A reply. */
export type KvReply = Written | Count | Integer | Value | Failed | Executed | Ran;
