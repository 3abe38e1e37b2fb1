// A durable counter that uses its disk as a database does: its state is larger than its snapshot, and a restore builds
// the new state beside the old one.
import { ABILITIES } from "../../../../effects/base/abilities.ts";
import type { MemoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { PLAIN_STATE } from "../../../../effects/machine/abilities.ts";
import type {
  Batch,
  Durability,
  Restored,
  StateMachine,
  SystemRecord,
} from "../../../../effects/machine/state_machine.ts";
import { Counter } from "../counter.ts";

export const CHUNKS = 20;

/** What survives a kill. */
export interface StoredState {
  readonly value: number;
  readonly index: number;
  readonly records: readonly SystemRecord[];
  readonly isDiscarded: boolean;
}

export const NEW_STATE: StoredState = { value: 0, index: 0, records: [], isDiscarded: false };

export interface Layout {
  readonly stateBytes: number;
  readonly snapshotBytes: number;
  /** True for a state like RaftKV's, and false for a user's own. */
  readonly isDiscardable: boolean;
}

export class PagedCounter implements StateMachine<number, number, null, number> {
  readonly codec = new Counter().codec;
  readonly durability: Durability;
  /** The chunks that all restores have loaded, including failed ones. */
  loadedChunks = 0;
  restores = 0;

  constructor(
    readonly disk: MemoryDisk,
    readonly layout: Layout,
    public stored: StoredState,
    readonly pause: () => Promise<void>,
  ) {
    this.#resize("next", 0);
    this.#store(stored);
    const discard = (): Promise<void> => Promise.resolve(this.#store({ ...NEW_STATE, isDiscarded: true }));
    this.durability = {
      index: stored.index,
      records: stored.records,
      wasCorrupt: stored.isDiscarded,
      durable: () => this.stored.index,
      sync: () => Promise.resolve(this.stored.index),
      size: () => this.#bytes,
      ...layout.isDiscardable && { [ABILITIES]: { ...PLAIN_STATE, discard } },
    };
  }

  apply(batch: Batch<number, number>): readonly number[] {
    let { value } = this.stored;
    const replies = batch.commands.map((by) => value += by);
    const latest = new Map([...this.stored.records, ...batch.records(replies)].map((one) => [one.key, one]));
    this.#store({ value, index: batch.index, records: [...latest.values()], isDiscarded: false });
    return replies;
  }

  query(): number {
    return this.stored.value;
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    const chunk = new Uint8Array(Math.ceil(this.layout.snapshotBytes / CHUNKS));
    new DataView(chunk.buffer).setUint32(0, this.stored.value);
    for (let i = 0; i < CHUNKS; i++) yield chunk;
  }

  async restore(chunks: AsyncIterable<Uint8Array>, { index, records }: Restored): Promise<void> {
    this.restores++;
    let value = 0;
    let count = 0;
    try {
      for await (const chunk of chunks) {
        value = new DataView(chunk.buffer, chunk.byteOffset).getUint32(0);
        this.#resize("next", Math.floor(++count * this.layout.stateBytes / CHUNKS));
        this.loadedChunks++;
        await this.pause();
      }
    } finally {
      this.#resize("next", 0);
    }
    this.#store({ value, index, records, isDiscarded: false });
  }

  get #bytes(): number {
    return this.stored.value > 0 ? this.layout.stateBytes : 0;
  }

  #store(state: StoredState): void {
    this.stored = state;
    this.#resize("state", this.#bytes);
  }

  #resize(name: string, bytes: number): void {
    const file = this.disk.open(name, { create: true });
    const growth = bytes - file.size();
    if (growth > this.disk.space!("")!.freeBytes) {
      throw Object.assign(new Error("ENOSPC: no space left on device, write"), { code: "ENOSPC" });
    }
    if (growth !== 0) file.truncate(bytes);
    file.close();
  }
}
