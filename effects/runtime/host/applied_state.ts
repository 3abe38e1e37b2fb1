/**
 * The part of a state machine that the host tracks: the applied index and the configuration at that index.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { changeConfiguration, type ConfChange, NO_CHANGE } from "../../../core/conf_change.ts";
import { decodeConfChange } from "../../../core/conf_change_bytes.ts";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import { type Entry, isConfChange } from "../../../core/entry.ts";
import type { Snapshot } from "../../../core/snapshot.ts";

/** A state machine's position in the log. */
export interface Machine {
  /** The last index that is applied. */
  readonly index: number;
  /** The term of the last applied entry. */
  readonly term: number;
  /** The configuration at `index`. */
  readonly configuration: ConfigurationIds;
}

/** Pending state machine work: an entry to apply or a snapshot to restore. */
export type Work = { readonly entry: Entry } | { readonly snapshot: Snapshot };

/** The state machine's position after restoring a snapshot. */
export function machineOf({ index, term, configuration }: Snapshot): Machine {
  return { index, term, configuration };
}

/** Applies one entry. Also returns its configuration change, if any; an invalid change becomes `NO_CHANGE`. */
export function applyEntry({ configuration }: Machine, entry: Entry): readonly [Machine, ConfChange | null] {
  const { index, term } = entry;
  if (!isConfChange(entry)) return [{ index, term, configuration }, null];
  const change = decodeConfChange(entry);
  const changed = E.isRight(change) ? changeConfiguration(configuration, change.right) : change;
  if (E.isLeft(change) || E.isLeft(changed)) return [{ index, term, configuration }, NO_CHANGE];
  return [{ index, term, configuration: idsOf(changed.right.configuration) }, change.right];
}

/** Strips the derived fields from a configuration. */
export function idsOf(configuration: ConfigurationIds): ConfigurationIds {
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = configuration;
  return { voters, votersOutgoing, learners, learnersNext, autoLeave };
}
