// Snapshots (§7), which replace a compacted log prefix.
import type { Bytes, EntryId } from "./entry.ts";
import type { ConfigurationIds } from "./configuration.ts";

/** The state machine's state at a log index and term. */
export interface Snapshot extends EntryId {
  /** The configuration as of `index`. */
  readonly configuration: ConfigurationIds;
  /** The state, or a reference to it. Opaque to the reducer. */
  readonly data: Bytes;
}
