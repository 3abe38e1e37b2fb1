// Runs long work that reads the whole state, such as a snapshot or a hash. `apply` may update the state in place, so the node
// holds its batches back until the work is done. Heartbeats and queries continue between the slices.
import type { ManagingNode } from "../managed.ts";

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
