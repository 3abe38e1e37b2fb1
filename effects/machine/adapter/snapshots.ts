// Takes and restores the snapshots of a machine in slices of time, so that a large state delays no heartbeat.
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import type { ManagingNode } from "../managed.ts";
import type { MachineReplica } from "../replica.ts";
import { ValueDecoder } from "../values/decode.ts";
import { encodeInSteps } from "../values/encode.ts";
import { StateReader } from "./state_reader.ts";

export class SlicedSnapshots {
  readonly #replica: MachineReplica;
  readonly #hasStateCodec: boolean;
  readonly reader = new StateReader();

  constructor(replica: MachineReplica, hasStateCodec: boolean) {
    this.#replica = replica;
    this.#hasStateCodec = hasStateCodec;
  }

  /** The state is encoded before the first chunk leaves, so a slow reader cannot keep the node from applying. */
  async *take(node: ManagingNode | null): AsyncGenerator<Bytes, void> {
    if (node === null) return yield this.#replica.save();
    const chunks = (await this.#encode(node)).toReversed();
    const slice = node.newSlice();
    for (let chunk = chunks.pop(); chunk !== undefined; chunk = chunks.pop()) {
      yield chunk;
      if (slice.isOver) await slice.pause();
    }
  }

  async restore(chunks: AsyncIterable<Bytes>, node: ManagingNode | null): Promise<void> {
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

  #encode(node: ManagingNode): readonly Bytes[] | Promise<readonly Bytes[]> {
    const replica = this.#replica;
    if (this.#hasStateCodec) return [replica.save()];
    return this.reader.read(encodeInSteps(replica.settledState(), replica.encoding), node);
  }
}

function decoding<A>(work: () => A): A {
  try {
    return work();
  } catch (cause) {
    throw new Error(`The snapshot cannot be decoded: ${Object(cause).message}`, { cause });
  }
}
