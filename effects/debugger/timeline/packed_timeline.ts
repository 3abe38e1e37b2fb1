// Implements `Timeline` over the merged tracks of a cluster.
//
// To save memory, states and outboxes are not stored. Each track keeps its messages in blocks that begin with a state
// (`block.ts`), and a block is replayed when one of its steps is asked for. Below, `t` is the index of a track, `local` is a
// step's position in its track, and `position` is its position in the timeline, which is its number minus 1.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { countUpTo, lastUpTo } from "../../base/collections/binary_search.ts";
import { BlockReplayer } from "./block.ts";
import type { ClusterTracks } from "./clusters.ts";
import { restartedStates } from "./index/disruptions.ts";
import type { PlacedDisruptions } from "./logged_disruptions.ts";
import { NodeUptime, type UptimeOptions } from "./node_uptime.ts";
import type { StepOrder } from "./order.ts";
import type {
  Replacement,
  Timeline,
  TimelineColumns,
  TimelineEvidence,
  TimelineRun,
  TimelineStep,
} from "./timeline.ts";
import type { Track, TrackRun } from "./track.ts";
import { columnsOf, evidenceOf, markWithheld } from "./columns.ts";
import { type LocatedStep, PackedStep, type TimelineParts } from "./packed_step.ts";

/** The number of replayed blocks cached per node. */
const MAX_CACHED_BLOCKS = 2;

interface AssemblyOptions extends Pick<TimelineParts, "duplicateId" | "step">, Omit<UptimeOptions, "losses"> {
  readonly stated?: PlacedDisruptions | undefined;
}

/** Derives everything else that a timeline offers from its tracks and from the order of their steps. */
export function assembleTimeline(
  { replacements, tracks }: ClusterTracks,
  ordered: StepOrder,
  { duplicateId, stated, step, ...source }: AssemblyOptions,
): Timeline {
  const { timed } = source;
  markOutlived(tracks, ordered);
  const uptime = new NodeUptime(tracks, ordered, { ...source, losses: stated?.losses });
  markWithheld(ordered, tracks, uptime);
  const columns = columnsOf({ tracks, ordered, timed, uptime }, nodesOf(tracks));
  const evidence = evidenceOf(tracks, ordered);
  const toTimeline = dateOffset(tracks, ordered);
  return new PackedTimeline({
    replacements: replacements.map(({ from, node, to }) => ({ node, from: from + toTimeline, to: to + toTimeline })),
    duplicateId,
    disruptions: stated?.disruptions,
    tracks: tracks.map((track) => track.packed()),
    ordered,
    uptime,
    columns,
    evidence,
    timed,
    step,
  });
}

/**
 * Marks the nodes that ran again after the end of their recording. A run that was closed has recorded all its sends, so a
 * message from that node without a recorded send, long afterwards, must come from a later run.
 */
function markOutlived(tracks: readonly Track[], { at, cause, local, numbers, track }: StepOrder): void {
  const ignored = MESSAGE_TYPES.code("MessageIgnored");
  tracks.forEach(({ node, runs }, t) => {
    const run = runs[runs.length - 1];
    const last = numbers[t].at(-1);
    if (run.end !== "closed" || last === undefined) return;
    const longAfterEnd = at[last - 1] + THRESHOLDS.totalDelayMs;
    for (let position = at.length - 1; at[position] > longAfterEnd && !run.isOutlived; position--) {
      const { senders, tags } = tracks[track[position]];
      const isFromNode = senders.at(local[position]) === node && tags.at(local[position]) !== ignored;
      const hasRecordedSend = cause[position] !== 0;
      run.isOutlived = isFromNode && !hasRecordedSend;
    }
  });
}

/** What to add to a date to get the time of the timeline. */
function dateOffset(tracks: readonly Track[], { at, numbers }: StepOrder): number {
  for (const [t, { runs, times }] of tracks.entries()) {
    for (const { afterLast, began, first } of runs) {
      if (began !== null && afterLast > first) return at[numbers[t][first] - 1] - began - times.at(first);
    }
  }
  return NaN;
}

/** The steps before which a host has replaced its node's state, without a restart and without a gap. */
export function jumpsOf(timeline: Timeline): readonly number[] {
  return timeline instanceof PackedTimeline ? timeline.jumps() : [];
}

class PackedTimeline implements Timeline {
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
    const { ordered: { numbers }, tracks } = this.#parts;
    const states = new Map<NodeId, Node>();
    for (const node of this.nodes) {
      // Several tracks may have one id. The one with the latest step up to `number` has the node's state.
      let latestStep: number | null = null;
      for (const [t, track] of tracks.entries()) {
        if (track.node !== node) continue;
        const stepsTaken = countUpTo(numbers[t].length, (i) => numbers[t][i], number);
        const lastStep = stepsTaken === 0 ? 0 : numbers[t][stepsTaken - 1];
        if (latestStep !== null && lastStep <= latestStep) continue;
        latestStep = lastStep;
        states.set(node, stepsTaken === 0 ? track.runs[0].state : this.#stateAfter(t, stepsTaken - 1));
      }
    }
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
        const local = part.first + step - part.before - 1;
        if (part.run === run && local >= part.first && local < part.afterLast) return numbers[t][local];
      }
    }
    return null;
  }

  jumps(): readonly number[] {
    const { ordered: { numbers }, tracks } = this.#parts;
    return tracks.flatMap(({ blocks }, t) => blocks.flatMap(({ first, isJump }) => isJump ? [numbers[t][first]] : []));
  }

  #stateAfter(t: number, local: number): Node {
    const { at, block } = this.#blockAt(t, local);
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

function nodesOf(tracks: readonly { readonly node: NodeId }[]): readonly NodeId[] {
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
