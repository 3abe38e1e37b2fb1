// The additional clients of the lasting phase (`phase.ts`). They write on the healthy nodes, at a steady rate or in bursts of
// large commands, so that the faulty nodes have traffic to fall behind on.
import * as E from "fp-ts/lib/Either.js";
import type { Random } from "../../../base/random/random.ts";
import type { ClientContext } from "../clients/simulated_nodes.ts";
import type { World } from "../world.ts";
import { boundMs, type ServiceCheck } from "./service.ts";

/** The writes of the steady client in each election timeout. */
const STEADY_WRITES = 5;

/** Each write with an unknown outcome doubles the work of a linearizability check, so few may be pending. */
const MAX_PENDING_WRITES = 3;

/** Large commands stop at this total, which bounds the CPU time of a run. */
const MAX_LARGE_TOTAL_BYTES = 12 * 1024 * 1024;

const MAX_LARGE_COMMANDS_PER_BURST = 20;

/** The client numbers of the steady and the large writes. */
const STEADY_CLIENT = 998;

const LARGE_CLIENT = 999;

export class LastingLoad<C, R, Q, A> {
  readonly #world: World<C, R, Q, A>;
  readonly #context: ClientContext<C, R, Q, A>;
  readonly #service: ServiceCheck<C, R, Q, A>;
  readonly #electionMs: number;
  readonly #requestMs: () => number;
  #isOver = false;

  /** `requestMs` returns the timeout of a write. */
  constructor(
    world: World<C, R, Q, A>,
    context: ClientContext<C, R, Q, A>,
    service: ServiceCheck<C, R, Q, A>,
    electionMs: number,
    requestMs: () => number,
  ) {
    this.#world = world;
    this.#context = context;
    this.#service = service;
    this.#electionMs = electionMs;
    this.#requestMs = requestMs;
  }

  stop(): void {
    this.#isOver = true;
  }

  /** Writes commands with `bytes` of padding at a fixed rate, whether or not earlier writes have been answered. */
  async writeSteadily(bytes: number): Promise<void> {
    const world = this.#world;
    const random = world.chance("steady client");
    let pending = 0;
    while (!this.#isOver && !world.failed) {
      if (pending < MAX_PENDING_WRITES) {
        pending++;
        world.watch(this.#write(STEADY_CLIENT, bytes, random).then(() => pending--));
      }
      await world.sleep(this.#electionMs / STEADY_WRITES);
    }
  }

  /** Sends one half of the large commands when the faults begin, and the other half when service is due. */
  async writeLarge(bytes: number): Promise<void> {
    const world = this.#world;
    const random = world.chance("large client");
    const dueAt = world.clock.now() + boundMs(this.#electionMs);
    const burstBytes = Math.min(MAX_LARGE_TOTAL_BYTES / 2, MAX_LARGE_COMMANDS_PER_BURST * bytes);
    for (const startAt of [0, dueAt]) {
      await world.sleep(startAt - world.clock.now());
      for (let sent = 0; sent < burstBytes && !this.#isOver; sent += bytes) {
        if (!await this.#write(LARGE_CLIENT, bytes, random)) break;
      }
    }
  }

  /** Writes one padded command on a healthy node, and returns whether that succeeded. */
  async #write(client: number, bytes: number, random: Random): Promise<boolean> {
    const { healthy } = this.#service;
    const { id } = healthy[Math.floor(random.next() * healthy.length)];
    const { faults, raft } = this.#world.hosts[id - 1];
    if (raft === null) return false;
    faults.paddingBytes = bytes;
    const written = this.#context.requests.write(client, raft, this.#world.app.command(random), this.#requestMs());
    faults.paddingBytes = 0; // the node has encoded the command
    return E.isRight(await written);
  }
}
