// Runs `Persist` effects with group commit: one write and one fsync per group, after which the messages that depend on
// the group are sent.
//
// The next group is written while an fsync is in flight, so disk and network overlap and groups grow with the load.
import * as O from "fp-ts/lib/Option.js";
import type { Persisted } from "../../../../core/message.ts";
import type { Persist } from "../../../../core/outbox.ts";
import { THRESHOLDS } from "../../findings/thresholds.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { Engine, NodeContext } from "./engine.ts";
import { hiddenBlockMs, type PauseDetector } from "./pause_detector.ts";

interface PersistenceParts extends NodeContext {
  /** Its clock excludes process pauses, so that they are not blamed on the disk. */
  readonly pauses: PauseDetector;
}

export class Persistence {
  readonly #parts: PersistenceParts;
  #queued: Persist[] = [];
  #written: Persist[] = [];
  /** The group of the fsync in flight. */
  #inFlight: readonly Persist[] = [];
  #callbacks: (() => void)[] = [];
  #wantsSync = false;
  #syncing: Promise<void> | null = null;
  #syncStartedAt = 0;
  #failed = false;
  readonly counters = { syncs: 0, groups: 0, slowSyncs: 0 };

  constructor(parts: PersistenceParts) {
    this.#parts = parts;
  }

  /** Whether an fsync is in flight. */
  get busy(): boolean {
    return this.#syncing !== null;
  }

  /** The effects whose messages still wait for the disk. */
  get pending(): readonly Persist[] {
    return [...this.#inFlight, ...this.#written, ...this.#queued];
  }

  /** How long the current fsync has been in flight, or 0. */
  get syncingMs(): number {
    return this.#syncing === null ? 0 : this.#parts.pauses.awakeMs() - this.#syncStartedAt;
  }

  /** Queues an effect for the next `flush`. */
  add(persist: Persist): void {
    this.#queued.push(persist);
  }

  /** Requests an fsync for data written directly to the storage, and calls `durable` when it completes. */
  wantSync(durable: () => void): void {
    this.#wantsSync = true;
    this.#callbacks.push(durable);
    this.#begin();
  }

  /** Writes the queued effects, and starts an fsync if one is needed and none is in flight. */
  flush(): void {
    if (this.#queued.length > 0) {
      const group = this.#queued;
      this.#queued = [];
      const toWrite = group.filter(hasData);
      if (toWrite.length > 0) this.#parts.storage.write(toWrite);
      this.counters.groups++;
      for (const persist of group) {
        this.#wantsSync ||= persist.sync;
        if (persist.then.length > 0) this.#written.push(persist);
      }
    }
    if (this.#wantsSync || this.#written.length > 0) this.#begin();
  }

  /** Reports a slow fsync while it is still in flight, since it may never return. */
  tick(): void {
    if (this.#syncing !== null) this.#note(this.syncingMs);
  }

  /** Resolves when no fsync is in flight. */
  async idle(): Promise<void> {
    while (this.#syncing !== null && !this.#failed) await this.#syncing;
  }

  #begin(): void {
    if (this.#syncing !== null || this.#failed) return;
    if (!this.#wantsSync) { // all earlier writes are durable, so dependent messages can be sent
      const group = this.#written;
      this.#written = [];
      this.#release(group);
      return;
    }
    const group = this.#written;
    const callbacks = this.#callbacks;
    this.#written = [];
    this.#callbacks = [];
    this.#wantsSync = false;
    this.counters.syncs++;
    this.#inFlight = group;
    this.#syncing = this.#sync(group, callbacks);
  }

  async #sync(group: readonly Persist[], callbacks: readonly (() => void)[]): Promise<void> {
    const { engine, pauses, settings: { meters, tickMs }, storage } = this.#parts;
    this.#syncStartedAt = pauses.awakeMs();
    try {
      await storage.sync();
    } catch (error) {
      this.#failed = true;
      this.#syncing = null;
      engine.stop({ type: "StorageFailed", message: reasonOf(error) });
      return;
    }
    this.#syncing = null;
    this.#inFlight = [];
    const ms = pauses.awakeMs() - this.#syncStartedAt;
    meters?.sync(ms);
    if (ms > tickMs) this.counters.slowSyncs++;
    this.#note(ms);
    engine.runNow(() => {
      this.#release(group);
      for (const durable of callbacks) durable();
    });
  }

  #note(ms: number): void {
    const { engine, journal, settings } = this.#parts;
    if (ms <= THRESHOLDS.slowSyncMs + hiddenBlockMs(settings)) return;
    journal.recordOngoing({ type: "SlowDisk", leader: engine.node.role === "leader", slowestMs: ms }, ms);
  }

  /** Sends the messages that waited for `group` to become durable. */
  #release(group: readonly Persist[]): void {
    const { engine } = this.#parts;
    let persisted: Persisted | null = null;
    for (const { then } of group) {
      for (const message of then) {
        if (message.type === "Persisted") persisted = coalescePersisted(persisted, message, engine);
        else if (message.to === engine.node.id) engine.deliver(message);
        else engine.send(message);
      }
    }
    if (persisted !== null) engine.deliver(persisted);
  }
}

/** Only a group's last `Persisted` is needed, unless an earlier one reports a snapshot. */
function coalescePersisted(before: Persisted | null, message: Persisted, engine: Engine): Persisted {
  if (before !== null && O.isSome(before.snapshot) && O.isNone(message.snapshot)) engine.deliver(before);
  return message;
}

function hasData({ hardState, entries, snapshot }: Persist): boolean {
  return entries.length > 0 || O.isSome(hardState) || O.isSome(snapshot);
}
