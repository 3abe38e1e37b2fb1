/**
 * Starting an in-memory host and compacting its log.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { type Settings, start, type StartError } from "../../../core/start.ts";
import type { Step } from "../../../core/step.ts";
import type { DurableState } from "./durable_state.ts";
import type { Host, HostStep } from "./host.ts";
import type { Machine } from "./applied_state.ts";

/** Starts a node from its disk. The caller must execute the returned outbox. */
export function startHost(
  settings: Settings,
  disk: DurableState,
  machine: Machine,
  startNode: typeof start = start,
): Either<StartError, readonly [Host, Outbox]> {
  const started = startNode(settings, {
    hardState: O.fromNullable(disk.hardState),
    log: disk.log,
    snapshot: O.fromNullable(disk.snapshot),
    applied: machine.index,
    configuration: machine.configuration,
  });
  const { id } = settings;
  return E.map(([node, outbox]: Step): readonly [Host, Outbox] => [
    { id, node, disk, machine, queue: [], pending: [] },
    outbox,
  ])(started);
}

/** Options for {@linkcode makeSnapshot}. */
export interface SnapshotOptions {
  /** The state, or a reference to it. Default: empty. */
  readonly data?: Bytes;
  /** The number of entries to retain before the snapshot, for slightly lagging peers. Default: 0. */
  readonly keep?: number;
}

/** Snapshots the state machine and compacts the log on disk. Returns the messages that report this to the node. */
export function makeSnapshot(host: Host, { data = NO_BYTES, keep = 0 }: SnapshotOptions = {}): HostStep {
  const { machine: { index, term, configuration }, disk } = host;
  // Skip if nothing is applied, or if a received snapshot has not been restored yet.
  if (index === 0 || index < disk.log.snapshot.index) return [host, [], []];
  const snapshot: Snapshot = { index, term, configuration, data };
  const commit = disk.hardState === null ? 0 : disk.hardState.commit; // `start` rejects a log compacted beyond this
  const until = Math.min(index - keep, commit);
  const forgets = until > disk.log.snapshot.index;
  const log = forgets ? disk.log.compact(until) : disk.log;
  const available: Message = { type: "SnapshotAvailable", ...snapshot };
  const messages: readonly Message[] = forgets ? [available, { type: "Compact", index: until }] : [available];
  return [{ ...host, disk: { ...disk, log, snapshot } }, messages, []];
}
