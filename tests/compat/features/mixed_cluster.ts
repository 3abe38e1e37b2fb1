// Three members on simulated time. Members 1 and 2 run the current code, and member 3 runs a given release.
import { assert, assertEquals } from "@std/assert";
import type { Entry } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import type { MemoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import type { RaftNode } from "../../../effects/runtime/node/contract/raft_node.ts";
import { MIN_PEER_VERSION } from "../../../effects/runtime/node/state/cluster_versions.ts";
import type { MemberOptions } from "../../../effects/embedded/mod.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { memoryNetwork } from "../../../effects/runtime/transport/memory/memory_network.ts";
import type { Transport, TransportHandler } from "../../../effects/runtime/transport/transport.ts";
import { encode, writeMessage } from "../../../effects/wire/mod.ts";
import { right } from "../../support/either.ts";
import { FOLDER } from "../../runtime/storage/opening.ts";
import { CURRENT, type Release, seeingVersion } from "./release.ts";

/** The id of the member that may be older. */
export const OLD = 3;
export const IDS: readonly number[] = [1, 2, OLD];

/** What every kind of member has. */
export interface Member {
  readonly node: Pick<RaftNode<never, unknown, never, unknown>, "status" | "stopped" | "transferLeadership">;
  close(): Promise<void>;
}

/** The options that `startNode`, `replicate` and `runOnLeader` have in common. */
export type CommonOptions =
  & Required<Pick<MemberOptions, "id" | "clock" | "random" | "storage" | "transport" | "logger">>
  & { readonly cluster: Record<number, string> };

export type StartMember<M> = (release: Release, options: CommonOptions) => Promise<M>;

export class MixedCluster implements AsyncDisposable {
  readonly clock = new SimulatedClock();
  readonly network = memoryNetwork(this.clock, seededRandom(1), { minDelayMs: 0.2, maxDelayMs: 1 });
  /** The log entries that the old member has received or sent. */
  readonly entries: Entry[] = [];
  readonly disks = new Map<number, MemoryDisk>();
  readonly #members = new Map<number, Member>();
  /** The messages that the old member's decoder has rejected. */
  readonly #unreadable: string[] = [];
  #starts = 0;

  /** A test may replace `old` while that member is stopped. */
  constructor(public old: Release, readonly leader: number) {}

  /** Starts all members, and makes `leader` lead. */
  async start<M extends Member>(start: StartMember<M>): Promise<readonly M[]> {
    const members = await this.run(Promise.all(IDS.map((id) => this.#start(id, start))));
    await this.lead(this.leader);
    return members;
  }

  /** Stops a member, runs `meanwhile`, and starts the member again. */
  async restart<M extends Member>(id: number, start: StartMember<M>, meanwhile: () => void): Promise<M> {
    await this.run(this.#member(id).close());
    meanwhile();
    return await this.run(this.#start(id, start));
  }

  async lead(id: number): Promise<void> {
    right(await this.run(this.#member(id).node.transferLeadership(id, { timeoutMs: 20_000 })));
    await this.clock.advance(300);
  }

  /** Advances the time until `promise` settles. */
  run<A>(promise: Promise<A>): Promise<A> {
    return this.clock.waitFor(promise);
  }

  /** Asserts that every member runs, has understood everything, and has applied the same entries. */
  async assertHealthy(version: number = this.old.version): Promise<void> {
    const statuses = () => IDS.map((id) => this.#member(id).node.status());
    const hasSettled = (): boolean =>
      statuses().some(({ role }) => role === "leader") &&
      statuses().every(({ applied, integrity }, _, all) => !integrity && all.every(({ commit }) => commit === applied));
    await this.clock.advance(300);
    const isSettled = await this.clock.runUntil(hasSettled, 10_000);
    assertEquals(this.#unreadable, []);
    for (const id of IDS) assertEquals(await Promise.race([this.#member(id).node.stopped, "runs"]), "runs");
    assert(isSettled, `the members disagree: ${Deno.inspect(statuses())}`);
    if (this.old.isDisguised || this.old === CURRENT) return;
    assertEquals(statuses().map(({ clusterVersion }) => clusterVersion), IDS.map(() => version));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.run(Promise.all([...this.#members.values()].map((member) => member.close())));
  }

  #member(id: number): Member {
    const member = this.#members.get(id);
    assert(member !== undefined, `member ${id} has not started`);
    return member;
  }

  async #start<M extends Member>(id: number, start: StartMember<M>): Promise<M> {
    const release = id === OLD ? this.old : CURRENT;
    const disk = this.disks.get(id) ?? release.raft.memoryDisk();
    this.disks.set(id, disk);
    const { clock } = this;
    const member = await start(release, {
      id,
      cluster: Object.fromEntries(IDS.map((id) => [id, `node-${id}:1`])),
      clock,
      random: seededRandom(++this.#starts),
      storage: release.raft.fileStorage(FOLDER, { disk, clock }),
      transport: this.#transport(id),
      logger: release.raft.silentLogger,
    });
    this.#members.set(id, member);
    return member;
  }

  #transport(id: number): Transport {
    const transport = this.network.transport(`node-${id}:1`);
    // To the disguised member, the others look as old as itself. Otherwise it would raise the cluster's version.
    // A higher id belongs to the old member after it has lost its disk.
    const isOld = (peer: number): boolean =>
      this.old.isDisguised && (peer >= OLD || (id === OLD && this.old.version >= MIN_PEER_VERSION));
    return {
      open: (local, handler) => {
        const { admit, request } = seeingVersion(handler, () => this.old.version, isOld);
        const overrides: Partial<TransportHandler> = {
          admit,
          request,
          receive: (from, messages, violation) => {
            if (id === OLD || from === OLD) messages.forEach((message) => this.#record(message));
            handler.receive(from, messages, violation);
          },
        };
        const { probed } = local;
        // Only the old member ever asks to join.
        const disguise = (payload: string) => payload.replace(/"version":\d+/, `"version":${this.old.version}`);
        const disguised = { probed: probed && ((payload: string) => probed(disguise(payload))) };
        return transport.open(overriding(local, disguised), overriding(handler, overrides));
      },
    };
  }

  #record(message: PeerMessage): void {
    if (message.type === "Append") this.entries.push(...message.entries);
    if (message.to !== OLD) return;
    const decoded = this.old.wire.decodePeerMessage(encode(message, writeMessage));
    if (decoded._tag === "Left") this.#unreadable.push(`${message.type}: ${decoded.left.message}`);
  }
}

/** Replaces some methods of `target`. The others keep their receiver, so they can use private fields. */
function overriding<A extends object>(target: A, overrides: Partial<A>): A {
  return new Proxy(target, {
    get(_, name) {
      const member = Reflect.get(overrides, name) ?? Reflect.get(target, name);
      return typeof member === "function" ? member.bind(target) : member;
    },
  });
}
