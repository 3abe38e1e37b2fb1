// Draws the random schedule of a seed: its proposals and faults. Times count election timeouts, so a schedule fits any
// implementation. Users keep seeds in their tests, so the order of the draws and the listed choices must not change.
import { randomStream } from "../trials/random_stream.ts";
import type { NetworkFault, NodeFault, ScheduledEvent } from "./scheduled_event.ts";

export const FUZZ_FAULTS = ["loss", "duplicates", "delays", "partitions", "restarts", "snapshots"] as const;

/** The time within which events begin. */
const LENGTH = 14;
/** The number of leaders that `returningLeaders` replaces. */
const ROUNDS = 6;

type OneOf = <const A>(options: readonly A[]) => A;

export function choices(seed: number, purpose: string): { readonly next: () => number; readonly oneOf: OneOf } {
  const { next } = randomStream(seed, purpose);
  return { next, oneOf: (options) => options[Math.floor(next() * options.length)] };
}

/** `omitted` has types of events. Even seeds never compact, because snapshots can hide the bugs of appends. */
export function scheduleOf(seed: number, size: number, omitted: ReadonlySet<string>): readonly ScheduledEvent[] {
  const snapshots = omitted.has("snapshots") || seed % 2 === 0 ? [] : snapshotEvents(seed, size, omitted);
  // With more nodes down or cut off, the others rarely commit enough to leave one behind.
  const isFocused = snapshots.length > 0 && seed % 4 === 1;
  return [...basicEvents(seed, size, omitted).filter((event) => !(isFocused && "nodes" in event)), ...snapshots]
    .filter(({ type }) => !omitted.has(type))
    .map((event) => omitted.has("proposal") && "proposals" in event ? { ...event, proposals: 0 } : event)
    .sort((a, b) => a.at - b.at);
}

/** Leaves nodes behind while the others compact, crashes some after they catch up, and repeats old snapshots. */
function snapshotEvents(seed: number, size: number, omitted: ReadonlySet<string>): readonly ScheduledEvent[] {
  const { next, oneOf } = choices(seed, "snapshots");
  const round = (at: number): readonly ScheduledEvent[] => {
    const fault = { at, nodes: [1 + Math.floor(next() * size)], effect: "drop" } as const;
    const duration = oneOf([0.5, 2, 3]);
    const end = at + duration;
    const restart = { ...fault, type: "restarts", at: end, duration: 0, after: "install" } as const;
    return [
      oneOf([
        { ...fault, type: "partitions", duration, after: null, proposals: 3 },
        { ...fault, type: "partitions", duration, after: "lead", proposals: 6 },
        { ...fault, type: "restarts", duration, after: null, proposals: 3 },
      ]),
      ...[-0.4, -0.3, -0.2, 0.7, 1.2].map((offset) => ({ type: "proposal", at: end + offset } as const)),
      ...oneOf([[], [restart], [{ ...restart, at: end + 2, after: null }]]),
      ...omitted.has("duplicates") ? [] : [{ type: "staleSnapshots", at: end + 1.2 + oneOf([0.05, 0.6]) } as const],
    ];
  };
  const compaction = { type: "snapshots", at: 0, duration: LENGTH, interval: oneOf([1, 2, 3, 5]) } as const;
  return [compaction, ...[1.5, 5.5, 9.5].flatMap((at) => round(at + next()))];
}

/** Each seed stresses a few kinds of fault, because all kinds at once only keep a cluster from doing anything. */
function basicEvents(seed: number, size: number, omitted: ReadonlySet<string>): readonly ScheduledEvent[] {
  const { next, oneOf } = choices(seed, "schedule");
  const ids = Array.from({ length: size }, (_, i) => i + 1);
  if (size >= 5 && seed % 4 === 0 && !omitted.has("partitions")) {
    return returningLeaders(() => ids.slice(0, Math.floor(size / 2)).map(() => oneOf(ids)), omitted);
  }
  const draw: Draw = {
    next,
    oneOf,
    severalOf: (counts, make) => Array.from({ length: oneOf(counts) }, make),
    time: () => next() * LENGTH,
  };
  return [...networkFaults(draw), ...partitions(draw, ids, omitted), ...restarts(draw, ids), ...proposals(draw)];
}

