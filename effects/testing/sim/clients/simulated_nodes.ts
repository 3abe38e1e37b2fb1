// Simulated clients. `Client` decides what to request and when. `SimulatedNodes` is its view of the cluster: it picks a
// node, and sends each write in the client's mode, which is plain, with an idempotency key, or in a session.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { RaftNode, Session } from "../../../runtime/node/contract/raft_node.ts";
import type { Random } from "../../../base/random/random.ts";
import { Client, type Endpoint } from "../../trials/client.ts";
import type { SimWorld } from "../workload.ts";
import type { WriteMode } from "../../history/client_operation.ts";
import type { OperationLog, PendingWrite } from "../../history/operation_log.ts";
import type { FailedOutcome, Requests } from "./requests.ts";

/** The state shared by all clients of a run. */
export interface ClientContext<Command, Reply, Query, Answer> {
  readonly world: SimWorld<Command, Reply, Query, Answer>;
  readonly log: OperationLog<Command, Reply, Query, Answer>;
  readonly requests: Requests<Command, Reply, Query, Answer>;
}

/** The probability of a short pause between requests instead of a long one. */
const BURST_PROBABILITY = 0.85;
const SHORT_PAUSE_MS = 40;
const LONG_PAUSE_MS = 8_000;
/** The maximum number of attempts with one idempotency key. */
const MAX_ATTEMPTS = 4;
/** The probability that an acknowledged write is resent much later with the same key. */
const RESEND_PROBABILITY = 0.2;
/** The probability that such a resend waits for a still later write. */
const POSTPONE_RESEND_PROBABILITY = 0.5;
/** The probability that a request goes to a node that considers itself leader, instead of any node. */
const PREFER_LEADER_PROBABILITY = 0.5;
/** A request's deadline is between one and this many election timeouts. */
const MAX_REQUEST_TIMEOUTS = 3;
/** The probability that a session pipelines two commands. */
const PIPELINE_PROBABILITY = 0.2;
/** The probability that a client keeps its session after a failed request. */
const KEEP_SESSION_PROBABILITY = 0.5;
/** The probability that a client abandons its session for a new one. */
const NEW_SESSION_PROBABILITY = 0.1;

export interface SimulatedClient<Command, Reply, Query, Answer> {
  readonly client: Client<Command, Query>;
  readonly nodes: SimulatedNodes<Command, Reply, Query, Answer>;
}

/** Creates a client that sends bursts of requests using one write mode. */
export function simulatedClient<Command, Reply, Query, Answer>(
  id: number,
  mode: WriteMode,
  context: ClientContext<Command, Reply, Query, Answer>,
): SimulatedClient<Command, Reply, Query, Answer> {
  const { world } = context;
  const random = world.chance(`client ${id}`);
  const nodes = new SimulatedNodes(id, mode, context, random);
  const pause = (): Promise<void> => {
    const fraction = random.next();
    const maxMs = random.next() < BURST_PROBABILITY ? SHORT_PAUSE_MS : LONG_PAUSE_MS;
    return world.sleep(fraction * maxMs);
  };
  return { client: new Client({ source: world.app, random, pause, anyNode: () => nodes.any() }), nodes };
}

class SimulatedNodes<Command, Reply, Query, Answer> {
  readonly #id: number;
  readonly #mode: WriteMode;
  readonly #context: ClientContext<Command, Reply, Query, Answer>;
  readonly #random: Random;
  #openedSessions = 0;
  #session: Option<OpenSession<Command, Reply, Query, Answer>> = O.none;
  /** An acknowledged write to resend later. */
  #toResend: Option<KeyedWrite<Command, Reply>> = O.none;

  constructor(id: number, mode: WriteMode, context: ClientContext<Command, Reply, Query, Answer>, random: Random) {
    this.#id = id;
    this.#mode = mode;
    this.#context = context;
    this.#random = random;
  }

