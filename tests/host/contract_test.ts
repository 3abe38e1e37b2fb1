// Each of these rules of the contract for hosts is needed: without it, correct reducers elect two leaders in one term or
// report a lost change as done. `tests/core/properties/host_duties_test.ts` has the rules on timing and snapshots.
import { assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as raft from "../../core/mod.ts";
import { foldPersists, peerMessageFor, type Persist } from "../../effects/host/mod.ts";
import { Message, Node } from "../../effects/logs/public.ts";
import { bootHost, drainHost, EMPTY_DISK, type Host, runEffects, tell } from "../../effects/host/pure_host.ts";
import { right } from "../support/either.ts";

const FIRST = { index: 0, term: 0, configuration: raft.ofVoters(1, 2, 3) };

/** Five nodes, of which three are voters. Each host keeps the contract, unless a test interferes. */
class Cluster {
  readonly hosts = new Map<number, Host>();
  readonly persists = new Map<number, Persist[]>();
  network: raft.PeerMessage[] = [];
  /** The nodes that veto every membership change. */
  vetoing: readonly number[] = [];

  constructor() {
    for (const id of [1, 2, 3, 4, 5]) this.restart(id, EMPTY_DISK);
  }

  node(id: number): raft.Node {
    return this.hosts.get(id)!.node;
  }

  restart(id: number, disk: Host["disk"]): void {
    const [host, outbox] = right(bootHost({ id, options: raft.DEFAULT_OPTIONS }, disk, FIRST));
    this.#finish(runEffects(host, outbox));
  }

  give(id: number, message: raft.Message): readonly raft.Effect[] {
    return this.#finish(tell(this.hosts.get(id)!, message, this.#step));
  }

  /** Delivers the messages among these nodes until `isDone`, and loses all others. */
  settle(ids: readonly number[], isDone = () => false): void {
    for (let message; !isDone() && (message = this.network.shift());) {
      if (ids.includes(message.from) && ids.includes(message.to)) this.give(message.to, message);
    }
    this.network = [];
  }

  /** Lets `id` campaign among these nodes, and stops as soon as it leads. */
  campaign(id: number, among: readonly number[]): void {
    this.give(id, { type: "Campaign" });
    this.settle([id, ...among], () => this.node(id).role === "leader");
  }

  leadersOf(term: number): number[] {
    return [...this.hosts.keys()].filter((id) => this.node(id).role === "leader" && this.node(id).term === term);
  }

  readonly #step: typeof raft.step = (node, message) => {
    const isVetoed = message.type === "ApplyConfChange" && this.vetoing.includes(node.id);
    const stepped = raft.step(node, isVetoed ? { ...message, change: raft.NO_CHANGE } : message);
    const writes = stepped[1].filter((effect) => effect.type === "Persist");
    this.persists.set(node.id, [...this.persists.get(node.id) ?? [], ...writes]);
    return stepped;
  };

  #finish(first: Parameters<typeof drainHost>[0]): readonly raft.Effect[] {
    const [host, sent, notices] = drainHost(first, this.#step);
    this.hosts.set(host.id, host);
    this.network.push(...sent as raft.PeerMessage[]);
    return notices;
  }
}

function adding(id: number): raft.Propose {
  const entry = raft.proposeConfChange({ ...raft.NO_CHANGE, changes: [{ type: "addNode", id }] });
  return { type: "Propose", ticket: id, entries: [entry] };
}

/** Node 1 leads term 1, and adds nodes 4 and 5 while only `present` receive messages. */
function grow(cluster: Cluster, present: readonly number[]): void {
  cluster.give(1, { type: "Campaign" });
  cluster.settle([1, 2, 3]);
  for (const id of [4, 5]) {
    cluster.give(1, adding(id));
    cluster.settle(present);
  }
}

