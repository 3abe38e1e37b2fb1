// Simulates clusters whose nodes are separate processes, and records each run as one shared log and per process.
import * as O from "fp-ts/lib/Option.js";
import fc from "fast-check";
import { Log, type Message, type Node, type NodeId, step } from "../../core/mod.ts";
import { type RecordedLog, recordLog, type RecordLogOptions } from "../../effects/logs/public.ts";
import { replayLogs } from "../../effects/logs/read_log.ts";
import type { LogReport } from "../../effects/logs/report/report.ts";
import { groupBy } from "../../effects/base/group_by.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import type { Reducer } from "../core/cluster/cluster.ts";
import type { Action } from "../core/properties/action.ts";
import { anySchedule } from "../core/properties/schedule.ts";
import { PLAIN, type Setup } from "../core/properties/setup.ts";
import { setups } from "../core/properties/setups.ts";
import { World } from "../core/properties/world.ts";
import { tempDirectory } from "../support/directory.ts";

/** What a host does wrong: the state in which it restarts a node, or the message that it gives to a node. */
export interface Mistake {
  readonly restart?: (stored: Node, first: Node) => Node;
  readonly receive?: (message: Message) => Message;
}

export const MISTAKES: Readonly<Record<string, Mistake>> = {
  "forgets its vote": { restart: (stored) => ({ ...stored, vote: O.none }) },
  "forgets its term": { restart: (stored) => ({ ...stored, term: stored.log.last.term, vote: O.none }) },
  "loses uncommitted entries": {
    restart: (stored) => {
      const { commit, log } = stored;
      return { ...stored, stable: commit, log: Log.of(log.snapshot, log.slice(log.first, commit)) };
    },
  },
  "restarts node 1 empty": { restart: (stored, first) => stored.id === 1 ? first : stored },
  "reads a refused vote as granted": {
    receive: (message) => message.type === "RequestVoteResponse" ? { ...message, granted: true } : message,
  },
};

/** The log of one node between a start and a crash. */
export interface ProcessLog {
  readonly node: NodeId;
  readonly lines: readonly string[];
  /** For each line, the line of the shared log that has the same step. */
  readonly sharedLines: readonly number[];
  /** What the process wrote of the line after its last one. */
  readonly rest: string;
}

export interface RecordedRun {
  readonly shared: readonly string[];
  /** In the order of their starts. */
  readonly processes: readonly ProcessLog[];
}

/** The files of a directory, by name. */
export type Files = ReadonlyMap<string, string>;

const MAX_SKEW_MS = 3_600_000;
const MAX_ACTIONS = 50;

/**
 * A run with message loss, duplication, slow disks, crashes, snapshots and membership changes. Runs with the same seed
 * are equal until half of their actions are done, and differ from then on if their `variant` does.
 */
export function recordRun(
  seed: number,
  { receive, restart }: Mistake = {},
  variant = 0,
  record: (options?: RecordLogOptions) => RecordedLog = recordLog,
): RecordedRun {
  const random = seededRandom(seed).next;
  const shared = record();
  const processes: (ProcessLog & { readonly lines: string[]; readonly sharedLines: number[] })[] = [];
  const running = new Map<NodeId, { readonly start: Node; readonly first: Node; readonly step: Reducer }>();
  const reducer: Reducer = (node, given) => {
    const { first, start, step } = running.get(node.id)!;
    const before = node === start && start !== first && restart !== undefined ? restart(node, first) : node;
    const message = receive?.(given) ?? given;
    shared.step(before, message);
    return step(before, message);
  };
  const world = new World(setupOf(seed), [{
    name: "log",
    started(_host, start) {
      const [lines, sharedLines]: [string[], number[]] = [[], []];
      processes.push({ node: start.id, lines, sharedLines, rest: "" });
      // Each process has a clock of its own, and every third run has no clocks.
      const skew = Math.round(random() * MAX_SKEW_MS);
      const log = record({
        ...seed % 3 !== 0 && { now: () => skew + shared.lines.length },
        write: (line) => void (lines.push(line), sharedLines.push(shared.lines.length)),
        step,
      });
      running.set(start.id, { start, first: running.get(start.id)?.first ?? start, step: log.step });
    },
  }], reducer);
  const [first, second] = [seed, seed + 1_000_000 * (variant + 1)].map((seed) =>
    fc.sample(anySchedule(MAX_ACTIONS), { seed, numRuns: 1 })[0]
  );
  const actions = seed % 4 === 3 ? [...first, ...duel(seed), ...second] : [...duel(seed), ...first, ...second];
  try {
    for (const action of actions) world.act(action);
  } catch (error) {
    // The simulated disks and state machines refuse some consequences of a mistake, which ends the run.
    if (receive === undefined && restart === undefined) throw error;
  }
  return { shared: shared.lines, processes: processes.filter(({ lines }) => lines.length > 0) };
}

