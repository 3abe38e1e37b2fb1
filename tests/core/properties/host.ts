// A host with a state digest and the disk behavior that a `Setup` selects.
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../core/configuration.ts";
import { ORIGIN } from "../../../core/entry.ts";
import {
  type EntryId,
  type HardState,
  Log,
  type Message,
  ofVoters,
  options as completeOptions,
  type Outbox,
} from "../../../core/mod.ts";
import { EMPTY_DISK, idsOf, type Machine, machineOf, makeSnapshot } from "../../../effects/host/pure_host.ts";
import { right } from "../../support/either.ts";
import { ReducerHost } from "../cluster/host.ts";
import { bytesOf, digestAfter, digestOf } from "./digest.ts";
import type { Setup } from "./setup.ts";

/** A state machine's position and digest. */
interface State {
  readonly machine: Machine;
  readonly digest: number;
}

export class Host extends ReducerHost {
  /** The last index queued for the state machine. */
  handed: number;
  /** A hash of the applied entries. */
  digest = 0;
  // An unsynced hard state, deferred until the next synced write.
  #lazy: HardState | null = null;
  // The state that the state machine recovers after a crash.
  #durable: State;

  constructor(id: number, readonly setup: Setup) {
    const voters = idsOf(ofVoters(...Array.from({ length: setup.voters }, (_, i) => i + 1)));
    const isMember = id <= setup.voters;
    const genesis: EntryId = isMember && setup.genesis > 0 ? { index: setup.genesis, term: 1 } : ORIGIN;
    // Without an initial snapshot, every node needs the initial configuration. With one, a new node learns it from the
    // snapshot.
    const configuration = isMember || setup.genesis === 0 ? voters : NO_MEMBERS;
    const disk = genesis.index === 0 ? EMPTY_DISK : {
      hardState: { term: genesis.term, vote: O.none, commit: genesis.index },
      log: Log.after(genesis),
      snapshot: { ...genesis, configuration, data: bytesOf(0) },
    };
    super(id, right(completeOptions(setup.options)), disk, { ...genesis, configuration });
    this.groupCommit = setup.groupCommit;
    this.#durable = { machine: this.machine, digest: 0 };
    this.handed = genesis.index;
    const past = setup.past?.[id - 1];
    if (past !== undefined) {
      const hardState = { term: past.term, vote: O.none, commit: past.commit };
      this.disk = { ...disk, hardState, log: Log.of(genesis, past.entries) };
    }
  }

  /** An independent copy. */
  fork(): Host {
    const copy = Object.assign(new Host(this.id, this.setup), this);
    [copy.#lazy, copy.#durable] = [this.#lazy, this.#durable];
    return copy;
  }

  /** Whether the disk has nothing left to write, not even a commit index. */
  get isIdle(): boolean {
    return this.queue.length === 0 && this.#lazy === null;
  }

  override crash(): void {
    super.crash();
    this.#lazy = null;
    const { snapshot, log } = this.disk;
    if (this.#durable.machine.index < log.snapshot.index && snapshot !== null) {
      this.#durable = { machine: machineOf(snapshot), digest: digestOf(snapshot) };
    }
    ({ digest: this.digest, machine: this.machine } = this.#durable);
    this.handed = this.machine.index;
  }

  override run(outbox: Outbox): readonly Message[] {
    for (const effect of outbox) {
      if (effect.type === "Apply") this.handed = effect.entries[effect.entries.length - 1].index;
      if (effect.type === "RestoreSnapshot") this.handed = effect.snapshot.index;
    }
    const { pending } = this;
    const messages = super.run(outbox);
    const superseded = outbox.some((effect) => effect.type === "Persist" && O.isSome(effect.snapshot));
    if (superseded && !this.setup.forgetsSuperseded) this.pending = pending;
    return messages;
  }

  override flush(): readonly Message[] {
    const { disk: { hardState }, queue: [persist] } = this;
    const then = super.flush();
    if (!this.setup.lazyCommit) return then;
    if (persist.sync) {
      if (O.isNone(persist.hardState) && this.#lazy !== null) this.disk = { ...this.disk, hardState: this.#lazy };
      this.#lazy = null;
    } else {
      if (O.isSome(persist.hardState)) this.#lazy = persist.hardState.value;
      this.disk = { ...this.disk, hardState };
    }
    return then;
  }

  override apply(): readonly Message[] {
    const [work] = this.pending;
    const reports = super.apply();
    this.digest = "entry" in work ? digestAfter(this.digest, work.entry) : digestOf(work.snapshot);
    if ("snapshot" in work || this.setup.durableApplies) this.#keep();
    return reports;
  }

  /** Takes a snapshot and compacts the log, retaining `keep` entries before the snapshot. */
  snapshot(keep: number): readonly Message[] {
    const messages = this.perform((host) => makeSnapshot(host, { keep, data: bytesOf(this.digest) }));
    if (messages.length > 0) this.#keep();
    return messages;
  }

  /** Makes the applied state durable. */
  #keep(): void {
    this.#durable = { machine: this.machine, digest: this.digest };
  }
}
