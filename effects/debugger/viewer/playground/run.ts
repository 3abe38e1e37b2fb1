// A playground run: the sequence of test cluster values that a list of actions produces.
import type { NodeId } from "../../../../core/entry.ts";
import type { ReplayOptions } from "../../../../core/etcd_quirks.ts";
import { createCluster, type TestCluster, type TestClusterOptions } from "../../../checks/cluster/mod.ts";
import { narrate, narrateAction } from "./narrate.ts";
import type { Note } from "./note.ts";
import { type Action, applyAction } from "./action.ts";

/** How a run's cluster is created. */
export interface Setup {
  readonly size: number;
  readonly options: TestClusterOptions;
  /** A node that is elected before the first frame. */
  readonly leader?: NodeId;
}

/** The cluster after one action. */
export interface Frame {
  readonly cluster: TestCluster;
  /** Null in the first frame. */
  readonly action: Action | null;
  readonly notes: readonly Note[];
  /** The preset chapter that this frame belongs to, or null outside a script. */
  readonly chapter: number | null;
}

/** A first frame, and one frame for each action. */
export type Run = readonly Frame[];

/** The same setup with the reducer's behavior of release 0.17.0. */
export function asInOldRelease<S extends Setup>(setup: S): S {
  const raft: Partial<ReplayOptions> = { ...setup.options.raft, etcdSilence: true };
  return { ...setup, options: { ...setup.options, raft } };
}

export function playsAsOldRelease({ options: { raft = {} } }: Setup): boolean {
  return "etcdSilence" in raft;
}

export function firstFrame({ size, options, leader }: Setup, chapter: number | null): Frame {
  const cluster = createCluster(size, options);
  return { cluster: leader === undefined ? cluster : cluster.elect(leader), action: null, notes: [], chapter };
}

/** Every frame is kept for rewinding, so an unattended page must stop eventually. */
export const MAX_ACTIONS = 10_000;
export const MAX_COMMAND_CHARS = 40;
/** A step takes longer with each message in flight, so a link without this limit could block the page. */
const MAX_IN_FLIGHT = 500;

/** Applies an action and explains its consequences. Throws if the action is not possible. */
export function nextFrame(previous: Frame, action: Action, chapter: number | null = null): Frame {
  const cluster = applyAction(previous.cluster, action);
  if (cluster.inFlight().length > MAX_IN_FLIGHT) {
    throw new Error(`The network holds at most ${MAX_IN_FLIGHT} messages. Play, so that some of them arrive.`);
  }
  const notes = [...narrateAction(action), ...cluster.events(previous.cluster).flatMap(narrate)];
  return { cluster, action, notes, chapter };
}

/** The source of a `deno test` file that repeats the run and asserts its final state. */
export function toDenoTest(setup: Setup, frames: readonly Frame[]): string {
  const { size, options, leader } = setup;
  // The mark is not a public option, so the compiler would reject it in an argument.
  const isOld = playsAsOldRelease(setup);
  const preamble = isOld ? [`  const options = ${literal(options)} as const; // as in raftfold 0.17.0`] : [];
  const argument = isOld ? "options" : literal(options);
  const calls = leader === undefined ? [] : [`elect(${leader})`];
  let ticks = 0;
  for (const { action } of frames) {
    if (action === null) continue;
    const [method, ...args] = action;
    ticks = method === "tick" ? ticks + 1 : 0;
    if (ticks > 1) calls.pop();
    calls.push(ticks > 0 ? `tick(${ticks})` : `${method}(${args.map(literal).join(", ")})`);
  }
  const { cluster } = frames[frames.length - 1];
  const terms = literal(cluster.ids.map((id) => cluster.node(id).term));
  return [
    `import { assertEquals } from ${literal("@std/assert")};`,
    `import { createCluster } from ${literal("@raftfold/raftfold/testing")};`,
    "",
    `Deno.test("playground run", () => {`,
    ...preamble,
    `  const cluster = createCluster(${size}, ${argument})${calls.map((call) => `\n    .${call}`).join("")};`,
    "",
    `  assertEquals(cluster.leaders(), ${literal(cluster.leaders())});`,
    `  assertEquals(cluster.ids.map((id) => cluster.node(id).term), ${terms});`,
    ...cluster.ids.flatMap((id) => [
      `  assertEquals(cluster.logTerms(${id}), ${literal(cluster.logTerms(id))});`,
      `  assertEquals(cluster.applied(${id}), ${literal(cluster.applied(id))});`,
    ]),
    "});\n",
  ].join("\n");
}

function literal(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(literal).join(", ")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  return `{ ${Object.entries(value).map(([key, field]) => `${key}: ${literal(field)}`).join(", ")} }`;
}
