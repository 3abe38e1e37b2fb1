// Presents a fork as a `Timeline`, so that the viewer can draw it: the original steps up to the fork point, then the
// recomputed steps. `forked_deliveries.ts` pairs their sends with their receipts.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import type { ForkedStep, ForkedTimeline } from "../edit/fork_timeline.ts";
import {
  STEP_FLAGS,
  type Timeline,
  type TimelineColumns,
  type TimelineRun,
  type TimelineStep,
} from "../timeline/timeline.ts";
import { flagsOf } from "../timeline/step_flags.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { ROLE_NAMES } from "../../wire/names.ts";
import { restartedStates } from "../timeline/index/disruptions.ts";
import { type ForkedRuns, forkedRuns } from "./forked_runs.ts";
import { type AddedStep, ForkedDeliveries } from "./forked_deliveries.ts";

/** A step that the user has left out of a fork. */
export interface Drop extends Pick<TimelineStep, "cause" | "message" | "node"> {
  /** The step that would have preceded it. */
  readonly after: number;
}

/** Includes those of the earlier forks from which `timeline` has branched. */
export function dropsIn(timeline: Timeline): readonly Drop[] {
  return timeline instanceof ForkedView ? timeline.drops : [];
}

export class ForkedView implements Timeline {
  readonly drops: readonly Drop[];
  readonly nodes: readonly NodeId[];
  readonly length: number;
  readonly runs: readonly TimelineRun[];
  readonly columns: TimelineColumns;
  readonly disruptions: Timeline["disruptions"];
  readonly #base: Timeline;
  readonly #forkPoint: number;
  readonly #steps: readonly AddedStep[];
  readonly #positions: ForkedRuns["positions"];
  readonly #deliveries: ForkedDeliveries;
  readonly #statesAtFork: ReadonlyMap<NodeId, Node>;

  /** `forked` is a fork of `base`, without the steps `dropped`. */
  constructor(base: Timeline, forked: ForkedTimeline, dropped: readonly number[] = []) {
    const { at, steps } = forked;
    this.drops = [
      ...dropsIn(base).filter(({ after }) => after <= at),
      ...dropped.map((number) => {
        const { cause, message, node } = base.step(number);
        return { after: number - 1, cause, message, node };
      }),
    ];
    const { positions, runs } = forkedRuns(base, forked);
    this.#base = base;
    this.#positions = positions;
    this.#forkPoint = at;
    this.#steps = steps.filter(hasMessage);
    this.#statesAtFork = base.state(at);
    this.nodes = base.nodes;
    this.length = at + this.#steps.length;
    this.runs = runs;
    this.disruptions = forked.disruptions;
    this.#deliveries = new ForkedDeliveries(base, forked, this.#steps);
    this.columns = this.#buildColumns();
  }

  step(number: number): TimelineStep {
    if (number <= this.#forkPoint) return this.#sharedStep(number);
    const { message, node, outbox } = this.#added(number);
    const cause = this.#deliveries.causeOf(number);
    const deliveries = this.#deliveries.sentIn(number);
    const place = { file: "fork", at: number, unit: "line" as const };
    const at = this.columns.at[number - 1];
    return {
      number,
      node,
      ...this.#positions[number - this.#forkPoint - 1],
      at: Number.isNaN(at) ? null : at,
      message,
      outbox,
      cause,
      deliveries,
      place,
    };
  }

  state(number: number): ReadonlyMap<NodeId, Node> {
    if (number <= this.#forkPoint) return new Map([...this.#base.state(number), ...restartedStates(this, number)]);
    const latest = new Map<NodeId, Node>();
    for (let i = number - this.#forkPoint - 1; i >= 0 && latest.size < this.nodes.length; i--) {
      const { after, node } = this.#steps[i];
      if (!latest.has(node)) latest.set(node, after);
    }
    return new Map([...this.#statesAtFork, ...latest, ...restartedStates(this, number)]);
  }

  before(number: number): Node {
    return number <= this.#forkPoint ? this.#base.before(number) : this.#added(number).before;
  }

  after(number: number): Node {
    return number <= this.#forkPoint ? this.#base.after(number) : this.#added(number).after;
  }

  find(node: NodeId, run: number, step: number): number | null {
    const number = this.#base.find(node, run, step);
    if (number !== null && number <= this.#forkPoint) return number;
    const at = this.#positions.findIndex((position, i) =>
      position.step === step && position.run === run && this.#steps[i].node === node
    );
    return at < 0 ? null : this.#forkPoint + at + 1;
  }

  #added(number: number): AddedStep {
    const step = this.#steps[number - this.#forkPoint - 1];
    if (step === undefined) {
      throw new RangeError(`There is no step ${number}: the steps are numbered from 1 to ${this.length}.`);
    }
    return step;
  }

  /** A step of the shared history. Its messages may be delivered differently in the fork. */
  #sharedStep(number: number): TimelineStep {
    const step = this.#base.step(number);
    const deliveries = step.deliveries.map((delivery) => this.#deliveries.inFork(delivery));
    // These two fields are lazy getters, which a spread would not copy.
    const { message, outbox } = step;
    return { ...step, message, outbox, deliveries };
  }

  #buildColumns(): TimelineColumns {
    const { columns } = this.#base;
    const at = this.#forkPoint;
    const length = this.length;
    const result = {
      node: copyPrefix(columns.node, new Uint16Array(length), at),
      message: copyPrefix(columns.message, new Uint8Array(length), at),
      cause: copyPrefix(columns.cause, new Int32Array(length), at),
      at: copyPrefix(columns.at, new Float64Array(length), at),
      role: copyPrefix(columns.role, new Uint8Array(length), at),
      term: copyPrefix(columns.term, new Float64Array(length), at),
      commit: copyPrefix(columns.commit, new Float64Array(length), at),
      flags: copyPrefix(columns.flags, new Uint8Array(length), at),
    };
    this.#steps.forEach(({ after, before, message, node, outbox, recorded }, i) => {
      const to = at + i;
      result.node[to] = this.nodes.indexOf(node);
      result.message[to] = MESSAGE_TYPES.code(message.type);
      result.cause[to] = this.#deliveries.causeOf(to + 1) ?? 0;
      const previousAt = to === 0 ? NaN : result.at[to - 1];
      result.at[to] = recorded === null ? previousAt : columns.at[recorded - 1];
      result.role[to] = ROLE_NAMES.code(after.role);
      result.term[to] = after.term;
      result.commit[to] = after.commit;
      const losesMessage = this.#deliveries.sentIn(to + 1).some(({ fate }) => fate === "lost");
      result.flags[to] = flagsOf(before, message, after, outbox) | (losesMessage ? STEP_FLAGS.lost : 0);
    });
    return result;
  }
}

function hasMessage(step: ForkedStep): step is AddedStep {
  return step.message !== null;
}

function copyPrefix<A extends { set(from: A): void; subarray(from: number, to: number): A }>(
  from: A,
  into: A,
  at: number,
): A {
  into.set(from.subarray(0, at));
  return into;
}
