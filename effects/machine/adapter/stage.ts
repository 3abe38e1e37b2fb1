// A state together with its version, and the long work that reads all of it, such as a snapshot or a hash.
//
// That work runs in slices of time, so that a large state delays no heartbeat. `apply` may update the state in place, so the node
// holds its batches back until the work is done.
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import type { ManagingNode } from "../managed.ts";
import { type Beginning, MachineReplica, type ReportValue } from "../replica.ts";
import { ValueDecoder } from "../values/decode.ts";
import { encodeInSteps } from "../values/encode.ts";
import type { Link } from "../versions/chain.ts";

export interface Stage {
  readonly link: Link;
  readonly replica: MachineReplica;
  readonly snapshots: SlicedSnapshots;
}

export function newStage(link: Link, beginning: Beginning<unknown>, report: ReportValue): Stage {
  const replica = new MachineReplica(link.machine, beginning, report);
  return { link, replica, snapshots: new SlicedSnapshots(replica, link.machine.stateCodec !== undefined) };
}

class SlicedSnapshots {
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

/** Work whose steps both the loop of slices and `finishAll` may take. */
class Work<A> {
  outcome: { readonly value: A } | { readonly error: unknown } | null = null;
  readonly #steps: Iterator<unknown, A>;

  constructor(steps: Iterator<unknown, A>) {
    this.#steps = steps;
  }

  continueUntil(mustPause: () => boolean): void {
    try {
      while (this.outcome === null) {
        const step = this.#steps.next();
        if (step.done) this.outcome = { value: step.value };
        else if (mustPause()) return;
      }
    } catch (error) {
      this.outcome = { error };
    }
  }
}

export class StateReader {
  readonly #unfinished = new Set<Work<unknown>>();

  /** Begins before it returns. Outside a node, it does all the work at once. */
  async read<A>(steps: Iterator<unknown, A>, node: ManagingNode | null): Promise<A> {
    const work = new Work(steps);
    const slice = node?.newSlice();
    const mustPause = (): boolean => slice?.isOver ?? false;
    work.continueUntil(mustPause);
    const release = work.outcome === null ? node?.holdBatches() : undefined;
    this.#unfinished.add(work);
    while (work.outcome === null) {
      await slice?.pause();
      work.continueUntil(mustPause);
    }
    this.#unfinished.delete(work);
    release?.();
    if ("error" in work.outcome) throw work.outcome.error;
    return work.outcome.value;
  }

  /** Call before the state changes. The node holds its batches back, but a wrapper of the machine may already have one. */
  finishAll(): void {
    if (this.#unfinished.size === 0) return;
    for (const work of this.#unfinished) work.continueUntil(() => false);
  }
}
