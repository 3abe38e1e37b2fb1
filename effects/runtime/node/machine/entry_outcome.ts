/**
 * The result of applying a log entry.
 *
 * @module
 */
import type { ConfigurationIds } from "../../../../core/configuration.ts";

export type EntryOutcome<Reply> =
  /** The state machine's reply, or the cached reply if the command is a duplicate. */
  | { readonly type: "Replied"; readonly reply: Reply }
  /** A duplicate command whose cached reply could not be encoded or decoded. */
  | { readonly type: "ReplyUnreadable"; readonly message: string }
  | { readonly type: "Opened"; readonly session: number }
  | { readonly type: "Closed" }
  | { readonly type: "SessionExpired" }
  | { readonly type: "TooManyKeys" }
  | { readonly type: "KeyReused" }
  | { readonly type: "AlreadyAcknowledged" }
  /** The configuration after a membership change. `changed` is false if the change was rejected. */
  | { readonly type: "Reconfigured"; readonly configuration: ConfigurationIds; readonly changed: boolean }
  /** An entry without data. */
  | { readonly type: "Nothing" };
