// Tracks when each node was running, to distinguish network loss from a stopped receiver.
import type { NodeId } from "../../../core/entry.ts";
import { shellOf } from "../../json/shell_marks.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import type { StepOrder } from "./order.ts";
import type { Fate } from "./timeline.ts";
import type { Track, TrackRun } from "./track.ts";

/** "unknown" means that no recording covers the moment. */
type NodeState = "running" | "down" | "unknown";

/** A run's first and last timeline steps. `first` is 0 if the run started before any step. */
interface RunSpan {
  readonly first: number;
  readonly last: number;
  readonly run: TrackRun;
}

type UptimeTrack = Pick<Track, "node" | "places" | "runs" | "tags">;

/** The number of a node's last steps that show whether its links reorder messages. */
const RECENT_STEPS = 256;

const TICK = MESSAGE_TYPES.code("Tick");

export interface UptimeOptions {
  /** Whether the step order is the line order of a single file. */
  readonly inOrder: boolean;
  readonly timed: boolean;
  /** Whether the source may end while messages are in flight, even if it has no times. */
  readonly isOpenEnded?: boolean;
  /** The fates of the lost messages by their numbers, if the source states them all. */
  readonly losses?: ReadonlyMap<number, Fate> | undefined;
}

export class NodeUptime {
  /** For each link, the first step whose messages may have been in flight when the receiver's recording ended. */
  readonly #inFlightFrom = new Map<string, number>();
  readonly #spans = new Map<NodeId, RunSpan[]>();
  readonly #sent: Int32Array;
  readonly #at: Float64Array;
  readonly #losses: UptimeOptions["losses"];

  constructor(tracks: readonly UptimeTrack[], ordered: StepOrder, options: UptimeOptions) {
    const { inOrder, isOpenEnded = false, losses, timed } = options;
    const { fates, numbers } = ordered;
    this.#sent = fates.sent;
    this.#at = ordered.at;
    this.#losses = losses;
    if (timed) tracks.forEach((_, t) => this.#findInFlight(tracks, ordered, t));
    else if (isOpenEnded) tracks.forEach((_, t) => this.#findInFlightByTicks(tracks, ordered, t));
    const firstStep = Math.min(...tracks.flatMap(({ places }) => places.slice(0, 1).map(({ at }) => at)));
    tracks.forEach(({ node, runs }, t) => {
      const spans = this.#spans.get(node) ?? [];
      for (const run of runs) {
        const { afterLast, first } = run;
        const ranBefore = inOrder && run.place.at <= firstStep;
        if (afterLast > first) {
          spans.push({ run, first: ranBefore ? 0 : numbers[t][first], last: numbers[t][afterLast - 1] });
        }
      }
      this.#spans.set(node, spans.sort((a, b) => a.first - b.first));
    });
  }

  /** The outcome of the message with this number, which no recorded step received. */
  fateOfUnreceived(from: NodeId, to: NodeId, message: number): Fate {
    if (this.#losses !== undefined) return this.#losses.get(message) ?? "unknown";
    const number = this.#sent[message];
    const receiver = this.#stateAt(to, number);
    if (receiver !== "running") return receiver;
    if (this.#isNearGap(from, number) || this.#isNearGap(to, number)) return "unknown";
    return number >= (this.#inFlightFrom.get(`${from} ${to}`) ?? Infinity) ? "unknown" : "lost";
  }

  /**
   * A message has one whole tick to arrive, or twice the delay of the link's last message if that is longer. It counts as
   * lost once a later message has overtaken it, unless a shell's link has reordered its last messages.
   */
  #findInFlight(tracks: readonly UptimeTrack[], { at, cause, late, numbers, track }: StepOrder, t: number): void {
    const own = numbers[t];
    const end = at[own[own.length - 1] - 1];
    if (!(end > at[0])) return;
    const isShell = tracks[t].runs.some(({ state }) => shellOf(state) !== undefined);
    const tickBefore = (limit: number): number =>
      own.findLastIndex((_, i) => i < limit && tracks[t].tags.at(i) === TICK);
    const lastWholeTick = own[tickBefore(tickBefore(own.length))] ?? Infinity;
    tracks.forEach(({ node }, sender) => {
      if (sender === t) return;
      const isOnLink = (step: number): boolean => cause[step - 1] > 0 && track[cause[step - 1] - 1] === sender;
      const received = own.findLast(isOnLink);
      const sent = received === undefined ? 0 : cause[received - 1];
      const delayMs = received === undefined ? 0 : at[received - 1] - at[sent - 1];
      const overdue = Math.min(lastWholeTick, countUpTo(at.length, (i) => at[i], end - 2 * delayMs));
      const overtaken = (isShell ? own.slice(-RECENT_STEPS) : []).filter((step) => late.has(step) && isOnLink(step));
      const slowestMs = Math.max(delayMs, ...overtaken.map((step) => at[step - 1] - at[cause[step - 1] - 1]));
      const first = overtaken.length === 0
        ? Math.max(sent, overdue + 1)
        : Math.min(overdue, countUpTo(at.length, (i) => at[i], end - 2 * slowestMs)) + 1;
      this.#inFlightFrom.set(`${node} ${tracks[t].node}`, first);
    });
  }

  /** Whether a message of step `number` may have arrived after the recording of `node` breaks off, or before it resumes. */
  #isNearGap(node: NodeId, number: number): boolean {
    const span = this.#spans.get(node)?.find(({ last }) => last >= number);
    if (span === undefined) return false;
    const isNear = (step: number): boolean =>
      Math.abs(this.#at[step - 1] - this.#at[number - 1]) < THRESHOLDS.slowMessageMs;
    return (span.run.end === "gap" && isNear(span.last)) || (span.run.followsMissing === true && isNear(span.first));
  }

  /** Without times, a message counts as lost once it is overtaken, or once its receiver has ticked for an election timeout. */
  #findInFlightByTicks(tracks: readonly UptimeTrack[], { cause, numbers, track }: StepOrder, t: number): void {
    const own = numbers[t];
    const { node: receiver, runs, tags } = tracks[t];
    const overdue = own.filter((_, i) => tags.at(i) === TICK).at(-runs[0].state.options.electionTick) ?? 0;
    const overtaken = tracks.map(() => 0);
    for (const step of own) {
      const sent = cause[step - 1];
      if (sent > 0) overtaken[track[sent - 1]] = Math.max(overtaken[track[sent - 1]], sent);
    }
    tracks.forEach(({ node }, sender) => {
      if (sender !== t) this.#inFlightFrom.set(`${node} ${receiver}`, Math.max(overdue, overtaken[sender]));
    });
  }

  /** Whether `node` was running after timeline step `number`. */
  #stateAt(node: NodeId, number: number): NodeState {
    const spans = this.#spans.get(node);
    if (spans === undefined) return "unknown";
    // The first run that is not over.
    const next = countUpTo(spans.length, (i) => spans[i].last, number);
    if (next < spans.length && spans[next].first <= number) return "running";
    if (spans.at(next)?.run.followsMissing) return "unknown";
    // Unless the recording starts with the node's first step ever, earlier segments were deleted.
    if (next === 0) return spans[0]?.run.before === 0 && spans[0].run.run <= 1 ? "down" : "unknown";
    const { end, isOutlived } = spans[next - 1].run;
    if (end === "closed") return isOutlived ? "unknown" : "down";
    // The node may have kept running during a gap or after its recording ends.
    return end === "gap" || next === spans.length ? "unknown" : "down";
  }
}
