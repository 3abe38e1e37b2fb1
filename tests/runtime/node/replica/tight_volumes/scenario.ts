// One seeded run: nodes start together on tight volumes, then some return from an outage and need snapshots, while faults
// strike at the stages of those snapshots. In the end, an operator provides the space that each node asks for.
import * as E from "fp-ts/lib/Either.js";
import type { Message } from "../../../../../core/message.ts";
import type { Node } from "../../../../../core/node.ts";
import type { MemberChanges } from "../../../../../effects/runtime/node/contract/raft_node.ts";
import { type Random, seededRandom } from "../../../../../effects/base/random/random.ts";
import { Cluster } from "../../cluster.ts";
import type { Layout } from "../paged_counter.ts";
import { ALLOWS_CHANGES, CATCHES_UP, COSTS_LITTLE, FITS_SHRUNK, Invariants } from "./invariants.ts";
import { AMPLE_BYTES, Member, MIB, type Store, STORES, type Surroundings } from "./member.ts";

const SIZES = [1, 2, 3, 5, 3];
const STATE_BYTES = MIB / 2;

/** RaftKV's database over its snapshot, for values of several sizes, and a ratio that no estimate allows for. */
const RATIOS = [1.05, 1.2, 1.39, 1.66, 1.97, 4];

const STAGES = ["making", "offer", "transfer", "load"] as const;
const FAULTS = ["moveLeader", "removeLeader", "removeFollower", "killLeader", "killLagging", "killAll"] as const;

const TRANSFER_MS = 1_500;
const COST_WINDOW_MS = 10_000;

/** Returns the violated invariants. */
export async function runTightVolumes(seed: number): Promise<readonly string[]> {
  const scenario = new Scenario(seed);
  try {
    await scenario.run();
  } catch (error) {
    if (scenario.invariants.violations.length === 0) throw error; // A violation can make the rest of a run impossible.
  } finally {
    await scenario.cluster.close();
  }
  return scenario.invariants.violations;
}

class Scenario implements Surroundings {
  readonly cluster: Cluster;
  readonly random: Random;
  readonly layout: Layout;
  readonly invariants: Invariants;
  readonly #store: Store;
  readonly #all: readonly Member[];
  /** The members that have missed entries. */
  #lagging: readonly Member[] = [];
  /** The reply to the last acknowledged write. */
  #value = 0;

