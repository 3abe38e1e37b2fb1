// Streams applied commands to a watcher. A slow watcher blocks nothing and buffers nothing: each event is read from the
// log on demand. If the log was compacted in the meantime, the watcher gets a snapshot or a gap event.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { selfEnding } from "../../../base/abortable.ts";
import { type Clock, TimeSlice, wait } from "../../../base/clock/clock.ts";
import { Problem } from "../../../base/problem.ts";
import { LogTime } from "../../session/log_time.ts";
import type { SnapshotFile } from "../../storage/storage.ts";
import type { ChangeHistory } from "./change_history.ts";
import type { WatchEvent, WatchOptions } from "../contract/raft_node.ts";
import type { Reads } from "./reads.ts";
import type { ResultGate } from "../replica/result_gate.ts";
import type { MachineSnapshots } from "../replica/snapshots.ts";
import { readRecords } from "../state/snapshot_contents.ts";
import { StallMonitor, type StallMonitorParts } from "./stall_monitor.ts";

export interface WatchParts<Command, Reply, Query, Answer> extends StallMonitorParts {
  readonly history: ChangeHistory<Command, Reply>;
  readonly applier?: { readonly isWithheld: boolean };
  readonly gate?: Pick<ResultGate, "follow" | "limit">;
  readonly snapshots: Pick<MachineSnapshots<Command, Reply, Query, Answer>, "fileWith">;
  /** Provides the read barrier that distinguishes a lagging node from an unknown index. */
  readonly reads: Pick<Reads, "ready">;
  readonly clock: Clock;
  readonly cluster?: { readonly epoch: number };
  /** Aborts when the node stops. */
  readonly stopping: AbortSignal;
}

/** The delay before a failed read barrier is retried. */
const RETRY_MS = 100;

/** Each node's monitor, keyed by its history and created by its first watch. */
const MONITORS = new WeakMap<object, StallMonitor>();

/** Streams the changes after `after` until the node stops, the signal aborts or the consumer returns. */
export function watch<Command, Reply, Query, Answer>(
  parts: WatchParts<Command, Reply, Query, Answer>,
  { after = parts.history.last, epoch, failOnStall = false, snapshot = true, signal }: WatchOptions,
): AsyncIterable<WatchEvent<Command, Reply>> {
  const monitor = MONITORS.get(parts.history) ?? new StallMonitor(parts);
  MONITORS.set(parts.history, monitor);
  const options = { after, epoch: after === 0 ? undefined : epoch, failOnStall, wantsSnapshot: snapshot };
  return selfEnding((ending) => new Watcher(parts, options, ending).events(monitor), [parts.stopping, signal]);
}

interface WatcherOptions {
  readonly after: number;
  readonly epoch: number | undefined;
  readonly failOnStall: boolean;
  readonly wantsSnapshot: boolean;
}

/** A watcher that keeps up waits after each batch. One that does not reads the clock after this many entries. */
const ENTRIES_PER_CLOCK_READ = 64;

class Watcher<Command, Reply, Query, Answer> {
  readonly #parts: WatchParts<Command, Reply, Query, Answer>;
  readonly #options: WatcherOptions;
  readonly #ending: AbortController;
  readonly #signal: AbortSignal;
  /** Reading `aborted` is slow in Deno. */
  #hasEnded = false;

  constructor(parts: WatchParts<Command, Reply, Query, Answer>, options: WatcherOptions, ending: AbortController) {
    this.#parts = parts;
    this.#options = options;
    this.#ending = ending;
    this.#signal = ending.signal;
  }

  /** It is one generator, because each one that passes an event on costs as much as all the rest. */
  async *events(monitor: StallMonitor): AsyncGenerator<WatchEvent<Command, Reply>, void, void> {
    const { applier, clock, gate, history } = this.#parts;
    const { after, epoch, failOnStall } = this.#options;
    if (this.#signal.aborted) return;
    let stall: Problem | null = null;
    const unsubscribe = monitor.subscribe((message) => {
      if (!failOnStall) return;
      stall = new Problem(message);
      this.#ending.abort();
    });
    this.#signal.addEventListener("abort", () => {
      this.#hasEnded = true;
      unsubscribe(); // The consumer may never resume the generator.
      history.wake();
    }, { once: true });
    try {
      while (applier?.isWithheld && !this.#hasEnded) await history.nextApplied();
      let position = await this.#isFromOtherHistory(after, epoch) ? -1 : after;
      const slice = new TimeSlice(clock);
      let count = 0;
      while (!this.#hasEnded) {
        const last = Math.min(history.last, gate?.limit ?? Infinity);
        if (position >= last || history.last < history.first || applier?.isWithheld) {
          await history.nextApplied();
          count = 0;
        } else if (position < history.first) {
          for await (const event of this.#gapEvents()) {
            yield this.#withEpoch(event);
            position = event.index;
          }
        } else {
          const change = history.at(++position);
          if (change !== null) yield this.#withEpoch(change);
          if (++count === ENTRIES_PER_CLOCK_READ) slice.restart();
          else if (count % ENTRIES_PER_CLOCK_READ === 0 && slice.isOver) await slice.pause();
        }
      }
      if (stall !== null) throw stall;
    } finally {
      this.#ending.abort();
    }
  }

  #withEpoch(event: WatchEvent<Command, Reply>): WatchEvent<Command, Reply> {
    const epoch = this.#parts.cluster?.epoch;
    return epoch ? { ...event, epoch } : event;
  }

  /** Whether a position predates a restore or recovery. A read barrier rules out that this node is merely lagging. */
  async #isFromOtherHistory(index: number, epoch: number | undefined): Promise<boolean> {
    const { clock, cluster, history, reads } = this.#parts;
    const isUnknown = (): boolean => index > history.last || (epoch !== undefined && epoch !== (cluster?.epoch ?? 0));
    while (isUnknown() && !this.#signal.aborted) {
      if (E.isRight(await reads.ready({ signal: this.#signal }))) break;
      await wait(RETRY_MS, clock, this.#signal);
    }
    return isUnknown();
  }

  /** Yields a snapshot or a `Missed` event in place of compacted entries. It yields nothing if the snapshot is not confirmed. */
  async *#gapEvents(): AsyncGenerator<WatchEvent<Command, Reply>, void, void> {
    const { clock, gate, history, snapshots } = this.#parts;
    const confirmed = gate?.follow();
    const file = this.#options.wantsSnapshot ? await snapshots.fileWith(history.first) : O.none;
    if (O.isNone(file)) return yield { type: "Missed", index: history.last };
    if (confirmed === undefined || E.isRight(await confirmed({ signal: this.#signal }))) {
      return yield* snapshotEvent(file.value);
    }
    file.value.close();
    await wait(RETRY_MS, clock, this.#signal);
  }
}

/** Closes the file when the consumer requests the next event. */
async function* snapshotEvent(file: SnapshotFile): AsyncGenerator<WatchEvent<never, never>, void, void> {
  try {
    const chunks = file.chunks()[Symbol.asyncIterator]();
    const time = new LogTime();
    time.restore(await readRecords(chunks));
    const { index } = file.snapshot;
    yield { type: "Snapshot", index, time: time.now, chunks: { [Symbol.asyncIterator]: () => chunks } };
  } finally {
    file.close();
  }
}
