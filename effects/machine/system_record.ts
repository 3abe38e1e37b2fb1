// The unit in which the runtime stores its own replicated state.
import type { Bytes } from "../../core/entry.ts";

/** A piece of the runtime's replicated state, such as a session or the member list. */
export interface SystemRecord {
  /** The record's unique name. */
  readonly key: string;
  /** Opaque bytes, or null to delete the record. */
  readonly value: Bytes | null;
}
