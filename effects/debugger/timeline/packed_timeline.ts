// Implements `Timeline` over the merged tracks of a cluster.
//
// To save memory, states and outboxes are not stored. Each track keeps its messages in blocks that begin with a state
// (`block.ts`), and a block is replayed when one of its steps is asked for. Below, `t` is the index of a track, `local` is a
// step's position in its track, and `position` is its position in the timeline, which is its number minus 1.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { countUpTo, lastUpTo } from "../../base/collections/binary_search.ts";
import { BlockReplayer } from "./block.ts";
import { restartedStates } from "./index/disruptions.ts";
import type {
  Replacement,
  Timeline,
  TimelineColumns,
  TimelineEvidence,
  TimelineRun,
  TimelineStep,
} from "./timeline.ts";
import type { TrackRun } from "./track_run.ts";
import { type LocatedStep, PackedStep, type TimelineParts } from "./packed_step.ts";

/** The number of replayed blocks cached per node. */
const MAX_CACHED_BLOCKS = 2;

/** The steps before which a host has replaced its node's state, without a restart and without a gap. */
export function jumpsOf(timeline: Timeline): readonly number[] {
  return timeline instanceof PackedTimeline ? timeline.jumps() : [];
}

export class PackedTimeline implements Timeline {
  readonly nodes: readonly NodeId[];
  readonly length: number;
  readonly runs: readonly TimelineRun[];
  readonly columns: TimelineColumns;
  readonly evidence: TimelineEvidence;
  readonly replacements: readonly Replacement[];
  readonly duplicateId: Timeline["duplicateId"];
  readonly disruptions: Timeline["disruptions"];
  readonly #cachedBlocks: BlockReplayer[][];
  readonly #parts: TimelineParts;

  constructor(parts: TimelineParts) {
    this.#parts = parts;
    const { columns, evidence, ordered, tracks } = parts;
    this.nodes = nodesOf(tracks);
    this.length = ordered.track.length;
    this.runs = runsOf(parts);
    this.columns = columns;
    this.evidence = evidence;
    this.replacements = parts.replacements;
    this.duplicateId = parts.duplicateId;
    this.disruptions = parts.disruptions;
    this.#cachedBlocks = tracks.map(() => []);
  }

  step(number: number): TimelineStep {
    return new PackedStep(this.#parts, this.#positionOf(number), (position) => this.#locate(position));
  }

  state(number: number): ReadonlyMap<NodeId, Node> {
    if (!Number.isSafeInteger(number) || number < 0 || number > this.length) throw this.#outOfRange(number);
    const states = this.nodes.map((node) => [node, this.#stateOf(node, number)] as const);
    return new Map([...states, ...restartedStates(this, number)]);
  }

  before(number: number): Node {
    const { at, block } = this.#locate(this.#positionOf(number));
    return block.before(at);
  }

  after(number: number): Node {
    const { at, block } = this.#locate(this.#positionOf(number));
    return block.after(at);
  }

  find(node: NodeId, run: number, step: number): number | null {
    const { ordered: { numbers }, tracks } = this.#parts;
    for (const [t, track] of tracks.entries()) {
      if (track.node !== node) continue;
      for (const part of track.runs) {
        // `step` counts from 1, and includes the steps of the run that precede this part of its recording.
        const local = part.first + (step - 1 - part.before);
        if (part.run === run && local >= part.first && local < part.afterLast) return numbers[t][local];
      }
    }
    return null;
  }

  jumps(): readonly number[] {
    const { ordered: { numbers }, tracks } = this.#parts;
    return tracks.flatMap(({ blocks }, t) => blocks.flatMap(({ first, isJump }) => isJump ? [numbers[t][first]] : []));
  }

  /** Several tracks may have one id. The one with the latest step up to `number` has the node's state. */
  #stateOf(node: NodeId, number: number): Node {
    const { ordered: { numbers }, tracks } = this.#parts;
    const candidates = [...tracks.keys()].filter((t) => tracks[t].node === node).map((t) => {
      const stepsTaken = countUpTo(numbers[t].length, (i) => numbers[t][i], number);
      return { t, stepsTaken, lastStep: numbers[t][stepsTaken - 1] ?? 0 };
    });
    const { stepsTaken, t } = candidates.reduce((latest, other) => other.lastStep > latest.lastStep ? other : latest);
    if (stepsTaken === 0) return tracks[t].runs[0].state;
    const { at, block } = this.#blockAt(t, stepsTaken - 1);
    return block.after(at);
  }

  #locate(position: number): LocatedStep {
    const { local, track } = this.#parts.ordered;
    return this.#blockAt(track[position], local[position]);
  }

  #blockAt(t: number, local: number): LocatedStep {
    const cached = this.#cachedBlocks[t];
    const found = cached.find(({ block: { first, length } }) => local >= first && local < first + length);
    if (found !== undefined) return { block: found, at: local - found.block.first };
    const { step, tracks } = this.#parts;
    const { blocks } = tracks[t];
    const block = new BlockReplayer(blocks[lastUpTo(blocks.length, (i) => blocks[i].first, local)], step);
    cached.unshift(block);
    if (cached.length > MAX_CACHED_BLOCKS) cached.pop();
    return { block, at: local - block.block.first };
  }

  /** Validates a step number and returns its zero-based position. */
  #positionOf(number: number): number {
    if (!Number.isSafeInteger(number) || number < 1 || number > this.length) throw this.#outOfRange(number);
    return number - 1;
  }

  #outOfRange(number: number): RangeError {
    return new RangeError(`There is no step ${number}: the steps are numbered from 1 to ${this.length}.`);
  }
}

export function nodesOf(tracks: readonly { readonly node: NodeId }[]): readonly NodeId[] {
  return [...new Set(tracks.map(({ node }) => node))].sort((a, b) => a - b);
}

function runsOf({ ordered: { numbers }, tracks }: TimelineParts): readonly TimelineRun[] {
  const runs = tracks.flatMap(({ node, runs }, t) => runs.map((run) => timelineRunOf(node, run, numbers[t])));
  return runs.sort((a, b) => a.first - b.first);
}

/** `numbers` has the timeline number of each step of the node's track. */
function timelineRunOf(node: NodeId, trackRun: TrackRun, numbers: Int32Array): TimelineRun {
  const { afterLast, aheadMs, before, end, leftOut, outbox, place, run, state, why } = trackRun;
  const hasSteps = afterLast > trackRun.first;
  const first = hasSteps ? numbers[trackRun.first] : 0;
  const last = hasSteps ? numbers[afterLast - 1] : 0;
  let result: TimelineRun = { node, run, before, first, last, state, outbox, aheadMs, end, why, leftOut, place };
  if (trackRun.followsMissing) result = { ...result, followsMissing: true };
  if (trackRun.isOutlived) result = { ...result, isOutlived: true };
  return result;
}