describe("A node that stores two membership changes in one write, and restarts", () => {
  function leadersAfter(stored: (before: raft.HardState, after: raft.HardState) => raft.HardState): number[] {
    const cluster = new Cluster();
    grow(cluster, [1, 3, 4, 5]);
    const before = cluster.hosts.get(2)!.disk.hardState!;
    cluster.give(1, { type: "Beat" });
    cluster.settle([1, 2], () => cluster.node(2).log.lastIndex === 3);
    const { disk } = cluster.hosts.get(2)!;
    cluster.restart(2, { ...disk, hardState: stored(before, disk.hardState!) });
    cluster.campaign(2, [3]);
    cluster.campaign(4, [1, 5]);
    return cluster.leadersOf(2);
  }

  it("needs a majority of the new voters", () => assertEquals(leadersAfter((_, after) => after), [4]));

  it("becomes a second leader if the write stored its entries without its hard state", () => {
    assertEquals(leadersAfter((before) => before), [2, 4]);
  });

  it("becomes a second leader if the host does not store the commit index", () => {
    assertEquals(leadersAfter((_, after) => ({ ...after, commit: 0 })), [2, 4]);
  });
});

describe("On a channel that delivers every message to every node, one vote", () => {
  function leadersWith(decoderFor: (id: number) => typeof Message | ReturnType<typeof peerMessageFor>): number[] {
    const cluster = new Cluster();
    for (const id of [1, 2]) cluster.give(id, { type: "Campaign" });
    const request = cluster.network.find(({ from, to }) => from === 1 && to === 3)!;
    cluster.network = [];
    cluster.give(3, request);
    const vote = Message.encode(cluster.network[0]);
    for (const id of [1, 2]) {
      const decoded: E.Either<unknown, raft.Message> = decoderFor(id).decode(vote);
      if (E.isRight(decoded)) cluster.give(id, decoded.right);
    }
    return cluster.leadersOf(1);
  }

  it("elects one leader if the hosts check its addressee", () => assertEquals(leadersWith(peerMessageFor), [1]));
  it("elects two leaders if they do not", () => assertEquals(leadersWith(() => Message), [1, 2]));
});

describe("Vetoes of two membership changes", () => {
  function leadersWith(vetoing: readonly number[]): number[] {
    const cluster = new Cluster();
    cluster.vetoing = vetoing;
    grow(cluster, [1, 2, 3, 4, 5]);
    cluster.campaign(2, [3]);
    cluster.campaign(4, [1, 5]);
    return cluster.leadersOf(2);
  }

  it("leave one leader if all nodes decide alike", () => {
    assertEquals([leadersWith([]), leadersWith([1, 2, 3, 4, 5])], [[4], [2]]);
  });

  it("give two leaders if only one node vetoes", () => assertEquals(leadersWith([2]), [2, 4]));
});

describe("A node that restarts with its log but without its hard state", () => {
  /** Node 3 has entry 1, and has elected node 2 in term 2. */
  function afterSecondElection(): Cluster {
    const cluster = new Cluster();
    cluster.give(1, { type: "Campaign" });
    cluster.settle([1, 2, 3]);
    cluster.restart(1, cluster.hosts.get(1)!.disk);
    cluster.campaign(2, [3]);
    return cluster;
  }

  it("votes again, and elects a second leader", () => {
    const cluster = afterSecondElection();
    cluster.restart(3, { ...cluster.hosts.get(3)!.disk, hardState: null });
    cluster.campaign(1, [3]);
    assertEquals(cluster.leadersOf(2), [1, 2]);
  });

  it("does not get past foldPersists", () => {
    const persists = afterSecondElection().persists.get(3)!;
    const logOnly = persists.map((persist) => ({ ...persist, hardState: O.none }));
    assertEquals([persists, logOnly].map((stored) => E.isRight(foldPersists([1, 2, 3], stored))), [true, false]);
  });
});

Deno.test("a dropped membership change is Appended and applied in its term, so only Rejected shows that it failed", () => {
  const cluster = new Cluster();
  cluster.give(1, { type: "Campaign" });
  cluster.settle([1, 2, 3]);
  cluster.give(1, adding(4));
  assertEquals(cluster.give(1, adding(5)), [
    { type: "Appended", ticket: 5, first: 3, count: 1 },
    { type: "Rejected", ticket: O.some(5), reason: "ConfChangePending" },
  ]);
  cluster.settle([1, 2, 3, 4, 5]);
  const { applied, configuration, log } = cluster.node(1);
  assertEquals([applied, log.termAt(3), configuration.voters], [3, 1, [1, 2, 3, 4]]);
});

Deno.test("a state survives the Node codec, but not structuredClone", () => {
  const node = new Cluster().node(1);
  assertEquals(raft.step(right(Node.decode(Node.encode(node))), { type: "Campaign" })[0].term, 1);
  assertThrows(() => raft.step(structuredClone(node), { type: "Campaign" }), TypeError);
});