  any(): Option<Endpoint<Command, Query>> {
    return pipe(this.#anyNode(), O.map((node) => this.endpoint(node)));
  }

  endpoint(node: Node<Command, Reply, Query, Answer>): Endpoint<Command, Query> {
    return { read: (query) => this.#read(node, query), write: (command) => this.#write(node, command) };
  }

  async #read(node: Node<Command, Reply, Query, Answer>, query: Query): Promise<boolean> {
    const { requests } = this.#context;
    if (requests.isReadPending(node, query)) return false;
    return E.isRight(await requests.read(this.#id, node, query, this.#timeoutMs()));
  }

  async #write(node: Node<Command, Reply, Query, Answer>, command: Command): Promise<boolean> {
    switch (this.#mode) {
      case "plain":
        return E.isRight(await this.#context.requests.write(this.#id, node, command, this.#timeoutMs()));
      case "keyed":
        return await this.#writeKeyed(node, command);
      case "session":
        return await this.#writeInSession(node, command);
    }
  }

  /** Retries a command with one idempotency key across nodes, sometimes two at once, until it succeeds. */
  async #writeKeyed(first: Node<Command, Reply, Query, Answer>, command: Command): Promise<boolean> {
    const { log, world } = this.#context;
    await this.#maybeResend(first);
    const call = log.write({ client: this.#id, manner: "keyed", session: null }, command);
    const keyed = { command, call, key: `${this.#id}.${call.number}`, timeoutMs: this.#timeoutMs() };
    let mayBeApplied = false;
    let node = O.some(first);
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const targets = [node];
      if (this.#shouldRepeat()) targets.push(this.#anyNode());
      if (targets.length > 1 && targets.every(O.isSome)) world.countRetry();
      const results = await Promise.all(targets.filter(O.isSome).map(({ value }) => this.#proposeKeyed(value, keyed)));
      if (results.some(E.isRight)) {
        if (this.#shouldRepeat(RESEND_PROBABILITY)) this.#toResend = O.some(keyed);
        return true;
      }
      mayBeApplied ||= results.some((result) => E.isLeft(result) && result.left === null);
      await world.sleep(world.plan.heartbeatMs);
      node = this.#anyNode();
    }
    call.abandon(mayBeApplied ? null : false);
    return false;
  }

  /** Resends an acknowledged write, which must return the same reply without being applied again. */
  async #maybeResend(node: Node<Command, Reply, Query, Answer>): Promise<void> {
    const write = this.#toResend;
    if (O.isNone(write) || this.#random.next() < POSTPONE_RESEND_PROBABILITY) return;
    this.#toResend = O.none;
    this.#context.world.countRetry();
    await this.#proposeKeyed(node, write.value);
  }

  #proposeKeyed(
    node: Node<Command, Reply, Query, Answer>,
    { command, call, key: idempotencyKey, timeoutMs }: KeyedWrite<Command, Reply>,
  ): Promise<Either<FailedOutcome, Reply>> {
    const send = () => node.propose(command, { idempotencyKey, timeoutMs });
    return this.#context.requests.propose({ client: this.#id, node, command, call, timeoutMs, send });
  }

  /** Randomly decides whether to send a request a second time. */
  #shouldRepeat(probability: number = this.#context.world.plan.faults.clientRetries): boolean {
    return this.#context.world.plan.faults.clientRetries > 0 && this.#random.next() < probability;
  }

  async #writeInSession(node: Node<Command, Reply, Query, Answer>, command: Command): Promise<boolean> {
    const session = await this.#openSession(node);
    if (O.isNone(session)) return false;
    const first = this.#proposeIn(session.value, command);
    if (this.#random.next() >= PIPELINE_PROBABILITY) return await first;
    const second = this.#proposeIn(session.value, this.#context.world.app.command(this.#random));
    return (await first) && (await second);
  }

  async #proposeIn(session: OpenSession<Command, Reply, Query, Answer>, command: Command): Promise<boolean> {
    const { name, node, session: handle } = session;
    const { log, requests } = this.#context;
    const options = { client: this.#id, manner: "session", session: { name, sequence: ++session.count } } as const;
    const call = log.write(options, command);
    const timeoutMs = 2 * this.#timeoutMs();
    const send = () => handle.propose(command, { timeoutMs });
    const result = await requests.propose({ client: this.#id, node, command, call, timeoutMs, send });
    if (E.isRight(result)) return true;
    call.abandon(result.left);
    if (this.#random.next() >= KEEP_SESSION_PROBABILITY) this.#session = O.none;
    return false;
  }

  /** Returns the open session, or opens one on `node`. */
  async #openSession(
    node: Node<Command, Reply, Query, Answer>,
  ): Promise<Option<OpenSession<Command, Reply, Query, Answer>>> {
    const abandonsSession = this.#random.next() < NEW_SESSION_PROBABILITY;
    if (O.isSome(this.#session) && !abandonsSession && this.#isUp(this.#session.value.node)) return this.#session;
    this.#session = pipe(
      await this.#context.requests.openSession(node, this.#timeoutMs()),
      O.fromEither,
      O.map((session) => ({ name: `${this.#id}.${++this.#openedSessions}`, node, session, count: 0 })),
    );
    return this.#session;
  }

  #isUp(node: Node<Command, Reply, Query, Answer>): boolean {
    return this.#context.world.hosts.some(({ raft, gone }) => raft === node && !gone);
  }

  #timeoutMs(): number {
    return (1 + Math.floor(this.#random.next() * MAX_REQUEST_TIMEOUTS)) * this.#context.world.plan.electionMs;
  }

  /** Picks a node, favoring those that consider themselves leader, including deposed ones. */
  #anyNode(): Option<Node<Command, Reply, Query, Answer>> {
    const running = this.#context.world.hosts.filter(({ raft, gone }) => raft !== null && !gone);
    const leaders = running.filter(({ node }) => node?.role === "leader");
    const candidates = leaders.length > 0 && this.#random.next() < PREFER_LEADER_PROBABILITY ? leaders : running;
    return O.fromNullable(candidates[Math.floor(this.#random.next() * candidates.length)]?.raft);
  }
}

type Node<Command, Reply, Query, Answer> = RaftNode<Command, Reply, Query, Answer>;

interface KeyedWrite<Command, Reply> {
  readonly command: Command;
  readonly call: PendingWrite<Reply>;
  readonly key: string;
  readonly timeoutMs: number;
}

interface OpenSession<Command, Reply, Query, Answer> {
  readonly name: string;
  readonly node: Node<Command, Reply, Query, Answer>;
  readonly session: Session<Command, Reply>;
  /** The number of commands proposed in this session. */
  count: number;
}