  constructor(seed: number) {
    this.random = seededRandom(seed);
    this.cluster = new Cluster(SIZES[seed % SIZES.length], seed);
    this.#store = STORES[seed % STORES.length];
    this.layout = { stateBytes: STATE_BYTES, snapshotBytes: STATE_BYTES / this.#pick(RATIOS), isDiscardable: false };
    this.invariants = new Invariants(this.cluster.clock, () => this.#all, this.layout);
    this.#all = [...this.cluster.members.keys()].map((id) => new Member(id, "memory", this));
  }

  diskChanged(member: Member): void {
    this.invariants.diskChanged(member);
  }

  stepped(member: Member, message: Message, after: Node): void {
    try {
      this.invariants.stepped(member, message, after);
    } catch (error) {
      this.invariants.violations.push(`A check has thrown, which the node would only log: ${error}`);
    }
  }

  async run(): Promise<void> {
    const startsCold = this.#all.length === 1 || this.random.next() < 0.3;
    if (!startsCold) { for (const member of this.#all) member.switchTo(this.#store); }
    await this.#start(this.#all);
    await this.#write(3);
    if (startsCold) await this.#startTogether();
    if (this.#all.length === 1) return;
    await this.#outage();
    for (let faults = 2 + this.#below(3); faults > 0 && this.#lagging.length > 0; faults--) {
      await this.#strike(this.#pick(FAULTS));
    }
    await this.#checkCost();
    if (this.random.next() < 0.5) await this.#shrink();
    for (const member of this.#lagging) await this.#provideRoom(member);
    await this.#checkData();
  }

  /** Every node has only a snapshot file, as after a restore from a backup or a change of the store. */
  async #startTogether(): Promise<void> {
    await this.cluster.clock.advance(500);
    for (const member of this.#all) await this.cluster.waitFor(member.node!.compact());
    for (const member of this.#all) await member.stop();
    for (const member of this.#all) {
      member.switchTo(this.#store);
      this.#leaveFree(member, 0.05 + 1.5 * this.random.next());
      this.diskChanged(member);
    }
    for (const member of this.#all) {
      if (this.random.next() < 0.5) this.cluster.clock.after(this.#below(600), () => member.kill());
      await this.#start([member]);
      await this.cluster.clock.advance(600);
    }
    await this.#restart(this.#all.filter(({ machine }) => machine === undefined));
    for (const member of this.#all) await this.#provideRoomToStart(member);
    await this.#checkData();
  }

  /** The room for a snapshot need not suffice for further writes, so all volumes are enlarged first. */
  async #checkData(): Promise<void> {
    for (const member of this.#all) member.disk.resize(AMPLE_BYTES);
    await this.cluster.clock.advance(2_000);
    await this.#write(1);
    for (const member of this.#members) await this.#provideRoom(member);
  }

  /** A minority misses entries that the others compact. Of two nodes, one becomes a learner for that. */
  async #outage(): Promise<void> {
    const { cluster } = this;
    const leader = await this.#leader();
    this.#lagging = this.#all.filter((member) => member !== leader).slice(this.#all.length === 5 ? -2 : -1);
    if (this.#all.length === 2) {
      await this.#change({ learners: new Map(this.#lagging.map(({ id }) => [id, `node-${id}`])) });
    }
    await cluster.clock.advance(1_500);
    for (const member of this.#lagging) await member.stop();
    await cluster.clock.advance(5_500); // Until then, the log is kept for them.
    await this.#write(3);
    for (const member of this.#all) {
      if (this.#lagging.includes(member)) this.#leaveFree(member, 0.1 + 1.6 * this.random.next() ** 2);
      else {
        await cluster.waitFor(member.node!.compact());
        // A leader on such a volume streams its snapshots.
        if (this.#store !== "memory" && this.random.next() < 0.25) this.#leaveFree(member, 0.6);
        // The next leader then has another snapshot.
        await this.#write(1);
      }
    }
    cluster.network.set({ snapshotBytesPerMs: this.layout.snapshotBytes / TRANSFER_MS });
    await this.#start(this.#lagging);
  }

  async #strike(fault: typeof FAULTS[number]): Promise<void> {
    const [target, stage] = [this.#pick(this.#lagging), this.#pick(STAGES)];
    // With just that much room, a snapshot that the fault leaves behind is in the way of the next.
    if (stage !== "offer" && this.random.next() < 0.4) this.#grantRequest(target);
    const [offers, loaded] = [target.offers.length, target.machine?.loadedChunks];
    const isReached = (): boolean => ({
      making: this.#all.some(({ isMaking }) => isMaking),
      offer: target.offers.length > offers,
      transfer: target.offers.at(-1)?.isAccepted === true,
      load: target.machine?.loadedChunks !== loaded,
    }[stage]);
    await this.cluster.clock.runUntil(isReached, 4_000);
    await this.cluster.clock.advance(this.#below(stage === "transfer" ? TRANSFER_MS : 500));
    const leader = await this.#leader();
    const follower = this.#members.find((member) => member !== leader && !this.#lagging.includes(member));
    if (fault === "killLeader") return await this.#crash([leader]);
    if (fault === "killLagging") return await this.#crash([target]);
    if (fault === "killAll") return await this.#crash(this.#members);
    if (follower === undefined) return await this.#change({ promote: [target.id] });
    if (fault === "moveLeader") return void await this.cluster.waitFor(leader.node!.transferLeadership(follower.id));
    // With two voters left, any later fault would stop the cluster for good reason.
    if (leader.reducer!.configuration.voters.length < 3) return;
    await this.#change({ remove: [fault === "removeLeader" ? leader.id : follower.id] });
  }

  async #change(changes: MemberChanges): Promise<void> {
    const { node, reducer } = await this.#leader();
    const staying = this.#all.filter(({ id }) =>
      reducer!.configuration.voters.includes(id) && !changes.remove?.includes(id)
    );
    const isHealthy = ({ value, node }: Member): boolean => node !== undefined && value === this.#value;
    const hasQuorum = changes.promote === undefined && 2 * staying.filter(isHealthy).length > staying.length;
    const outcome = await this.cluster.waitFor(node!.changeMembers(changes));
    const isRefused = E.isLeft(outcome) && outcome.left.type === "Rejected" && outcome.left.reason === "InvalidChange";
    this.invariants.expect(!(hasQuorum && isRefused), ALLOWS_CHANGES, JSON.stringify(changes));
    if (E.isLeft(outcome) && !isRefused) await this.cluster.clock.advance(5_000); // It may still take effect.
    const { members } = (await this.#leader()).reducer!.configuration;
    for (const id of changes.remove ?? []) {
      if (E.isRight(outcome) || !members.includes(id)) await this.#all[id - 1].stop();
    }
    this.#lagging = this.#lagging.filter((member) => this.#members.includes(member));
  }

  /** Writes continue meanwhile, so that the leader's snapshot becomes outdated. */
  async #checkCost(): Promise<void> {
    const { clock } = this.cluster;
    await clock.advance(8_000);
    const waiting = this.#lagging.filter((member) => member.node !== undefined && member.value < this.#value);
    for (const member of this.#lagging) this.invariants.checkLeftovers(member);
    if (waiting.length === 0) return;
    const peers = this.#members.filter((member) => !this.#lagging.includes(member));
    const workBytes = (): number => peers.reduce((sum, peer) => sum + peer.workBytes, 0);
    const offers = (): number => waiting.reduce((sum, member) => sum + member.offers.length, 0);
    const [bytesBefore, offersBefore] = [workBytes(), offers()];
    for (let ms = 0; ms < COST_WINDOW_MS; ms += 2_000) {
      void peers[0].node?.propose(0);
      await clock.advance(2_000);
    }
    const copies = Math.round((workBytes() - bytesBefore) / this.layout.snapshotBytes);
    const offered = offers() - offersBefore;
    // A series of offers that has just begun has six of them in this time. Without pauses, there are a hundred.
    const isCheap = offered <= 6 * waiting.length && copies <= 8 * waiting.length;
    this.invariants.expect(isCheap, COSTS_LITTLE, `${offered} offers and ${copies} snapshots' worth of work`);
  }

  /** Nearly all data is deleted by one command, which causes no compaction. */
  async #shrink(): Promise<void> {
    const waiting = this.#lagging.filter((member) => member.node !== undefined && member.value < this.#value);
    if (waiting.length === 0) return;
    const shrunk = { stateBytes: this.layout.stateBytes / 128, snapshotBytes: this.layout.snapshotBytes / 128 };
    for (const owner of [this, ...this.#all.flatMap(({ machine }) => machine ?? [])]) {
      Object.assign(owner.layout, shrunk);
    }
    await this.#write(1);
    // Only a new snapshot reveals the size of these states, and a node whose load has failed asks for the next one itself.
    const isSlow = this.#store === "memory" || this.#store === "unsized" ||
      waiting.some(({ log }) => log.includes("no room to load"));
    const isDone = (): boolean => waiting.every((member) => member.value >= this.#value);
    const hasCaughtUp = await this.cluster.clock.runUntil(isDone, isSlow ? 300_000 : 15_000);
    this.invariants.expect(
      hasCaughtUp,
      FITS_SHRUNK,
      `one of the nodes ${waiting.map(({ id }) => id)} is behind`,
    );
  }

  /** A running node's first request may precede any attempt to load, and is then only an estimate. */
  async #provideRoom(member: Member): Promise<void> {
    const isCurrent = (): boolean => member.node !== undefined && member.value >= this.#value;
    for (let requests = 0;; requests++) {
      await this.cluster.clock.runUntil(() => isCurrent() || member.hasFailed, 12_000);
      if (isCurrent()) return;
      // A user's state machine is never called again after its `restore` has thrown.
      const mayStop = !this.cluster.nodes.has(member.id) || this.#store === "own" || this.#store === "unsized";
      if (requests === 2 || (member.hasFailed && !mayStop) || !this.#grantRequest(member)) return this.#isStuck(member);
      if (member.hasFailed) await this.#start([member]);
      await this.#provideRoomToStart(member);
    }
  }

  /** A load that fails early cannot reveal a state of over twice the size of its snapshot. */
  async #provideRoomToStart(member: Member): Promise<void> {
    const maxRequests = this.layout.stateBytes > 2 * this.layout.snapshotBytes ? 2 : 1;
    for (let requests = 0; !this.cluster.nodes.has(member.id); requests++) {
      if (requests === maxRequests || !this.#grantRequest(member)) return this.#isStuck(member);
      await this.#start([member]);
    }
  }

  /** The node itself must delete the peers' snapshots that it does not use, so their space counts as free. */
  #grantRequest({ disk, requestedBytes, uninstalledBytes }: Member): boolean {
    if (requestedBytes === undefined) return false;
    disk.resize(Math.max(disk.space!("")!.totalBytes, disk.used() - uninstalledBytes + requestedBytes));
    return true;
  }

  #isStuck({ disk, id, log }: Member): never {
    const lastLines = log.trim().split("\n").slice(-3).join(" | ");
    this.invariants.expect(
      false,
      CATCHES_UP,
      `node ${id} has ${disk.list("data").filter((name) => /snap|part/.test(name))} and says "${lastLines}"`,
    );
    throw new Error(`Node ${id} is stuck.`);
  }

  async #crash(members: readonly Member[]): Promise<void> {
    for (const member of members) member.kill();
    await this.#restart(members);
  }

  async #restart(members: readonly Member[]): Promise<void> {
    for (const member of members) if (this.cluster.nodes.has(member.id)) await member.stop();
    this.cluster.network.healAll();
    await this.cluster.clock.advance(this.#below(3_000));
    await this.#start(members);
  }

  async #start(members: readonly Member[]): Promise<void> {
    for (const member of members) {
      this.invariants.started(member);
      await member.start();
    }
  }

  async #write(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const { node } = await this.#leader();
      const reply = await this.cluster.waitFor(node!.propose(1, { timeoutMs: 30_000 }));
      if (E.isLeft(reply)) throw new Error(`A write has failed: ${JSON.stringify(reply.left)}`);
      if (reply.right <= this.#value) throw new Error(`An acknowledged write is lost: ${reply.right}.`);
      this.#value = reply.right;
    }
    await this.cluster.clock.advance(200);
  }

  /** The members that have not been removed. */
  get #members(): readonly Member[] {
    return this.#all.filter(({ hasFailed, id }) => hasFailed || this.cluster.nodes.has(id));
  }

  /** If the quorum needs a node that has lost its room since a change, the operator provides that room. */
  async #leader(): Promise<Member> {
    const find = (): Member | undefined =>
      this.#all.find(({ node, reducer }) => node !== undefined && reducer?.role === "leader");
    if (!await this.cluster.clock.runUntil(() => find() !== undefined, 10_000)) {
      for (const member of this.#lagging) await this.#provideRoom(member);
      await this.cluster.clock.runUntil(() => find() !== undefined, 10_000);
    }
    const leader = find();
    if (leader === undefined) throw new Error("No leader was elected.");
    return leader;
  }

  #leaveFree({ disk }: Member, shareOfState: number): void {
    disk.resize(disk.used() + Math.floor(shareOfState * this.layout.stateBytes));
  }

  #below(limit: number): number {
    return Math.floor(this.random.next() * limit);
  }

  #pick<A>(choices: readonly A[]): A {
    return choices[this.#below(choices.length)];
  }
}
