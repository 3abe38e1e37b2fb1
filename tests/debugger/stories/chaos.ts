// Recorded cluster runs with random faults.
import { withEtcdSilence } from "../../../core/etcd_quirks.ts";
import { DEFAULT_OPTIONS } from "../../../core/options.ts";
import fc from "fast-check";
import type { Message, Node, NodeId } from "../../../core/mod.ts";
import { type Reducer, type Run, runOf } from "../../../effects/recording/run.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { buildTimeline } from "../../../effects/debugger/timeline/build_timeline.ts";
import { placedRecordsOf } from "../../recording/records.ts";
import type { Action } from "../../core/properties/action.ts";
import { anySchedule } from "../../core/properties/schedule.ts";
import { PLAIN, type Setup } from "../../core/properties/setup.ts";
import { World } from "../../core/properties/world.ts";
import { type NodeRun, nodeRunsOf } from "../../recording/node_runs.ts";
import type { Check } from "../../core/properties/check.ts";
import { assert } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";

/** The recorded runs of five nodes under random faults. */
export function chaos(seed = 1, schedules = 12): ReadonlyMap<NodeId, readonly Run[]> {
  return runsOf(FIVE, chaoticActions(seed, schedules));
}

/** The same runs with the result of every step, as the reference for their recordings. */
export function chaoticNodeRuns(seed = 1, schedules = 12): ReadonlyMap<NodeId, readonly NodeRun[]> {
  return Map.groupBy(nodeRunsOf(FIVE, chaoticActions(seed, schedules)), ({ id }) => id);
}

/** The tests state what certain seeds contain. Those were chosen when a stale leader got no answer. */
const FIVE: Setup = { ...PLAIN, voters: 5, options: withEtcdSilence({ ...DEFAULT_OPTIONS, ...PLAIN.options }) };

function chaoticActions(seed: number, schedules: number): readonly Action[] {
  return fc.sample(anySchedule(120), { seed, numRuns: schedules })
    .flatMap((schedule, i) => [...schedule, ...duplicatedVote(1 + i % 5)]);
}

/** Node `id` campaigns, and the first response is duplicated. */
function duplicatedVote(id: NodeId): readonly Action[] {
  const others = [1, 2, 3, 4, 5].filter((other) => other !== id);
  return [
    { type: "heal" },
    { type: "settle", rounds: 3, slow: 0, idle: 0, shuffle: 0, ticking: false },
    { type: "campaign", node: id },
    { type: "flush", node: id, count: 9 },
    ...others.map((to): Action => ({ type: "deliver", to, nth: 0 })),
    ...others.map((node): Action => ({ type: "flush", node, count: 9 })),
    { type: "duplicate", to: id, nth: 0 },
    { type: "deliver", to: id, nth: 0 },
    { type: "deliver", to: id, nth: 3 },
    { type: "settle", rounds: 3, slow: 0, idle: 0, shuffle: 0, ticking: false },
  ];
}

/** Runs a cluster through `actions`. Every step takes one millisecond. */
export function runsOf(
  setup: Setup,
  actions: readonly Action[],
  reducer?: Reducer,
): ReadonlyMap<NodeId, readonly Run[]> {
  const runs = new Map<NodeId, RunBuilder[]>();
  let now = 0;
  const watch: Check = {
    name: "runs",
    started({ id }, first, outbox) {
      const mine = runs.get(id) ?? [];
      runs.set(id, mine);
      const apply = outbox.find((effect) => effect.type === "Apply");
      mine.push({ first, applies: apply?.entries.at(-1)?.index ?? 0, began: now, inputs: [] });
    },
    stepped({ host: { id }, message }) {
      const run = runs.get(id)?.at(-1);
      run?.inputs.push({ message, ms: ++now - run.began });
    },
  };
  const world = new World(setup, [watch], reducer);
  for (const action of actions) world.act(action);
  return new Map([...runs].map(([id, mine]) => {
    return [id, mine.map((run, i) => finished(run, i + 1, i + 1 < mine.length || world.host(id).node === null))];
  }));
}

/** A run that is still being recorded. */
interface RunBuilder {
  readonly first: Node;
  readonly applies: number;
  readonly began: number;
  readonly inputs: { readonly message: Message; readonly ms: number }[];
}

function finished({ applies, began, first, inputs }: RunBuilder, sequence: number, crashed: boolean): Run {
  const segment = { sequence, run: sequence, began: O.some(new Date(MIDNIGHT + began).toISOString()) };
  return { ...runOf(first, [], segment), applies, inputs, ended: !crashed };
}

/** The start time of every cluster. */
const MIDNIGHT = Date.parse("2026-03-01T02:00:00.000Z");

export async function timelineOf(
  runs: ReadonlyMap<NodeId, readonly Run[]>,
  reducer?: Reducer,
): Promise<Timeline> {
  const built = await buildTimeline(
    [...runs].map(([id, some]) => {
      return { name: `node ${id}`, records: () => [placedRecordsOf(some, `${id}.jsonl`, reducer)] };
    }),
    reducer === undefined ? {} : { step: reducer },
  );
  assert(E.isRight(built), E.isLeft(built) ? built.left.message : "");
  return built.right;
}
