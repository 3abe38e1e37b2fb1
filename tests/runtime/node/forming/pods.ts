// Ephemeral stores under one name, on a simulated network and clock.
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as current from "../../../../effects/mod.ts";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import { memoryNetwork } from "../../../../effects/runtime/transport/memory/memory_network.ts";
import { right } from "../../../support/either.ts";

export type Pod = current.ReplicatedStore<number, null>;

const NAME = "app:1";

export class Pods {
  readonly clock = new SimulatedClock();
  /** Whether only the connections that are already open work, as behind a proxy that drains. */
  isDraining = false;
  isDnsDown = false;
  probeCount = 0;
  /** The options that distinguish the release of the processes that start next. */
  migration: { readonly appVersion?: number; readonly migrate?: (old: unknown) => number } = {};
  readonly #random = current.seededRandom(1);
  readonly #network = memoryNetwork(this.clock, this.#random);
  readonly #listed = new Set<string>();
  readonly #addresses = new Map<Pod, string>();
  #started = 0;
  #sum = 0;

  constructor() {
    this.#network.set({ minDelayMs: 1, maxDelayMs: 2 });
  }

  /** Starts processes, and returns them in the order of their ids once they have had time to get a vote. */
  async add(count: number, release: typeof current = current): Promise<Pod[]> {
    const pods = await this.clock.waitFor(Promise.all(Array.from({ length: count }, () => this.start(release))));
    await this.clock.advance(2_500);
    return pods.sort((a, b) => a.node.id - b.node.id);
  }

  /** A process opens its transport to find its place, and again for its node. With `isLost`, it ends in between. */
  async start(raft: typeof current = current, isLost = false): Promise<Pod> {
    const address = `10.0.0.${++this.#started}:1`;
    this.#listed.add(address);
    let opens = 0;
    const open: current.Transport["open"] = async (local, handler) => {
      if (++opens > 1 && isLost) return await new Promise(() => this.#listed.delete(address));
      const admit = handler.admit.bind(handler);
      if (opens > 1) handler.admit = (peer) => this.isDraining ? E.left("draining") : admit(peer);
      const opened = right(await this.#network.transport(address).open(local, handler));
      const probe = opened.probe!.bind(opened);
      opened.resolve = (name) => {
        if (name !== NAME) return Promise.resolve(E.right([name]));
        return Promise.resolve(this.isDnsDown ? E.left("EAI_AGAIN") : E.right([...this.#listed]));
      };
      opened.probe = (to, payload) => {
        this.probeCount++;
        return this.isDraining ? Promise.resolve(E.left("draining")) : probe(to, payload);
      };
      return E.right(opened);
    };
    const options = {
      cluster: [NAME],
      ephemeralMember: true,
      clock: this.clock,
      random: this.#random,
      logger: raft.silentLogger,
      storage: raft.memoryStorage(),
      transport: { open },
      ...this.migration,
    };
    const pod = await raft.replicate(options, (sum: number, _: null) => sum + 1, 0);
    this.#addresses.set(pod, address);
    return pod;
  }

  /** Returns how long the slowest process took. */
  async close(...pods: Pod[]): Promise<number> {
    const began = this.clock.now();
    await this.clock.waitFor(Promise.all(pods.map((pod) => pod.close())));
    for (const pod of pods) this.#listed.delete(this.#addresses.get(pod)!);
    return this.clock.now() - began;
  }

  async crash(...pods: Pod[]): Promise<void> {
    const nodes = pods.map(({ node }) => node as current.RaftNode<never, unknown, never, unknown>);
    await this.clock.waitFor(Promise.all(nodes.map((node) => node.close({ transferLeadership: false }))));
    await this.close(...pods);
  }

  async lead({ node }: Pod): Promise<void> {
    right(await this.clock.waitFor(node.transferLeadership(node.id)));
  }

  async assertServes(pod: Pod): Promise<void> {
    assertEquals(await this.clock.waitFor(pod.dispatch(null)), ++this.#sum);
  }

  /** Within `ms`, exactly these processes must vote, and be ready. */
  async assertVoters(pods: readonly Pod[], ms = 500): Promise<void> {
    const voters = (): string => `${pods[0].node.status().configuration.voters.toSorted()}`;
    const expected = `${pods.map(({ node }) => node.id).sort()}`;
    for (
      const end = this.clock.now() + ms;
      voters() !== expected || !pods.every(isReady);
      await this.clock.advance(100)
    ) {
      assert(
        this.clock.now() < end,
        `The voters are ${voters()} and should be ${expected}. Ready: ${pods.map(isReady)}`,
      );
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.crash(...this.#addresses.keys());
  }
}

export function isReady({ node }: Pod): boolean {
  return node.status().forming === undefined;
}
