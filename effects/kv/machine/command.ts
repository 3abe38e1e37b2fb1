/**
 * The commands that change RaftKV, which are replicated, and their replies.
 *
 * @module
 */
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Tagged } from "../../../core/message.ts";
import type { Call } from "../engine/call.ts";
import type { RespReply } from "../engine/reply.ts";
import type { ColumnFamily, Pair } from "../store/pair.ts";
import type { KvEvent, ScriptLog } from "./events.ts";
import type { Deadlines, Get, GetDeadlines, GetLengths, Lengths, Values } from "./query.ts";

/** What every command has. */
export interface InFamily {
  /** The key space. */
  readonly cf: ColumnFamily;
}

/** What concerns the family `default` alone. */
export interface InDefault {
  /** The key space. */
  readonly cf: "default";
}

/** Stores a value, always or on a condition. Reply: `Written`. */
export interface Set extends InFamily, Pair, Tagged<"Set"> {
  /** Whether the key may or must exist. */
  readonly condition: "always" | "ifAbsent" | "ifPresent";
  /** Whether the reply contains the old value. */
  readonly returnOld: boolean;
}

/** Stores many values at once. Reply: `Count`, of the pairs. */
export interface SetMany extends InFamily, Tagged<"SetMany"> {
  /** In order; the last one of a key stands. */
  readonly pairs: readonly Pair[];
}

/** Removes keys. Reply: `Count`, of those that existed. */
export interface Delete extends InFamily, Tagged<"Delete"> {
  /** The keys. */
  readonly keys: readonly Bytes[];
}

/** Extends a value, or stores it if the key does not exist. Reply: `Count`, the new length. */
export interface AppendValue extends InFamily, Pair, Tagged<"AppendValue"> {}

/** Adds to a value that is a decimal 64-bit number, 0 if the key does not exist. Reply: `Integer`, or `Failed`. */
export interface Increment extends InFamily, Tagged<"Increment"> {
  /** The key. */
  readonly key: Bytes;
  /** What is added; negative to subtract. */
  readonly by: bigint;
}

/** Stores `value` if the key's value is `expected` (none: if the key does not exist). Reply: `Written`. */
export interface CompareAndSet extends InFamily, Pair, Tagged<"CompareAndSet"> {
  /** The value that must be there. */
  readonly expected: Option<Bytes>;
}

/** Removes a key. Reply: `Written`, with the value that it had. */
export interface Take extends InFamily, Tagged<"Take"> {
  /** The key. */
  readonly key: Bytes;
}

/** Stores many values at once if none of the keys exists. Reply: `Written`. */
export interface SetNew extends InFamily, Tagged<"SetNew"> {
  /** In order; the last one of a key stands. */
  readonly pairs: readonly Pair[];
}

/**
 * Overwrites a part of a value, which is extended with zeros as far as it is too short. Reply: `Count`, the length of the value,
 * or `Failed`.
 */
export interface SetRange extends InFamily, Pair, Tagged<"SetRange"> {
  /** Where the part begins. */
  readonly offset: number;
}

/** Sets or clears a bit of a value, which is extended with zeros as far as it is too short. Reply: `Count`, the bit before. */
export interface SetBit extends InFamily, Tagged<"SetBit"> {
  /** The key. */
  readonly key: Bytes;
  /** Which bit. The first one is the highest of the first byte. */
  readonly offset: number;
  /** Whether it is set. */
  readonly on: boolean;
}

/** Adds to a value that is a decimal number, 0 if the key does not exist. Reply: `Value`, or `Failed`. */
export interface AddDecimal extends InFamily, Tagged<"AddDecimal"> {
  /** The key. */
  readonly key: Bytes;
  /** What is added, in decimal. */
  readonly by: Bytes;
}

/** Copies or moves a value to another key. Reply: `Count`, the length of the value, or `Failed`. */
export interface Copy extends InFamily, Tagged<"Copy"> {
  /** The key that has the value. */
  readonly key: Bytes;
  /** The other key. */
  readonly to: Bytes;
  /** Whether `to` may exist. */
  readonly replace: boolean;
  /** Whether `key` is removed. */
  readonly remove: boolean;
}

/** How long a key lives: as long as before, for ever, for so many milliseconds, or until then (milliseconds since 1970). */
export type Lifetime =
  | Tagged<"Kept">
  | Tagged<"Forever">
  | (Tagged<"For"> & { readonly ms: number })
  | (Tagged<"Until"> & { readonly time: number });