interface Draw {
  /** A number from 0 up to 1. */
  readonly next: () => number;
  readonly oneOf: OneOf;
  /** Makes as many items as one of `counts` says. */
  readonly severalOf: <A>(counts: readonly number[], make: () => A) => A[];
  /** When an event begins. */
  readonly time: () => number;
}

function networkFaults({ oneOf, severalOf, time }: Draw): readonly NetworkFault[] {
  return (["loss", "duplicates", "delays"] as const).flatMap((type) =>
    severalOf([0, 1, 2], (): NetworkFault => ({
      type,
      at: oneOf([0, time(), time()]),
      duration: oneOf([2, 5, 10]),
      rate: oneOf(type === "delays" ? [0.1, 0.4, 1] : [0.1, 0.3, 0.5]),
      maxDelay: oneOf([0.3, 0.7, 1.5, 3]),
    }))
  );
}

function partitions(
  { next, oneOf, severalOf, time }: Draw,
  ids: readonly number[],
  omitted: ReadonlySet<string>,
): readonly NodeFault[] {
  const moment = oneOf(["tally", "lead", "replicate", "commit"]);
  return severalOf([0, 3, 6, 9], (): NodeFault => ({
    type: "partitions",
    at: time(),
    duration: 1 + 3 * next(),
    proposals: oneOf([0, 0, 0, 1, 4]),
    nodes: severalOf([1, Math.floor(ids.length / 2)], () => oneOf(ids)),
    after: oneOf([moment, moment, "lead", null]),
    effect: oneOf(["drop", "drop", "drop", "drop incoming", omitted.has("delays") ? "drop" : "hold"]),
  }));
}

function restarts({ next, oneOf, severalOf, time }: Draw, ids: readonly number[]): readonly NodeFault[] {
  const moment = oneOf(["vote", "vote", "append", "replicate", "commit"]);
  return severalOf([0, 2, 6, 12], (): NodeFault => {
    const after = oneOf([moment, moment, moment, "lead", null]);
    const at = time();
    // A voter must be back in time for the next candidate of the same term.
    const duration = after === "vote" ? 0 : oneOf([0, 0, 2 * next()]);
    const hitsAll = after !== "vote" && next() < 0.2;
    return {
      type: "restarts",
      at,
      duration,
      nodes: hitsAll ? [oneOf(ids), ...ids] : [oneOf(ids)],
      after,
      effect: "drop",
    };
  });
}

/** Proposals come alone, or in bursts of three. */
function proposals({ next, severalOf, time }: Draw): readonly ScheduledEvent[] {
  return severalOf([3, 8, 14], time).flatMap((start) =>
    severalOf([1, 1, 3], (): ScheduledEvent => ({ type: "proposal", at: start + 0.3 * next() }))
  );
}

/**
 * Each leader in turn replicates entries to a minority and is replaced. Sooner or later one is elected again with a
 * shorter log, and must not count its earlier acknowledgements. Independent faults almost never line up like this.
 */
function returningLeaders(minority: () => number[], omitted: ReadonlySet<string>): readonly ScheduledEvent[] {
  const echoes = !omitted.has("duplicates");
  return Array.from({ length: ROUNDS }, (_, round): ScheduledEvent[] => {
    const at = 1 + 4 * round;
    const fault = { type: "partitions", after: "lead", effect: "drop", duration: 2.5 } as const;
    return [
      { ...fault, at, nodes: minority(), proposals: 6, echoes },
      { type: "proposal", at: at + 2.2 },
    ];
  }).flat();
}
