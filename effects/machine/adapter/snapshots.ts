// Takes and restores the snapshots of a machine in slices of time, so that a large state delays no heartbeat.
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import type { RunningNodeHooks } from "../adapter_hooks.ts";
import { STATE_ENCODING } from "../machine_codecs.ts";
import type { MachineReplica } from "../replica.ts";
import { ValueDecoder } from "../values/decode.ts";
import { encodeInChunks } from "../values/encode.ts";

export class SlicedSnapshots {
  readonly #replica: MachineReplica;
  readonly #hasStateCodec: boolean;
  /** Each of these finishes a snapshot that is still reading the state. */
  readonly #finishers = new Set<() => void>();

  constructor(replica: MachineReplica, hasStateCodec: boolean) {
    this.#replica = replica;
    this.#hasStateCodec = hasStateCodec;
  }

  /** Call before the state changes. The node holds its batches back, but a wrapper of the machine may already have one. */
  finishReading(): void {
    if (this.#finishers.size > 0) { for (const finish of this.#finishers) finish(); }
  }

  /** The state is encoded before the first chunk leaves, so a slow reader cannot keep the node from applying. */
  async *take(node: RunningNodeHooks | null): AsyncGenerator<Bytes, void> {
    const isPlain = this.#replica.mayHaveOldPeers && (node?.hasOldMembersInLog() ?? false);
    if (this.#hasStateCodec || isPlain || node === null) return yield this.#replica.save(isPlain);
    const chunks = (await this.#encode(node)).reverse();
    const slice = node.newSlice();
    for (let chunk = chunks.pop(); chunk !== undefined; chunk = chunks.pop()) {
      yield chunk;
      if (slice.isOver) await slice.pause();
    }
  }

  async restore(chunks: AsyncIterable<Bytes>, node: RunningNodeHooks | null): Promise<void> {
    if (this.#hasStateCodec) {
      const copies: Bytes[] = []; // the node may reuse a chunk's memory
      for await (const chunk of chunks) copies.push(new Uint8Array(chunk));
      return this.#replica.restore(concatBytes(copies));
    }
    const decoder = new ValueDecoder();
    const slice = node?.newSlice();
    let isEmpty = true;
    for await (const chunk of chunks) {
      isEmpty &&= chunk.length === 0;
      decoding(() => decoder.write(chunk));
      if (slice?.isOver) await slice.pause();
    }
    if (!isEmpty) this.#replica.replace(decoding(() => decoder.end()));
  }

  async #encode(node: RunningNodeHooks): Promise<Bytes[]> {
    const chunks: Bytes[] = [];
    const rest = encodeInChunks(this.#replica.state, STATE_ENCODING);
    const errors: unknown[] = [];
    const finish = (): void => {
      try {
        for (const chunk of rest) chunks.push(chunk);
      } catch (error) {
        errors.push(error);
      }
    };
    const slice = node.newSlice();
    let release: (() => void) | undefined;
    this.#finishers.add(finish);
    try {
      for (const chunk of rest) {
        chunks.push(chunk);
        if (!slice.isOver) continue;
        release ??= node.holdBatches();
        await slice.pause();
      }
    } finally {
      this.#finishers.delete(finish);
      release?.();
    }
    if (errors.length > 0) throw errors[0];
    return chunks;
  }
}

function decoding<A>(work: () => A): A {
  try {
    return work();
  } catch (cause) {
    throw new Error(`The snapshot cannot be decoded: ${Object(cause).message}`, { cause });
  }
}