/** Stores a value with a lifetime. Reply: `Written`. */
export interface SetLiving extends InDefault, Omit<Set, "cf" | "type">, Tagged<"SetLiving"> {
  /** How long it lives. */
  readonly lifetime: Lifetime;
}

/** Gives a key another lifetime. Reply: `Count`, 1 if it has that now. */
export interface Expire extends InDefault, Tagged<"Expire"> {
  /** The key. */
  readonly key: Bytes;
  /** How long it lives. If that is over, it is removed. */
  readonly lifetime: Lifetime;
  /** On which condition: always, or if the key has no deadline, has one, or has an earlier or a later one. None is the latest. */
  readonly condition: "always" | "ifForever" | "ifMortal" | "ifEarlier" | "ifLater" | "ifMortalAndLater";
}

/** What a key of the family `default` has to be for a transaction to be executed. */
export interface Expectation {
  /** The key. */
  readonly key: Bytes;
  /** Whether it must exist, whatever its value is. */
  readonly exists?: true;
  /** Its value; none if the key must not exist. If it is not given, any will do. */
  readonly value?: Option<Bytes>;
  /** When it falls due; none if it must live for ever. If it is not given, any will do. */
  readonly deadline?: Option<number>;
}

/** A part of a transaction: a command, or a query that is answered at once. */
export type TransactionStep = Exclude<KvCommand, Transaction | Run> | Get | GetLengths | GetDeadlines;

/**
 * Executes commands and queries, one after the other, with nothing in between. The steps name their families. Reply: `Executed`.
 */
export interface Transaction extends InDefault, Tagged<"Transaction"> {
  /** All of this has to hold, or nothing is executed. */
  readonly expected: readonly Expectation[];
  /** What is executed. */
  readonly steps: readonly TransactionStep[];
  /** Whether nothing has an effect if one of them fails. */
  readonly allOrNothing: boolean;
}

/** Removes every key of a family. Reply: `Written`, or `Failed` if the store cannot do that. */
export interface Clear extends InFamily, Tagged<"Clear"> {}

/** Tells everybody who has subscribed to a channel, on every node, and changes nothing. Reply: `Count`, 0. */
export interface Publish extends InDefault, Tagged<"Publish"> {
  /** The channel. */
  readonly channel: Bytes;
  /** What they are told. */
  readonly message: Bytes;
}

/** Executes Redis requests, transactions and scripts, in order. Reply: `Ran`. */
export interface Run extends InDefault, Tagged<"Run"> {
  /** The calls. A failing call does not affect the others. */
  readonly calls: readonly Call[];
}

/**
 * A command. Nodes of version 0.1 know those up to `CompareAndSet`, and stop at others: propose them when the log has a time
 * (`Status.time`), since no such node is a member then.
 */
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

/** Whether the value was stored, and what there was before where that was asked for. */
export interface Written extends Tagged<"Written"> {
  /** Whether the condition held. */
  readonly written: boolean;
  /** The value before, if `returnOld` asked for it and there was one. */
  readonly old: Option<Bytes>;
}

/** A number of keys, pairs or bytes. */
export interface Count extends Tagged<"Count"> {
  /** The number. */
  readonly count: number;
}

/** The value after an `Increment`. */
export interface Integer extends Tagged<"Integer"> {
  /** A signed 64-bit number. */
  readonly value: bigint;
}

/** The value after an `AddDecimal`. */
export interface Value extends Tagged<"Value"> {
  /** A number, in decimal. */
  readonly value: Bytes;
}

/** The command had no effect. */
export interface Failed extends Tagged<"Failed"> {
  /**
   * Why: the value is no integer or no decimal number, the result is no 64-bit number, the value would be longer than 512 MiB, or
   * the key does not exist, or another one does, or the store keeps no deadlines, or cannot remove all keys at once.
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

/** What came of a transaction. */
export interface Executed extends Tagged<"Executed"> {
  /** Whether it was executed; otherwise something was not as expected, or a command has failed that must not. */
  readonly executed: boolean;
  /** For each step, what it returns by itself: of a transaction that was not executed, up to the one that has failed. */
  readonly replies: readonly (Exclude<KvReply, Executed | Ran> | Values | Lengths | Deadlines)[];
  /** Which expectation was the first that did not hold: its place among them. */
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