/** Two nodes campaign at once, and a voter restarts between their requests. Random actions rarely do that. */
function duel(seed: number): readonly Action[] {
  const [voter, ...candidates] = [0, 1, 2].map((i) => 1 + (seed + i) % 3);
  const answer: readonly Action[] = [{ type: "deliver", to: voter, nth: 0 }, { type: "flush", node: voter, count: 4 }];
  return [
    ...candidates.flatMap((node): Action[] => [{ type: "campaign", node }, { type: "flush", node, count: 4 }]),
    ...answer,
    { type: "crash", node: voter, restart: true },
    ...answer,
    { type: "settle", rounds: 3, slow: 0, idle: 0, shuffle: 0, ticking: false },
  ];
}

function setupOf(seed: number): Setup {
  return seed % 2 === 0 ? fc.sample(setups, { seed, numRuns: 1 })[0] : { ...PLAIN, voters: seed % 4 === 1 ? 3 : 5 };
}

/** The run as killed processes leave it: some lose their last lines, and some stop within a line. */
export function withLostEndings({ processes, shared }: RecordedRun, seed: number): RecordedRun {
  const random = seededRandom(seed).next;
  const kill = (process: ProcessLog): ProcessLog => {
    const { lines } = process;
    const lost = random() < 0.5 ? 0 : Math.ceil(random() * (random() < 0.8 ? 8 : lines.length));
    const kept = Math.max(0, lines.length - lost);
    const next = lines[kept] ?? lines[kept - 1];
    const rest = random() < 0.5 ? "" : next.slice(0, Math.floor(random() * next.length));
    return { ...process, lines: lines.slice(0, kept), rest };
  };
  return { shared, processes: processes.map(kill) };
}

/** The lines of the shared log that the processes have lost. */
export function lostLines({ processes }: RecordedRun): readonly number[] {
  return processes.flatMap(({ lines, sharedLines }) => sharedLines.slice(lines.length));
}

function textOf({ lines, rest }: ProcessLog): string {
  return lines.map((line) => `${line}\n`).join("") + rest;
}

/** Each process appends to the file of its node. */
export function filePerNode({ processes }: RecordedRun, prefix = ""): Files {
  const byNode = [...groupBy(processes, ({ node }) => node)];
  return new Map(byNode.map(([node, own]) => [`${prefix}node-${node}`, own.map(textOf).join("")]));
}

/** The names, like process ids, say nothing about the order. */
export function filePerProcess({ processes }: RecordedRun, prefix = ""): Files {
  return new Map(processes.map((process, i) => [`${prefix}pid-${(i + 1) * 7_919 % 1_009}`, textOf(process)]));
}

/** Saves the files in a new directory, and returns its path. */
export function saved(files: Files): string {
  const directory = tempDirectory();
  for (const [name, text] of files) {
    if (text !== "") Deno.writeTextFileSync(`${directory}/${name.includes(".") ? name : `${name}.jsonl`}`, text);
  }
  return directory;
}

export function sharedFile(lines: readonly string[]): Files {
  return new Map([["shared.jsonl", `${lines.join("\n")}\n`]]);
}

/** The reports that `replay` gives for a directory of these files. */
export async function checkFiles(files: Files): Promise<readonly LogReport[]> {
  const names = [...files.keys()].filter((name) => files.get(name) !== "").sort();
  const logs = await replayLogs(
    names.map((name) => ({ name, open: () => [files.get(name)!.split("\n")] })),
    undefined,
    { maxPayloadBytes: 0 },
  );
  return logs.map(({ report }) => report);
}
