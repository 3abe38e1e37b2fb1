// Implements `Timeline` over the merged tracks of a cluster.
//
// To save memory, states and outboxes are not stored. Each track keeps its messages in blocks that begin with a state
// (`block.ts`), and a block is replayed when one of its steps is asked for. Below, `t` is the index of a track, `local` is a
// step's position in its track, and `position` is its position in the timeline, which is its number minus 1.
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Step } from "../../../core/step.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import type { Place } from "../../recording/mod.ts";
import { countUpTo, lastUpTo } from "../../base/collections/binary_search.ts";
import { forEachSent } from "../../../core/message_origin.ts";
import { BlockReplayer } from "./block.ts";
import type { ClusterTracks } from "./clusters.ts";
import { restartedStates } from "./index/disruptions.ts";
import type { PlacedDisruptions } from "./logged_disruptions.ts";
import { NodeUptime, type UptimeOptions } from "./node_uptime.ts";
import type { StepOrder } from "./order.ts";
import type {
  Delivery,
  Fate,
  Replacement,
  Timeline,
  TimelineColumns,
  TimelineEvidence,
  TimelineRun,
  TimelineStep,
} from "./timeline.ts";
import type { PackedTrack, Track, TrackRun } from "./track.ts";
import { columnsOf, evidenceOf, markWithheld } from "./columns.ts";

/** The number of replayed blocks cached per node. */
const MAX_CACHED_BLOCKS = 2;

export interface TimelineParts {
  readonly tracks: readonly PackedTrack[];
  readonly ordered: StepOrder;
  readonly uptime: NodeUptime;
  readonly columns: TimelineColumns;
  readonly evidence: TimelineEvidence;
  readonly replacements: readonly Replacement[];
  readonly duplicateId?: Timeline["duplicateId"];
  readonly disruptions: Timeline["disruptions"];
  /** Whether times are recorded. */
  readonly timed: boolean;
  readonly step: (node: Node, message: Message) => Step;
}

/** A step and the block that contains it. */
interface LocatedStep {
  readonly block: BlockReplayer;
  /** The step's position in the block. */
  readonly at: number;
}

interface AssemblyOptions extends Pick<TimelineParts, "duplicateId" | "step">, Omit<UptimeOptions, "losses"> {
  readonly stated?: PlacedDisruptions | undefined;
}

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

/** A closed run has all its steps, so a message that no step explains, long after its end, comes from a later run. */
function markOutlived(tracks: readonly Track[], { at, cause, local, numbers, track }: StepOrder): void {
  const ignored = MESSAGE_TYPES.code("MessageIgnored");
  tracks.forEach(({ node, runs }, t) => {
    const run = runs[runs.length - 1];
    const last = numbers[t].at(-1);
    if (run.end !== "closed" || last === undefined) return;
    for (let i = at.length - 1; at[i] > at[last - 1] + THRESHOLDS.totalDelayMs && !run.isOutlived; i--) {
      const { senders, tags } = tracks[track[i]];
      run.isOutlived = cause[i] === 0 && senders.at(local[i]) === node && tags.at(local[i]) !== ignored;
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
      let latest = 0;
      tracks.forEach((track, t) => {
        if (track.node !== node) return;
        const count = countUpTo(numbers[t].length, (i) => numbers[t][i], number);
        const last = count === 0 ? 0 : numbers[t][count - 1];
        if (states.has(node) && last <= latest) return;
        latest = last;
        const state = count === 0 ? track.runs[0].state : this.#stateAfter(t, count - 1);
        states.set(node, state);
      });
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
    const open = this.#cachedBlocks[t];
    const found = open.find(({ block: { first, length } }) => local >= first && local < first + length);
    if (found !== undefined) return { block: found, at: local - found.block.first };
    const { step, tracks } = this.#parts;
    const { blocks } = tracks[t];
    const block = new BlockReplayer(blocks[lastUpTo(blocks.length, (i) => blocks[i].first, local)], step);
    open.unshift(block);
    if (open.length > MAX_CACHED_BLOCKS) open.pop();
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

class PackedStep implements TimelineStep {
  readonly number: number;
  readonly node: NodeId;
  readonly run: number;
  readonly step: number;
  readonly at: number | null;
  readonly cause: number | null;
  readonly place: Place;

  readonly #parts: TimelineParts;
  readonly #position: number;
  readonly #locate: (position: number) => LocatedStep;

  constructor(parts: TimelineParts, position: number, locate: (position: number) => LocatedStep) {
    this.#parts = parts;
    this.#position = position;
    this.#locate = locate;
    const { ordered, timed, tracks } = parts;
    const track = tracks[ordered.track[position]];
    const local = ordered.local[position];
    const { places, recordFirsts, runs } = track;
    const run = runs[lastUpTo(runs.length, (i) => runs[i].first, local)];
    this.number = position + 1;
    this.node = track.node;
    this.run = run.run;
    this.step = run.before + local - run.first + 1;
    this.at = timed ? ordered.at[position] : null;
    this.cause = ordered.cause[position] === 0 ? null : ordered.cause[position];
    this.place = places[lastUpTo(recordFirsts.length, (i) => recordFirsts[i], local)];
  }

  get message(): Message {
    const { at, block } = this.#locate(this.#position);
    return block.message(at);
  }

  get outbox(): Outbox {
    const { at, block } = this.#locate(this.#position);
    return block.outbox(at);
  }

  get deliveries(): readonly Delivery[] {
    const { ordered: { fates, local, track }, tracks } = this.#parts;
    const { bases, superseded } = fates;
    const t = track[this.#position];
    let next = bases[t] + tracks[t].sendsBefore[local[this.#position]];
    const deliveries: Delivery[] = [];
    forEachSent(this.outbox, (sent) => {
      const message = next++;
      const received = fates.received[message];
      const duplicates = fates.duplicates.get(message) ?? [];
      const isSuperseded = superseded[message] === 1;
      const to = "to" in sent ? sent.to : this.node;
      if (received === 0 && sent.type === "Persisted") return;
      if (isSuperseded) {
        deliveries.push({ message: sent, to, fate: "unknown", received: null, duplicates, isSuperseded });
        return;
      }
      const ignored = this.#ignoredIn(received);
      deliveries.push(
        ignored === null
          ? { message: sent, to, fate: this.#fateOf(to, message), received: received || null, duplicates }
          : { message: sent, to, fate: "lost", received: null, duplicates, ignored },
      );
    });
    return deliveries;
  }

  /** Checks the column first, because reading a step's message may replay its block. */
  #ignoredIn(step: number): Delivery["ignored"] | null {
    if (step === 0 || this.#parts.columns.message[step - 1] !== MESSAGE_TYPES.code("MessageIgnored")) return null;
    const { at, block } = this.#locate(step - 1);
    const message = block.message(at);
    if (message.type !== "MessageIgnored") return null;
    const { moveReason, reason } = message;
    return { step, reason, ...moveReason && { moveReason } };
  }

  #fateOf(to: NodeId, message: number): Fate {
    const { ordered: { fates, late }, uptime } = this.#parts;
    const received = fates.received[message];
    if (received !== 0) return late.has(received) ? "late" : "received";
    return uptime.fateOfUnreceived(this.node, to, message);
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
