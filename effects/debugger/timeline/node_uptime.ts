// Tracks when each node was running, to distinguish network loss from a stopped receiver.
import type { NodeId } from "../../../core/entry.ts";
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import type { StepOrder } from "./order.ts";
import type { Fate } from "./timeline.ts";
import type { Track } from "./track.ts";
import type { TrackRun } from "./track_run.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { InFlightMessages } from "./in_flight.ts";

/** "unknown" means that no recording covers the moment. */
type NodeState = "running" | "down" | "unknown";

/** A run's first and last timeline steps. `first` is 0 if the run started before any step. */
interface RunSpan {
  readonly first: number;
  readonly last: number;
  readonly run: TrackRun;
}

type UptimeTrack = Pick<Track, "node" | "places" | "runs" | "tags">;

export interface UptimeOptions {
  /** Whether the step order is the line order of a single file. */
  readonly inOrder: boolean;
  /** Whether the steps have times. */
  readonly timed: boolean;
  /** Whether the source may end while messages are in flight, even if it has no times. */
  readonly isOpenEnded?: boolean;
  /** The fates of the lost messages by their numbers, if the source states them all. */
  readonly losses?: ReadonlyMap<number, Fate> | undefined;
}

export class NodeUptime {
  /** Null if the source ends only when no message is in flight. */
  readonly #inFlight: InFlightMessages | null;
  /** The runs of each node that have steps, in order. */
  readonly #spans = new Map<NodeId, RunSpan[]>();
  /** The step that has sent each message, by the message's number. */
  readonly #sent: Int32Array;
  /** The time of each step. That of step 1 comes first. */
  readonly #at: Float64Array;
  readonly #losses: UptimeOptions["losses"];

  constructor(tracks: readonly UptimeTrack[], ordered: StepOrder, options: UptimeOptions) {
    const { inOrder, isOpenEnded = false, losses, timed } = options;
    this.#sent = ordered.fates.sent;
    this.#at = ordered.at;
    this.#losses = losses;
    this.#inFlight = timed || isOpenEnded ? new InFlightMessages(tracks, ordered, timed ? "times" : "ticks") : null;
    const firstPlace = Math.min(...tracks.map(({ places }) => places.at(0)?.at ?? Infinity));
    for (const [index, { node, runs }] of tracks.entries()) {
      const steps = ordered.numbers[index];
      for (const run of runs.filter(({ afterLast, first }) => afterLast > first)) {
        // In a single file, the nodes of the header run from the start, however late their first steps come.
        const runsFromStart = inOrder && run.place.at <= firstPlace;
        pushTo(this.#spans, node, { run, first: runsFromStart ? 0 : steps[run.first], last: steps[run.afterLast - 1] });
      }
    }
    for (const spans of this.#spans.values()) spans.sort((a, b) => a.first - b.first);
  }

  /** The outcome of the message with this number, which no recorded step received. */
  fateOfUnreceived(from: NodeId, to: NodeId, message: number): Fate {
    if (this.#losses !== undefined) return this.#losses.get(message) ?? "unknown";
    const number = this.#sent[message];
    const receiver = this.#stateAt(to, number);
    if (receiver !== "running") return receiver;
    if (this.#isNearGap(from, number) || this.#isNearGap(to, number)) return "unknown";
    return this.#inFlight?.has(from, to, number) ? "unknown" : "lost";
  }

  /** Whether a message of step `number` may have arrived after the recording of `node` breaks off, or before it resumes. */
  #isNearGap(node: NodeId, number: number): boolean {
    const span = this.#spans.get(node)?.find(({ last }) => last >= number);
    if (span === undefined) return false;
    const isNear = (step: number): boolean =>
      Math.abs(this.#at[step - 1] - this.#at[number - 1]) < THRESHOLDS.slowMessageMs;
    return (span.run.end === "gap" && isNear(span.last)) || (span.run.followsMissing === true && isNear(span.first));
  }

  /** Whether `node` was running after timeline step `number`. */
  #stateAt(node: NodeId, number: number): NodeState {
    const spans = this.#spans.get(node);
    if (spans === undefined) return "unknown";
    // The first run that is not over.
    const next = countUpTo(spans.length, (i) => spans[i].last, number);
    if (next < spans.length && spans[next].first <= number) return "running";
    if (spans.at(next)?.run.followsMissing) return "unknown";
    if (next === 0) return stateBefore(spans[0].run);
    return stateAfter(spans[next - 1].run, { isLastRun: next === spans.length });
  }
}

/** Unless the recording starts with the node's first step ever, earlier segments were deleted. */
function stateBefore({ before, run }: TrackRun): NodeState {
  return before === 0 && run <= 1 ? "down" : "unknown";
}

function stateAfter({ end, isOutlived }: TrackRun, { isLastRun }: { readonly isLastRun: boolean }): NodeState {
  if (end === "closed") return isOutlived ? "unknown" : "down";
  // The node may have kept running during a gap or after its recording ends.
  return end === "gap" || isLastRun ? "unknown" : "down";
}
