// A simulated RaftKV cluster that a test drives step by step, with all of the simulator's checks active.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { KvAnswer, KvCommand, KvQuery, KvReply } from "../../../effects/kv/mod.ts";
import type { Clock } from "../../../effects/base/clock/clock.ts";
import type { RaftNode } from "../../../effects/runtime/node/contract/raft_node.ts";
import type { MemoryNetwork } from "../../../effects/runtime/transport/memory/memory_network.ts";
import type { OperationOutcome, OperationRequest } from "../../../effects/testing/history/operation.ts";
import { type Connection, startAll, type TrialCluster } from "../../tools/trials/cluster.ts";
import type { Links } from "../../../effects/testing/trials/links.ts";
import { poll } from "../../tools/trials/poll.ts";
import { outputOf, valueFromAnswer } from "../../../effects/testing/sim/clients/kv_history.ts";
import { commandOf, queryOf } from "../../../effects/testing/sim/clients/kv_requests.ts";
import type { Requests } from "../../../effects/testing/sim/clients/requests.ts";
import { Checker } from "../../../effects/testing/sim/checks/checker.ts";
import { kvApp, type KvAppOptions } from "../../../effects/testing/sim/kv_app.ts";
import { HEALED_NETWORK } from "../../../effects/testing/sim/nemesis/conditions.ts";
import type { RunOutcome } from "../../../effects/testing/sim/observe/outcome.ts";
import type { Plan } from "../../../effects/testing/sim/plan/plan.ts";
import { runFinalChecks, runWorld } from "../../../effects/testing/sim/run_plan.ts";
import { World } from "../../../effects/testing/sim/world.ts";
import { withStrictChanges } from "./strict_changes.ts";

/** A node of RaftKV. */
export type KvNode = RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>;

type KvWorld = World<KvCommand, KvReply, KvQuery, KvAnswer>;

/** A script's time limit, in simulated milliseconds. */
const LIMIT_MS = 600_000;

/**
 * Runs `script` on a cluster with the size and settings of `plan`, ignoring its events. Then heals the cluster and
 * checks recovery and the client history.
 */
export function runScript(
  plan: Plan,
  script: (cluster: SimulatedCluster) => Promise<void>,
  options: KvAppOptions = {},
): Promise<RunOutcome> {
  const world: KvWorld = new World(kvApp(options), withStrictChanges(plan), {});
  const checker = new Checker(world);
  world.workload = {
    start: () => {},
    settle: () => Promise.resolve(),
    conclude: () => checker.conclude(),
    machine: (id, machine) => checker.machine(id, machine),
    told: () => checker.log.counts(),
  };
  return runWorld(world, async () => {
    await Promise.all(world.hosts.map((host) => host.start()));
    const context = checker.openRequests();
    const cluster = new SimulatedCluster(world, context.requests);
    await script(cluster);
    world.links.heal();
    world.network.healAll();
    world.network.set(HEALED_NETWORK);
    cluster.resume(...cluster.ids);
    await startAll(cluster);
    await runFinalChecks(world, { settle: () => checker.checkRecovery(context), conclude: () => checker.conclude() });
  }, LIMIT_MS);
}

/** The cluster that a script works with. */
export class SimulatedCluster implements TrialCluster {
  readonly ids: readonly NodeId[];
  readonly clock: Clock;
  readonly links: Links;
  /** Finer control over messages than `links` offers. */
  readonly network: MemoryNetwork;
  /** Sends requests that are recorded and checked. */
  readonly requests: Requests<KvCommand, KvReply, KvQuery, KvAnswer>;
  readonly #world: KvWorld;

  constructor(world: KvWorld, requests: Requests<KvCommand, KvReply, KvQuery, KvAnswer>) {
    this.#world = world;
    this.requests = requests;
    this.ids = world.hosts.map(({ id }) => id);
    this.clock = world.clock;
    this.links = world.links;
    this.network = world.network;
  }

  get running(): readonly KvNode[] {
    return this.#world.running;
  }

  /** The node, if it is running. */
  node(id: NodeId): Option<KvNode> {
    return O.fromNullable(this.#host(id).raft);
  }

  /** The leader with the highest term. */
  get currentLeader(): Option<NodeId> {
    return pipe(O.fromNullable(this.#world.leader), O.map(({ id }) => id));
  }

  sleep(ms: number): Promise<void> {
    return this.#world.sleep(ms);
  }

  /** Fails the run as soon as the background task rejects. */
  watch<A>(work: Promise<A>): Promise<A> {
    this.#world.watch(work);
    return work;
  }

  async start(id: NodeId): Promise<Either<string, void>> {
    await this.#host(id).start(); // a failed start fails the run
    return E.right(undefined);
  }

  kill(...ids: readonly NodeId[]): Promise<void> {
    for (const id of ids) this.#host(id).crash();
    return Promise.resolve();
  }

  pause(...ids: readonly NodeId[]): void {
    for (const id of ids) if (this.#host(id).up) this.#host(id).freeze();
  }

  resume(...ids: readonly NodeId[]): void {
    for (const id of ids) this.#host(id).thaw();
  }

  leader(
    { timeoutMs, among = this.ids }: { readonly timeoutMs: number; readonly among?: readonly NodeId[] },
  ): Promise<Option<NodeId>> {
    return poll(this.clock, { everyMs: this.#world.plan.electionMs / 10, timeoutMs }, () => {
      const host = this.#world.leader;
      return host !== null && !host.frozen && among.includes(host.id) ? O.some(host.id) : O.none;
    });
  }

  connect(id: NodeId, client: number): Promise<Option<Connection>> {
    return Promise.resolve(pipe(this.node(id), O.map((node) => this.#connection(client, node))));
  }

  unexpectedExits(): readonly string[] {
    return []; // an unexpected exit already fails the run
  }

  #connection(client: number, node: KvNode): Connection {
    return {
      invoke: (request, timeoutMs) => this.#invoke(client, node, request, timeoutMs),
      localValues: async (keys) => {
        const answers = await Promise.all(keys.map((key) => node.read(queryOf(key), { consistency: "stale" })));
        const values = answers.flatMap((answer) => E.isRight(answer) ? [valueFromAnswer(answer.right)] : []);
        return values.length === keys.length ? O.some(values) : O.none;
      },
    };
  }

  async #invoke(client: number, node: KvNode, request: OperationRequest, timeoutMs: number): Promise<OperationOutcome> {
    const result = request.op === "get"
      ? pipe(await this.requests.read(client, node, queryOf(request.key), timeoutMs), E.map(valueFromAnswer))
      : pipe(
        await this.requests.write(client, node, commandOf(request), timeoutMs),
        E.map((reply) => outputOf(request, reply)),
      );
    return E.isRight(result) ? { ok: true, output: result.right } : { ok: result.left, output: null };
  }

  #host(id: NodeId): KvWorld["hosts"][number] {
    return this.#world.hosts[id - 1];
  }
}
