// A `Run` is one node's life from a start to a stop, reduced to its initial state and its inputs. The reducer is pure,
// so everything else can be recomputed. `fork` and `shrink` edit runs in this form, and `write_run.ts` records them
// again.
import * as O from "fp-ts/lib/Option.js";
import type { Message } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import { type Step, step as coreStep } from "../../core/step.ts";
import { Keyframe } from "./keyframe.ts";
import type { PlacedRecord, Records, SegmentRecord } from "./record.ts";
import type { ReplayedStep } from "./replayed.ts";

/** The core's `step`, or another version of it. */
export type Reducer = (node: Node, message: Message) => Step;

/** A message that a node received, and when. */
export interface Input {
  /** The message that the node received. */
  readonly message: Message;
  /** Milliseconds since the run began. */
  readonly ms: number;
}

/** A run of a node, or the part of one that follows a gap. */
export interface Run {
  /** The run's first segment. */
  readonly segment: SegmentRecord;
  /** The initial state. */
  readonly node: Node;
  /** The last index that the node applied at startup, or 0. */
  readonly applies: number;
  /** The number of earlier steps, if this part follows a gap. */
  readonly before: number;
  /** The messages that the node received, in order. */
  readonly inputs: readonly Input[];
  /** Whether the run has an end record. */
  readonly ended: boolean;
}

/** A step of a run, without its file position. */
export type RunStep = Omit<ReplayedStep, "run" | "place">;

/** Yields the steps of `run`, replayed with `reducer`. */
export function* stepsOf(run: Run, reducer: Reducer = coreStep): Generator<RunStep> {
  let before = run.node;
  let number = run.before;
  for (const { message, ms } of run.inputs) {
    const [after, outbox] = reducer(before, message);
    yield { number: ++number, ms, before, message, after, outbox };
    before = after;
  }
}

/** Returns the state after step `number`. `run.before` gives the initial state. */
export function stateAfter(run: Run, number: number, reducer: Reducer = coreStep): Node {
  let { node } = run;
  const count = Math.min(number - run.before, run.inputs.length);
  for (let i = 0; i < count; i++) [node] = reducer(node, run.inputs[i].message);
  return node;
}

/** Assembles the runs of a recording from its records. */
export class RunCollector {
  readonly #runs: Run[] = [];
  #segment: SegmentRecord | null = null;
  #keyframe: Keyframe | null = null;
  #inputs: Input[] = [];
  #needsKeyframe = true;
  /** Whether the run's first keyframe is complete. Later `Entries` records belong to other keyframes. */
  #isKeyframeComplete = false;

  /** Adds the next record. */
  take({ record }: PlacedRecord): void {
    switch (record.type) {
      case "Segment":
        if (this.#segment?.run !== record.run || record.missing !== undefined) this.#begin(record);
        return;
      case "Keyframe":
        if (!this.#needsKeyframe) return;
        this.#keyframe = new Keyframe(record);
        this.#needsKeyframe = false;
        this.#isKeyframeComplete = this.#keyframe.complete;
        return;
      case "Entries":
        if (this.#keyframe === null || this.#isKeyframeComplete) return;
        this.#keyframe.add(record);
        this.#isKeyframeComplete = this.#keyframe.complete;
        return;
      case "Steps":
        record.messages.forEach((message, i) => this.#inputs.push({ message, ms: record.times?.[i] ?? record.ms }));
        return;
      case "Gap":
      case "Cut":
        return this.#end(false);
      case "End":
        return this.#end(true);
    }
  }

  /** The runs that are complete so far. */
  get runs(): readonly Run[] {
    return this.#runs;
  }

  #begin(segment: SegmentRecord): void {
    this.#end(false);
    this.#segment = segment;
  }

  #end(ended: boolean): void {
    const segment = this.#segment;
    const keyframe = this.#keyframe;
    const inputs = this.#inputs;
    this.#keyframe = null;
    this.#inputs = [];
    this.#needsKeyframe = true;
    if (segment === null || keyframe === null || !keyframe.complete) return;
    const { applies, before } = keyframe.record;
    this.#runs.push({ segment, node: keyframe.node(), applies, before, inputs, ended });
  }
}

/** Collects the runs of one recording. */
export async function readRuns(
  records: Records,
): Promise<readonly Run[]> {
  const collector = new RunCollector();
  for await (const batch of records) for (const placed of batch) collector.take(placed);
  return collector.runs;
}

/** Creates a run that starts in the state `node` and receives `messages`. */
export function runOf(node: Node, messages: readonly Message[], segment: Partial<SegmentRecord> = {}): Run {
  return {
    segment: {
      type: "Segment",
      version: { major: 1, minor: 0 },
      sequence: 1,
      run: 1,
      before: 0,
      node: node.id,
      payloads: "full",
      cluster: O.none,
      program: "",
      began: O.none,
      ...segment,
    },
    node,
    applies: 0,
    before: 0,
    inputs: messages.map((message) => ({ message, ms: 0 })),
    ended: true,
  };
}
