/**
 * Clients of RaftKV whose requests are scripts: each looks at keys on the node that it asks, computes what to write, and writes it on
 * the condition that the keys are as they were. In place of Lua, a script has the command that it executes.
 *
 * @module
 */
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { KvAnswer, KvCommand, KvQuery, KvReply } from "../../../kv/mod.ts";
import { type Draft, keysOf } from "../../../kv/redis/draft.ts";
import { OK, type RespReply } from "../../../kv/redis/reply.ts";
import { type Job, runTogether } from "../../../kv/redis/run_together.ts";
import type { Random } from "../../../runtime/random/random.ts";
import { OperationLog, strictlyIncreasingTime } from "../../history/operation_log.ts";
import { Client, type Endpoint } from "../../trials/client.ts";
import type { SimWorld } from "../workload.ts";
import type { NoAnswer } from "./requests.ts";
import type { ClientWorkload } from "./workload.ts";

type KvWorld = SimWorld<KvCommand, KvReply, KvQuery, KvAnswer>;

/** The workload of a run in `world`: as many clients as the plan says. */
export function scriptWorkload(world: KvWorld): ClientWorkload<KvCommand, KvReply, KvQuery, KvAnswer> {
  return new Scripts(world);
}

/** Milliseconds between two requests of a client, and between the look of a script and what it does, at the most. */
const PAUSE_MS = 100;
const SCRIPT_MS = 5;

/** Election timeouts after which a client does not wait any more: its node may be down. */
const PATIENCE = 10;

class Scripts implements ClientWorkload<KvCommand, KvReply, KvQuery, KvAnswer> {
  readonly #world: KvWorld;
  readonly #log: OperationLog<KvCommand, KvReply, KvQuery, KvAnswer>;
  #working: readonly Promise<void>[] = [];
  #over = false;

  constructor(world: KvWorld) {
    this.#world = world;
    this.#log = new OperationLog(strictlyIncreasingTime(world.clock));
  }

  get operations(): OperationLog<KvCommand, KvReply, KvQuery, KvAnswer>["operations"] {
    return this.#log.operations;
  }

  start(): void {
    const world = this.#world;
    this.#working = Array.from({ length: world.plan.clients }, (_, i) => {
      const random = world.chance(`script client ${i}`);
      const pause = (): Promise<void> => world.sleep(random.next() * PAUSE_MS);
      const client = new Client({ source: world.app, random, pause, anyNode: () => this.#anyNode(i, random) });
      const work = client.work(() => this.#over || world.failed);
      world.watch(work);
      return work;
    });
  }

  async settle(): Promise<void> {
    this.#over = true;
    await Promise.all(this.#working);
  }

  conclude(): Promise<void> {
    const sentence = this.#world.app.judge?.(this.operations) ?? null;
    if (sentence !== null) this.#world.fail("Application", sentence);
    return Promise.resolve();
  }

  told(): ReturnType<OperationLog<KvCommand, KvReply, KvQuery, KvAnswer>["counts"]> {
    return this.#log.counts();
  }

  #anyNode(client: number, random: Random): Option<Endpoint<KvCommand, KvQuery>> {
    const { running } = this.#world;
    if (running.length === 0) return O.none;
    const node = running[Math.floor(random.next() * running.length)];
    return O.some({
      read: async (query) => {
        const call = this.#log.read(client, node.id, query);
        const answer = await this.#run({ node, random, keys: [], work: (draft) => draft.answer(query) });
        call.over(E.isRight(answer) ? { answer: answer.right, from: 0, to: 0 } : null);
        return E.isRight(answer);
      },
      write: async (command) => {
        const call = this.#log.write({ client, manner: "plain", session: null }, command);
        const keys = random.next() < 0.5 ? keysOf(command) : []; // a script need not name its keys
        const reply = await this.#run({ node, random, keys, work: (draft) => draft.execute(command) });
        if (E.isLeft(reply)) call.over(reply.left);
        else call.answered({ node: node.id, reply: reply.right, bytes: new Uint8Array() });
        return E.isRight(reply);
      },
    });
  }

  async #run<A>({ keys, node, random, work }: Script<A>): Promise<Either<NoAnswer, A>> {
    const { clock, plan } = this.#world;
    let result: Either<NoAnswer, A> = E.left(null);
    const run = async (draft: Draft): Promise<RespReply> => {
      await this.#world.sleep(random.next() * SCRIPT_MS);
      result = E.right(await work(draft));
      return OK;
    };
    const reply = await Promise.race([
      runTogether({ server: { node, clock, clientAddress: () => O.none }, keys, run }),
      this.#world.sleep(PATIENCE * plan.electionMs),
    ]);
    if (reply === OK) return result;
    return E.left(reply?.type === "Error" && !/^(UNKNOWN|TIMEOUT)/.test(reply.text) ? false : null);
  }
}

/** What a client has a node run. */
interface Script<A> {
  readonly node: KvWorld["running"][number];
  readonly random: Random;
  readonly keys: Job["keys"];
  readonly work: (draft: Draft) => A | Promise<A>;
}
