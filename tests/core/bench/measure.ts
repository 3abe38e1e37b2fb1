// Measures memory per step. `memory_bench.ts` runs it as a subprocess, because it needs V8 flags.
//
// Allocated bytes: the young generation is large enough to avoid any collection, so heap growth equals allocation. The
// heap is sampled every 1,000 steps to detect an unexpected collection.
//
// Retained bytes: every state is stored in a preallocated array, and the heap is compared after full collections.
//
// Both use prerecorded messages and warmed-up code.
import type { Node } from "../../../core/mod.ts";
import { kinds, type Steps } from "./kinds.ts";
import { record, replay, type Run } from "./recorded_run.ts";

/** Results in bytes per step. */
export interface Figures {
  /** Allocated bytes by workload. */
  readonly allocated: Readonly<Record<string, number>>;
  /** Retained bytes by workload. */
  readonly retained: Readonly<Record<string, number>>;
  /** Allocated bytes by kind of step. */
  readonly kinds: Readonly<Record<string, number>>;
}

const WARM_UP = 20;
const ROUNDS = 5;
const ATTEMPTS = 20;
const STEPS = 20_000;
const PROPOSALS = 3_200;
const LOADS = { "one proposal at a time": 1, "64 proposals at a time": 64 };

declare const gc: () => void;

function measure(): Figures {
  const allocated: Record<string, number> = {};
  const retained: Record<string, number> = {};
  for (const [name, batchSize] of Object.entries(LOADS)) {
    const run = record({ proposals: PROPOSALS, batchSize });
    for (let i = 0; i < WARM_UP; i++) replay(run, () => {});
    allocated[name] = median(() => allocatedBy(run) / run.inputs.length);
    retained[name] = median(() => retainedBy(run) / run.inputs.length);
  }
  return { allocated, retained, kinds: byKind() };
}

function byKind(): Readonly<Record<string, number>> {
  const figures: Record<string, number> = {};
  for (const [name, steps] of Object.entries(kinds())) {
    const times = (count: number, sample: () => void): void => take(steps, count, sample);
    for (let i = 0; i < WARM_UP; i++) times(STEPS, () => {});
    figures[name] = median(() => growth((sample) => times(STEPS, sample)) / STEPS);
  }
  return figures;
}

function take(steps: Steps, count: number, sample: () => void): void {
  for (let i = 0; i < count; i++) {
    steps();
    if (i % 1_000 === 0) sample();
  }
}

// Heap growth during `work`, excluding the sampling itself. Retries if the heap shrinks, as it does when V8 discards
// code.
function growth(work: (sample: () => void) => void): number {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    gc();
    let sum = 0;
    let shrunk = false;
    let before = Deno.memoryUsage().heapUsed;
    const sample = (): void => {
      const grown = Deno.memoryUsage().heapUsed - before;
      if (grown < 0) shrunk = true;
      sum += grown;
      before = Deno.memoryUsage().heapUsed;
    };
    work(sample);
    sample();
    if (!shrunk) return sum;
  }
  throw new Error(`Cannot measure: memory was collected in each of ${ATTEMPTS} attempts.`);
}

function allocatedBy(run: Run): number {
  return growth((sample) =>
    replay(run, (_, i) => {
      if (i % 1_000 === 0) sample();
    })
  );
}

function retainedBy(run: Run): number {
  const states = new Array<Node | null>(run.inputs.length).fill(null);
  gc();
  const before = Deno.memoryUsage().heapUsed;
  replay(run, (node, i) => states[i] = node);
  gc();
  const after = Deno.memoryUsage().heapUsed;
  if (states.includes(null)) throw new Error("Cannot measure: not every state was kept.");
  return after - before;
}

function median(measured: () => number): number {
  const figures = Array.from({ length: ROUNDS }, measured).sort((a, b) => a - b);
  return figures[ROUNDS >> 1];
}

if (import.meta.main) console.log(JSON.stringify(measure()));
