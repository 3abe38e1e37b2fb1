// Tracks when each node was running, to distinguish network loss from a stopped receiver.
import type { NodeId } from "../../../core/entry.ts";
import { shellOf } from "../../json/shell_marks.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { countUpTo } from "../common/binary_search.ts";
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

export class NodeUptime {
  /** For each link, the first step whose messages may have been in flight when the receiver's recording ended. */
  readonly #inFlightFrom = new Map<string, number>();
  readonly #spans = new Map<NodeId, RunSpan[]>();

  /** `inOrder` means that the step order is the line order of a single file. */
  constructor(
    tracks: readonly UptimeTrack[],
    ordered: StepOrder,
    { inOrder, timed }: { readonly inOrder: boolean; readonly timed: boolean },
  ) {
    const { numbers } = ordered;
    if (timed) tracks.forEach((_, t) => this.#findInFlight(tracks, ordered, t));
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

  /** The outcome of a message that was sent in step `number`, and that no recorded step received. */
  fateOfUnreceived(from: NodeId, to: NodeId, number: number): Fate {
    const receiver = this.#stateAt(to, number);
    if (receiver !== "running") return receiver;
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

  /** Whether `node` was running after timeline step `number`. */
  #stateAt(node: NodeId, number: number): NodeState {
    const spans = this.#spans.get(node);
    if (spans === undefined) return "unknown";
    // The first run that is not over.
    const next = countUpTo(spans.length, (i) => spans[i].last, number);
    if (next < spans.length && spans[next].first <= number) return "running";
    // Unless the recording starts with the node's first step ever, earlier segments were deleted.
    if (next === 0) return spans[0]?.run.before === 0 && spans[0].run.run <= 1 ? "down" : "unknown";
    const { end } = spans[next - 1].run;
    if (end === "closed") return "down";
    // The node may have kept running during a gap or after its recording ends.
    return end === "gap" || next === spans.length ? "unknown" : "down";
  }
}
