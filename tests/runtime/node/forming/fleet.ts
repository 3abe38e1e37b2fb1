/** A simulated cluster whose disks can be wiped, copied and crashed. */
import { type MemoryDisk, memoryDisk } from "../../../../effects/base/disk/memory_disk.ts";
import { seededRandom } from "../../../../effects/base/random/random.ts";
import { fileStorage } from "../../../../effects/runtime/storage/file_storage.ts";
import type { Storage } from "../../../../effects/runtime/storage/storage.ts";
import { right } from "../../../support/either.ts";
import { Cluster, type CounterNode } from "../cluster.ts";

type Overrides = Parameters<Cluster["start"]>[1];

export class Fleet extends Cluster {
  readonly disks = new Map<number, MemoryDisk>();

  /** Starts `size` nodes, makes node 1 the leader and sets the counter to 1. */
  static async running(size = 3, overrides: Overrides = {}): Promise<Fleet> {
    const fleet = new Fleet(size);
    for (const id of fleet.members.keys()) await fleet.start(id, overrides);
    await fleet.add(1, 1);
    await fleet.lead(1);
    return fleet;
  }

  override start(id: number, overrides: Overrides = {}): Promise<CounterNode> {
    return super.start(id, { storage: this.storage(id), join: !this.members.has(id), ...overrides });
  }

  disk(id: number): MemoryDisk {
    const disk = this.disks.get(id) ?? memoryDisk();
    this.disks.set(id, disk);
    return disk;
  }

  storage(id: number): Storage {
    return fileStorage("data", { disk: this.disk(id), clock: this.clock });
  }

  /** The node's disk as a power failure at this moment could leave it. */
  image(id: number, seed = 1): MemoryDisk {
    return this.disk(id).crash(seededRandom(seed));
  }

  async restart(id: number, overrides: Overrides = {}): Promise<void> {
    await this.stop(id);
    await this.start(id, overrides);
    await this.clock.advance(1_200);
  }

  async wipe(...ids: number[]): Promise<void> {
    for (const id of ids) {
      if (this.nodes.has(id)) await this.stop(id);
      this.disks.delete(id);
    }
  }

  async lead(id: number): Promise<void> {
    right(await this.waitFor(this.node(id).transferLeadership(id)));
    await this.clock.advance(200);
  }

  async add(id: number, amount: number): Promise<number> {
    return right(await this.waitFor(this.node(id).propose(amount, { timeoutMs: 20_000 })));
  }

  change(id: number, changes: Parameters<CounterNode["changeMembers"]>[0]): ReturnType<CounterNode["changeMembers"]> {
    return this.waitFor(this.node(id).changeMembers(changes));
  }

  /** The ids of the leaders after several election timeouts. */
  async leaders(): Promise<readonly number[]> {
    await this.clock.advance(6_000);
    return [...this.nodes.values()].filter((node) => node.status().role === "leader").map(({ id }) => id);
  }

  refusals(id: number): number {
    return this.node(id).status().counters["peersRefused"];
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
