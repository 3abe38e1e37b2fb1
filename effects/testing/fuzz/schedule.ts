// Draws the random schedule of a seed: its proposals and faults. Times count election timeouts, so a schedule fits any
// implementation. Users keep seeds in their tests, so the order of the draws and the listed choices must not change.
import { many } from "../../describe/describe.ts";
import { nodesInWords } from "../../base/words.ts";
import { randomStream } from "../trials/random_stream.ts";

export const FUZZ_FAULTS = ["loss", "duplicates", "delays", "partitions", "restarts", "snapshots"] as const;

/** The moments at which a fault does the most harm, each as what a node has just done. */
const MOMENTS = {
  vote: "answered a vote request",
  tally: "received an answer to its vote request",
  lead: "delivered a heartbeat or an append",
  replicate: "delivered entries to a follower",
  append: "received entries",
  commit: "committed an entry",
  install: "installed a snapshot",
} as const;

export type Moment = keyof typeof MOMENTS;

export interface NetworkFault {
  readonly type: "loss" | "duplicates" | "delays";
  readonly at: number;
  readonly duration: number;
  /** The share of messages that it affects. */
  readonly rate: number;
  /** The longest delay of a message or of its copy. */
  readonly maxDelay: number;
}

export interface NodeFault {
  readonly type: "partitions" | "restarts";
  readonly at: number;
  readonly duration: number;
  readonly nodes: readonly number[];
  /** If set, the fault waits for this moment, and the node of that moment replaces the first of `nodes`. */
  readonly after: Moment | null;
  /** The number of commands offered to each node as a partition begins. A leader in the minority cannot commit them. */
  readonly proposals?: number;
  /** Whether the first of `nodes` gets duplicates of the last messages that reached it inside earlier partitions. */
  readonly echoes?: boolean;
  /** What a partition does to the messages that cross it. */
  readonly effect: "drop" | "drop incoming" | "hold";
}

interface Compaction {
  readonly type: "snapshots";
  readonly at: number;
  readonly duration: number;
  /** A node compacts whenever it has applied this many more entries. */
  readonly interval: number;
}

export type ScheduledEvent =
  | NetworkFault
  | NodeFault
  | Compaction
  | { readonly type: "proposal" | "staleSnapshots"; readonly at: number };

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
  const severalOf = <A>(counts: readonly number[], make: () => A): A[] => Array.from({ length: oneOf(counts) }, make);
  const ids = Array.from({ length: size }, (_, i) => i + 1);
  const time = (): number => next() * LENGTH;

  if (size >= 5 && seed % 4 === 0 && !omitted.has("partitions")) {
    return returningLeaders(() => ids.slice(0, Math.floor(size / 2)).map(() => oneOf(ids)), omitted);
  }

  const network = (["loss", "duplicates", "delays"] as const).flatMap((type) =>
    severalOf([0, 1, 2], (): NetworkFault => ({
      type,
      at: oneOf([0, time(), time()]),
      duration: oneOf([2, 5, 10]),
      rate: oneOf(type === "delays" ? [0.1, 0.4, 1] : [0.1, 0.3, 0.5]),
      maxDelay: oneOf([0.3, 0.7, 1.5, 3]),
    }))
  );
  const partitionMoment = oneOf(["tally", "lead", "replicate", "commit"]);
  const partitions = severalOf([0, 3, 6, 9], (): NodeFault => ({
    type: "partitions",
    at: time(),
    duration: 1 + 3 * next(),
    proposals: oneOf([0, 0, 0, 1, 4]),
    nodes: severalOf([1, Math.floor(size / 2)], () => oneOf(ids)),
    after: oneOf([partitionMoment, partitionMoment, "lead", null]),
    effect: oneOf(["drop", "drop", "drop", "drop incoming", omitted.has("delays") ? "drop" : "hold"]),
  }));
  const restartMoment = oneOf(["vote", "vote", "append", "replicate", "commit"]);
  const restarts = severalOf([0, 2, 6, 12], (): NodeFault => {
    const after = oneOf([restartMoment, restartMoment, restartMoment, "lead", null]);
    return {
      type: "restarts",
      at: time(),
      // A voter must be back in time for the next candidate of the same term.
      duration: after === "vote" ? 0 : oneOf([0, 0, 2 * next()]),
      nodes: after !== "vote" && next() < 0.2 ? [oneOf(ids), ...ids] : [oneOf(ids)],
      after,
      effect: "drop",
    };
  });
  const proposals = severalOf([3, 8, 14], time).flatMap((start) =>
    severalOf([1, 1, 3], (): ScheduledEvent => ({ type: "proposal", at: start + 0.3 * next() }))
  );
  return [...network, ...partitions, ...restarts, ...proposals];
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

export function describeNetworkFault({ duration, maxDelay, rate, type }: NetworkFault, electionMs: number): string {
  const late = `up to ${Math.round(maxDelay * electionMs)} ms late`;
  const what = { loss: "are lost", duplicates: `arrive again, ${late}`, delays: `arrive ${late}` }[type];
  return `for ${Math.round(duration * electionMs)} ms, ${100 * rate}% of the messages ${what}`;
}

/** Describes a fault that has found its nodes. */
export function describeNodeFault(
  { after, duration, echoes, effect, nodes, proposals = 0, type }: NodeFault,
  electionMs: number,
): string {
  const targets = nodesInWords(nodes.toSorted());
  const ms = Math.round(duration * electionMs);
  const what = type === "restarts"
    ? `crash of ${targets}, with a restart ${ms === 0 ? "at once" : `after ${ms} ms`}`
    : {
      "drop": `partition of ${targets} from the others for ${ms} ms`,
      "drop incoming": `loss of the others' messages to ${targets} for ${ms} ms`,
      "hold": `partition of ${targets} for ${ms} ms, after which its messages arrive`,
    }[effect];
  const when = after === null ? "" : ` (node ${nodes[0]} has just ${MOMENTS[after]})`;
  const echo = echoes ? `; old messages reach node ${nodes[0]} again` : "";
  return what + when + echo + (proposals === 0 ? "" : `; each node is offered ${many(proposals, "command")}`);
}
