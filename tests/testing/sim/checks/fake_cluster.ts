// A fake cluster whose nodes share one in-memory log, so that a single client-visible bug can be planted.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import { Log } from "../../../../core/log.ts";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import { Journal } from "../../../../effects/runtime/diagnosis/journal.ts";
import type {
  ProposalRejected,
  ProposeError,
  RaftNode,
  RequestOptions,
  Session,
} from "../../../../effects/runtime/node/contract/raft_node.ts";
import type { StateMachine } from "../../../../effects/machine/state_machine.ts";
import type { Random } from "../../../../effects/base/random/random.ts";
import { randomStream } from "../../../../effects/testing/trials/random_stream.ts";
import { Clients, type ClientWorkload } from "../../../../effects/testing/sim/clients/workload.ts";
import { CALM } from "../../../../effects/testing/trials/faults.ts";
import type { Plan } from "../../../../effects/testing/sim/plan/plan.ts";
import type { SimHost, SimWorld } from "../../../../effects/testing/sim/workload.ts";
import { right } from "../../../support/either.ts";
import { counterApp } from "./planted_counters.ts";

/** The bugs that can be planted. */
export type PlantedBug =
  | "applies a command with a key twice"
  | "acknowledges what it does not apply"
  | "rejects what it applies"
  | "answers reads with an earlier state"
  | "answers reads without its state machine"
  | "replies another sum"
  | "does not answer"
  | "throws"
  | "skips a command on one node"
  | "leaves a node behind in the end"
  | "never serves on one node again"
  | "lets the commands of a session overtake each other";

const TURN_MS = 5;
const MS = 20_000;
/** The number of event loop turns by which node 2 lags. */
const LAG = 4;

const PLAN: Plan = {
  seed: 1,
  nodes: 3,
  clients: 6,
  ms: MS,
  electionMs: 500,
  heartbeatMs: 50,
  leaseReads: false,
  compaction: { entries: 1_000, keep: 100 },
  faults: { ...CALM, clientRetries: 0.3 },
  events: [],
};

type Node = RaftNode<number, number, null, number>;
type Machine = StateMachine<number, number, null, number>;
type Answered = Either<ProposeError, number>;

const REJECTED: ProposalRejected = { type: "Rejected", reason: "NoLeader", leader: O.none };

export class FakeCluster implements SimWorld<number, number, null, number> {
  readonly app = counterApp();
  readonly plan = PLAN;
  readonly clock = new SimulatedClock();
  readonly hosts: readonly Host[];
  readonly workload: ClientWorkload<number, number, null, number>;
  readonly leader = null;
  readonly log: Bytes[] = [];
  /** Log positions by idempotency key. */
  readonly keys = new Map<string, number>();
  /** The first violation. */
  failure: string | null = null;
  /** Whether the clients have stopped. */
  over = false;
  /** Whether all requests have completed. */
  ended = false;
  readonly #bug: PlantedBug | null;
  readonly #random: Random = randomStream(1, "misdeeds");

  constructor(bug: PlantedBug | null) {
    this.#bug = bug;
    this.workload = new Clients(this);
    this.hosts = [1, 2, 3].map((id) => {
      const bare = this.app.machine({ clock: this.clock, random: this.chance("machine") });
      return new Host(id, this, this.workload.machine?.(id, bare) ?? bare);
    });
  }

  /** Runs the clients and then the checks. */
  static async of(bug: PlantedBug | null): Promise<FakeCluster> {
    const cluster = new FakeCluster(bug);
    let done = false;
    cluster.watch(cluster.#life().then(() => done = true));
    await cluster.clock.runUntil(() => done || cluster.failed, 5 * MS);
    return cluster;
  }

  get running(): readonly Node[] {
    return this.hosts.map(({ raft }) => raft);
  }

  get failed(): boolean {
    return this.failure !== null;
  }

  chance(name: string): Random {
    return randomStream(1, name);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.after(ms, resolve));
  }

  watch(work: Promise<unknown>): void {
    work.catch((error) => this.fail("It throws", String(error)));
  }

  fail(check: string, sentence: string): void {
    this.failure ??= `${check}: ${sentence}`;
  }

  tell(): void {}

  countRetry(): void {}

  /** Whether this bug is planted. */
  is(bug: PlantedBug): boolean {
    return this.#bug === bug;
  }

  /** Whether this bug triggers now. */
  does(bug: PlantedBug): boolean {
    return this.is(bug) && this.#random.next() < 0.25;
  }

