// The application of a scenario: a store with a job, a job alone or RaftKV, each through its real start-up.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { KvCommand } from "../../../../effects/kv/mod.ts";
import { startRaftKvNode } from "../../../../effects/kv/serve/raftkv_node.ts";
import type { RaftKvSettings } from "../../../../effects/kv/serve/settings.ts";
import { wait } from "../../../../effects/base/clock/clock.ts";
import { describeStop } from "../../../../effects/runtime/node/contract/failures.ts";
import { orThrow } from "../../../../effects/base/problem.ts";
import { type LeaderJob, runOnLeader } from "../../../../effects/embedded/mod.ts";
import { startTieBreaker } from "../../../../effects/embedded/replicate/tie_breaker.ts";
import type { PodProcess } from "../../../../effects/testing/sim/deployment/pod.ts";
import { JobRuns } from "../../../../effects/testing/sim/deployment/job_runs.ts";
import {
  outcomeOf,
  type ProgramOptions,
  READ_OPTIONS,
  type RunningProgram,
  type RunningStore,
  startStore,
  WRITE_OPTIONS,
} from "../../../../effects/testing/sim/deployment/programs.ts";
import type { World } from "../../../../effects/testing/sim/deployment/world.ts";

export interface ApplicationOptions {
  readonly program: "store" | "job" | "RaftKV";
  /** How long a run of the job takes to return after its abort. */
  readonly cleanupMs: number;
  /** The size of a store's initial state. */
  readonly paddingBytes?: number;
}

/** A version of the application. RaftKV has only one. */
export interface Release {
  readonly appVersion: number;
  /** What throws in this release. */
  readonly defect?: "job" | "migrate";
}

export interface Role {
  readonly isTieBreaker: boolean;
  readonly release?: Release;
}

/** Heartbeats are most of the cost of a seed, so they are as rare as the default election timeout allows. */
const TIMING = { electionMs: 1_000, heartbeatMs: 250 };

export class Application {
  readonly runs: JobRuns<PodProcess>;
  /** The highest fence of any run, in any cluster. */
  highestFence = 0;
  readonly #world: World;
  /** Whether a process may be in a second cluster, whose state it then discards. */
  readonly #mayFork: boolean;

  constructor(readonly options: ApplicationOptions, world: World, isApart?: (process: PodProcess) => boolean) {
    this.#world = world;
    this.#mayFork = isApart !== undefined;
    this.runs = new JobRuns(({ pod }, sentence) => world.fail("One job runs", `${pod.name}: ${sentence}`), isApart);
  }

  /** Whether the job, if there is one, runs once and above every earlier fence. */
  get isWorking(): boolean {
    const { active } = this.runs;
    return this.options.program === "RaftKV" || (active.length === 1 && active[0].fence >= this.highestFence);
  }

  async start(given: ProgramOptions, process: PodProcess, { isTieBreaker, release }: Role): Promise<RunningProgram> {
    const { cleanupMs, paddingBytes, program } = this.options;
    const options = { ...given, ...TIMING, appVersion: release?.appVersion };
    const job: LeaderJob = (signal, fence) => {
      if (release?.defect === "job") throw new Error("This release cannot run the job.");
      return this.runs.run({ process, signal, fence }, async () => {
        this.highestFence = Math.max(this.highestFence, fence);
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        await wait(cleanupMs, options.clock);
      });
    };
    const migrate = (state: unknown): unknown => {
      if (release?.defect === "migrate") throw new Error("This release cannot read the state.");
      return state;
    };
    if (program === "RaftKV") return await startRaftKv(options);
    if (isTieBreaker) return await startTieBreaker(options);
    if (program === "job") return await runOnLeader(options, job);
    const store = await startStore({ ...options, ...options.appVersion ? { migrate } : {} }, job, paddingBytes);
    if (!this.#mayFork && release?.defect !== "migrate") this.#world.spawn(this.#watchState(store, process));
    return store;
  }

  /** The list only grows, so a shorter one is an older state. */
  async #watchState(store: RunningStore, process: PodProcess): Promise<void> {
    const longest = { state: 0, subscribe: 0 };
    const check = (source: keyof typeof longest, { length }: readonly number[]): void => {
      if (length < longest[source]) {
        const sentence = `\`${source}\` of ${process.pod.name} shows ${length} values after ${longest[source]}`;
        this.#world.fail("A store never goes back", sentence);
      }
      longest[source] = length;
    };
    store.subscribe(({ values }) => check("subscribe", values));
    for (; !process.isDead; await this.#world.sleep(500)) check("state", store.state.values);
  }
}

/** Starts RaftKV, and starts it again whenever it asks `serve` to. */
async function startRaftKv(options: ProgramOptions): Promise<RunningProgram> {
  const { clock, logger, random, recorder, storage, transport } = options;
  const closing = new AbortController();
  const context = { host: { clock, random, storage, transport }, logger, recorder, signal: closing.signal };
  const start = async () => orThrow(await startRaftKvNode(settingsOf(options), context)());
  let current = await start();
  const supervise = async (): Promise<void> => {
    for (;; current = await start()) {
      const reason = await current.node.stopped;
      closing.signal.throwIfAborted();
      await current.close();
      if (!current.mustRejoin?.()) throw new Error(describeStop(reason));
    }
  };
  return {
    get node() {
      return current.node;
    },
    stopped: supervise().catch((error) => closing.signal.aborted ? undefined : Promise.reject(error)),
    close() {
      closing.abort();
      return current.close();
    },
    write: async (value) => outcomeOf(await current.node.propose(commandOf(value), WRITE_OPTIONS)),
    async values() {
      const read = await current.node.read({ type: "Get", cf: "default", keys: [encode("list")] }, READ_OPTIONS);
      const list = E.isRight(read) && read.right.type === "Values" ? O.toUndefined(read.right.values[0]) : undefined;
      return new TextDecoder().decode(list).split(",").map(Number);
    },
  };
}

function encode(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

function commandOf(value: number | null): KvCommand {
  return value === null
    ? { type: "Delete", cf: "default", keys: [encode("absent")] }
    : { type: "AppendValue", cf: "default", key: encode("list"), value: encode(`,${value}`) };
}

function settingsOf(
  { address, cluster: peers, ephemeralMember, expect, id, join = false }: ProgramOptions,
): RaftKvSettings {
  return {
    ...TIMING,
    placement: id === undefined
      ? { peers, expect, ephemeralMember }
      : { id, cluster: new Map(peers.map((at, i) => [i + 1, at])) },
    ...{ advertise: address, join, listen: "0.0.0.0:7001", insecure: true, data: "data", store: "memory" },
    ...{ compactBytes: 2 ** 24, memoryBytes: Infinity, leaseReads: false, timeoutMs: 5_000 },
    ...{ peers: undefined, resp: undefined, http: undefined, tls: undefined, tokenFile: undefined },
    ...{ compactEntries: undefined, keepEntries: undefined },
  };
}
