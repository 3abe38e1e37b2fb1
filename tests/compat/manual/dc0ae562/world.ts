// Hosts of `startHost` on a simulated clock, for the programs of 0.13.0.
import assert from "node:assert/strict";
import * as O from "fp-ts/lib/Option.js";
import type { Either } from "fp-ts/lib/Either.js";
import {
  type ForwardOptions,
  type HostFailure,
  type HostMachine,
  type HostOptions,
  type HostStorage,
  memoryHostStorage,
  type RunningHost,
  startHost,
} from "../../../../effects/host/mod.ts";
import { seededRandom, SimulatedClock } from "../../../../effects/mod.ts";

export type Host = RunningHost<unknown[], unknown, number>;
export type Options = Partial<HostOptions<unknown[], unknown, number>> & ForwardOptions;

/** Appends each command in place, and replies with its index. */
export const LIST: HostMachine<unknown[], unknown, number> = {
  initial: [],
  apply(list, command, index) {
    if (command === "throw") throw new Error("a bug in apply");
    list.push(command);
    return [list, index];
  },
};

export class Hosts implements AsyncDisposable {
  readonly clock = new SimulatedClock();
  readonly running = new Map<number, Host>();
  readonly storages = new Map<number, HostStorage>();
  readonly isolated = new Set<number>();

  async start(id: number, options: Options = {}): Promise<Host> {
    const storage = this.storages.get(id) ?? memoryHostStorage();
    this.storages.set(id, storage);
    const host = await startHost<unknown[], unknown, number>({
      ...{ id, voters: [1, 2, 3], storage, machine: LIST, clock: this.clock, random: seededRandom(id) },
      send: (to, message) => {
        if (this.isolated.has(id) || this.isolated.has(to)) return;
        this.clock.after(1, () => this.running.get(to)?.receive(JSON.parse(JSON.stringify(message))));
      },
      ...options,
    });
    this.running.set(id, host);
    return host;
  }

  /** Starts the voters, and returns them with the leader first. */
  async elect(options: Options = {}): Promise<Host[]> {
    const hosts: Host[] = [];
    for (const id of options.voters ?? [1, 2, 3]) hosts.push(await this.start(id, options));
    await this.right(hosts[0].waitForLeader());
    await this.clock.advance(300);
    return hosts.sort((a, b) => Number(b.node.role === "leader") - Number(a.node.role === "leader"));
  }

  async right<A>(request: Promise<Either<HostFailure, A>>): Promise<A> {
    const result = await this.clock.waitFor(request);
    if (result._tag === "Left") assert.fail(result.left.message);
    return result.right;
  }

  /** The type of the failure, whether it may take effect, and the leader's id. */
  async failure(request: Promise<Either<HostFailure, unknown>>): Promise<readonly unknown[]> {
    const result = await this.clock.waitFor(request);
    if (result._tag === "Right") assert.fail("the request has succeeded");
    return [result.left.type, result.left.mayTakeEffect, O.toUndefined(result.left.leader)?.id];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.clock.waitFor(Promise.all([...this.running.values()].map((host) => host.close())));
  }
}

/** Registers a program that runs in simulated time. */
export function program(name: string, run: (hosts: Hosts) => Promise<void>): void {
  Deno.test(`0.13.0: ${name}`, async () => {
    await using hosts = new Hosts();
    await run(hosts);
  });
}