  async #life(): Promise<void> {
    for (const host of this.hosts) host.follow();
    this.workload.start(this);
    await this.sleep(MS);
    this.over = true;
    await this.workload.settle();
    this.ended = true;
    this.log.push(this.hosts[0].machine.codec.command.encode(1)); // an extra command that no client proposed
    await this.sleep(2 * LAG * TURN_MS);
    await this.workload.conclude();
  }
}

class Host implements SimHost<number, number, null, number> {
  readonly incarnation = 1;
  readonly node = null;
  readonly frozen = false;
  readonly gone = false;
  readonly raft: Node;
  readonly #replies: number[] = [];
  readonly #cluster: FakeCluster;

  constructor(readonly id: NodeId, cluster: FakeCluster, readonly machine: Machine) {
    this.#cluster = cluster;
    this.raft = nodeOf(this, cluster);
  }

  log(): Log {
    return Log.after();
  }

  /** Starts applying the log. */
  follow(): void {
    const { clock, failed, log } = this.#cluster;
    const last = log.length;
    const until = this.id === 2 ? LAG * TURN_MS : TURN_MS;
    clock.after(until, () => this.#apply(last));
    if (!failed) clock.after(TURN_MS, () => this.follow());
  }

  /** Waits until this node has applied a command and returns its reply. */
  async applied(index: number): Promise<number> {
    while (this.#replies.length <= index) await this.#cluster.sleep(TURN_MS);
    return this.#replies[index];
  }

  #apply(last: number): void {
    const cluster = this.#cluster;
    if (this.id === 2 && cluster.ended && cluster.is("leaves a node behind in the end")) return;
    while (this.#replies.length < last) {
      const index = this.#replies.length;
      const decoded = right(this.machine.codec.command.decode(cluster.log[index]));
      const commands = this.id === 2 && cluster.does("skips a command on one node") ? [] : [decoded];
      const replies = this.machine.apply({ commands, index: index + 1, records: () => [] });
      this.#replies.push(replies instanceof Promise ? 0 : replies[0] ?? 0);
    }
  }
}

function nodeOf(host: Host, cluster: FakeCluster): Node {
  const propose = async (data: Bytes, delayMs = 0, key?: string): Promise<Answered> => {
    if (delayMs > 0) await cluster.sleep(delayMs);
    const known = key === undefined || cluster.does("applies a command with a key twice")
      ? undefined
      : cluster.keys.get(key);
    const index = known ?? cluster.log.push(data) - 1;
    if (key !== undefined) cluster.keys.set(key, index);
    const reply = await host.applied(index);
    if (cluster.does("rejects what it applies")) return E.left(REJECTED);
    return E.right(cluster.does("replies another sum") ? reply + 1 : reply);
  };
  const session: Session<number, number> = {
    id: 1,
    propose: (command) => {
      const late = cluster.does("lets the commands of a session overtake each other");
      return propose(host.machine.codec.command.encode(command), late ? 1 : 0);
    },
    close: () => Promise.resolve(),
  };
  return {
    id: host.id,
    journal: new Journal({ clock: new SimulatedClock(), tell: () => {} }),
    stopped: new Promise(() => {}),
    propose: async (command: number, { idempotencyKey }: RequestOptions = {}): Promise<Answered> => {
      if (cluster.over && host.id === 3 && cluster.is("never serves on one node again")) return E.left(REJECTED);
      const data = host.machine.codec.command.encode(command);
      if (cluster.does("throws")) throw new Error("a bug");
      if (cluster.does("does not answer")) return await new Promise(() => {});
      const isPlain = idempotencyKey === undefined;
      if (isPlain && cluster.does("acknowledges what it does not apply")) return E.right(0);
      return await propose(data, 0, idempotencyKey);
    },
    read: async () => {
      if (cluster.does("answers reads without its state machine")) return E.right(1);
      if (!cluster.is("answers reads with an earlier state")) await host.applied(cluster.log.length - 1);
      return E.right(await host.machine.query(null));
    },
    openSession: () => Promise.resolve(E.right(session)),
    whileLeader: unused,
    barrier: unused,
    now: unused,
    resetTime: unused,
    release: unused,
    erase: unused,
    status: unused,
    events: unused,
    watch: unused,
    transferLeadership: unused,
    setLeaderPriority: unused,
    changeMembers: unused,
    compact: unused,
    backup: unused,
    close: () => Promise.resolve(),
  };
}

function unused(): never {
  throw new Error("Clients do not ask for this.");
}
