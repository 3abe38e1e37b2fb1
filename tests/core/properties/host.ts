// Wraps the in-memory host with a state digest and with the disk behavior that a `Setup` selects.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import {
  type EntryId,
  type HardState,
  Log,
  type Message,
  NO_MEMBERS,
  type Node,
  ofVoters,
  type Options,
  options as completeOptions,
  ORIGIN,
  type Outbox,
  type Step,
} from "../../../core/mod.ts";
import {
  apply,
  type DurableState,
  EMPTY_DISK,
  flush,
  type Host as HostState,
  idsOf,
  type Machine,
  machineOf,
  makeSnapshot,
  runEffects,
  startHost,
} from "../../../effects/runtime/host/host.ts";
import { DISK_INVARIANTS } from "../../../effects/replay/checks/invariants/disks.ts";
import { right } from "../../either.ts";
import { violated } from "./check.ts";
import { bytesOf, digestAfter, digestOf } from "./digest.ts";
import type { Setup } from "./setup.ts";

/** A state machine's position and digest. */
interface State {
  readonly machine: Machine;
  readonly digest: number;
}

export class Host {
  /** The number of starts. */
  incarnation = 0;
  /** The last index queued for the state machine. */
  handed: number;
  /** A hash of the applied entries. */
  digest = 0;
  readonly options: Options;
  #state: HostState | null = null; // while it is down, only the disk is left
  #disk: DurableState;
  // An unsynced hard state, deferred until the next synced write.
  #lazy: HardState | null = null;
  // The state that the state machine recovers after a crash.
  #durable: State;

  constructor(readonly id: number, readonly setup: Setup) {
    this.options = right(completeOptions(setup.options));
    const voters = idsOf(ofVoters(...Array.from({ length: setup.voters }, (_, i) => i + 1)));
    const isMember = id <= setup.voters;
    const genesis: EntryId = isMember && setup.genesis > 0 ? { index: setup.genesis, term: 1 } : ORIGIN;
    // Without an initial snapshot, every node needs the initial configuration. With one, a new node learns it from the
    // snapshot.
    const configuration = isMember || setup.genesis === 0 ? voters : NO_MEMBERS;
    this.#durable = { machine: { ...genesis, configuration }, digest: 0 };
    this.#disk = genesis.index === 0 ? EMPTY_DISK : {
      hardState: { term: genesis.term, vote: O.none, commit: genesis.index },
      log: Log.after(genesis),
      snapshot: { ...genesis, configuration, data: bytesOf(0) },
    };
    this.handed = genesis.index;
    const past = setup.past?.[id - 1];
    if (past !== undefined) {
      const hardState = { term: past.term, vote: O.none, commit: past.commit };
      this.#disk = { ...this.#disk, hardState, log: Log.of(genesis, past.entries) };
    }
  }

  /** An independent copy. */
  fork(): Host {
    const copy = Object.assign(new Host(this.id, this.setup), this);
    [copy.#state, copy.#disk, copy.#lazy, copy.#durable] = [this.#state, this.#disk, this.#lazy, this.#durable];
    return copy;
  }

  /** The node, or null while the host is down. */
  get node(): Node | null {
    return this.#state === null ? null : this.#state.node;
  }

  get disk(): DurableState {
    return this.#state === null ? this.#disk : this.#state.disk;
  }

  get machine(): Machine {
    return this.#state === null ? this.#durable.machine : this.#state.machine;
  }

  /** The number of writes that are not durable yet. */
  get writes(): number {
    return this.#state === null ? 0 : this.#state.queue.length;
  }

  /** The number of queued entries and snapshots. */
  get pending(): number {
    return this.#state === null ? 0 : this.#state.pending.length;
  }

  /** Whether the disk has nothing left to write, not even a commit index. */
  get isIdle(): boolean {
    return this.writes === 0 && this.#lazy === null;
  }

  /** The node's log, or the log on disk while the node is down. */
  log(): Log {
    return this.node === null ? this.disk.log : this.node.log;
  }

  /** Starts the node from its durable state. */
  start(): Step {
    const started = startHost({ id: this.id, options: this.options }, this.#disk, this.#durable.machine);
    if (E.isLeft(started)) {
      return violated(DISK_INVARIANTS.start, JSON.stringify(started.left));
    }
    const [host, outbox] = started.right;
    this.incarnation++;
    this.#state = host;
    return [host.node, outbox];
  }

  /** Discards all volatile state. */
  crash(): void {
    this.#disk = this.disk;
    this.#state = null;
    this.#lazy = null;
    const { snapshot, log } = this.#disk;
    if (this.#durable.machine.index < log.snapshot.index && snapshot !== null) {
      this.#durable = { machine: machineOf(snapshot), digest: digestOf(snapshot) };
    }
    this.digest = this.#durable.digest;
    this.handed = this.#durable.machine.index;
  }

  /** Replaces the reducer state. */
  become(node: Node): void {
    if (this.#state !== null) this.#state = { ...this.#state, node };
  }

  /** Executes an outbox and returns the messages to send immediately. */
  run(outbox: Outbox): readonly Message[] {
    if (this.#state === null) return [];
    const { pending } = this.#state;
    const [after, messages] = runEffects(this.#state, outbox);
    const superseded = outbox.some((effect) => effect.type === "Persist" && O.isSome(effect.snapshot));
    this.#state = superseded && !this.setup.forgetsSuperseded ? { ...after, pending } : after;
    return messages;
  }

  /** Makes the oldest write durable and returns its `then` messages. */
  flush(): readonly Message[] {
    if (this.#state === null || this.#state.queue.length === 0) return [];
    const { disk, queue: [persist] } = this.#state;
    const [after, then] = flush(this.#state);
    this.#state = after;
    if (!this.setup.lazyCommit) return then;
    if (persist.sync) {
      if (O.isNone(persist.hardState) && this.#lazy !== null) this.#write(this.#lazy);
      this.#lazy = null;
    } else {
      if (O.isSome(persist.hardState)) this.#lazy = persist.hardState.value;
      this.#write(disk.hardState);
    }
    return then;
  }

  /** Applies the next entry or snapshot and returns the reports for the node. */
  apply(): readonly Message[] {
    if (this.#state === null || this.#state.pending.length === 0) return [];
    const [work] = this.#state.pending;
    const [after, reports] = apply(this.#state, 1);
    this.#state = after;
    this.digest = "entry" in work ? digestAfter(this.digest, work.entry) : digestOf(work.snapshot);
    if ("snapshot" in work) this.keep();
    return reports;
  }

  /** Makes the applied state durable. */
  keep(): void {
    this.#durable = { machine: this.machine, digest: this.digest };
  }

  /** Takes a snapshot and compacts the log, retaining `keep` entries before the snapshot. */
  snapshot(keep: number): readonly Message[] {
    if (this.#state === null) return [];
    const [after, messages] = makeSnapshot(this.#state, { keep, data: bytesOf(this.digest) });
    this.#state = after;
    if (messages.length > 0) this.keep();
    return messages;
  }

  #write(hardState: HardState | null): void {
    if (this.#state !== null) this.#state = { ...this.#state, disk: { ...this.#state.disk, hardState } };
  }
}
