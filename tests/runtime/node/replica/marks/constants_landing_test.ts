// A snapshot cannot keep an object's identity with a constant of the program. So replicas that have restored different
// snapshots share different objects, and encode equal states and replies as different bytes.
import { assertEquals } from "@std/assert";
import * as t from "io-ts";
import { equalReplies } from "../../../../../effects/machine/marks/comparable_reply.ts";
import * as raft from "../../../../../mod.ts";
import { right } from "../../../../support/either.ts";

const IDS = [1, 2, 3];
const NO_TAGS: readonly string[] = [];

type Users = Readonly<Record<string, object>>;

for (const [variant, fields] of Object.entries({ "JSON": {}, "other values": { since: new Date(0) } })) {
  for (const hasDigest of [false, true]) {
    Deno.test(`a constant among ${variant} raises no alarm ${hasDigest ? "with" : "without"} a digest`, async () => {
      const [clock, random] = [new raft.SimulatedClock(), raft.seededRandom(1)];
      const network = raft.memoryNetwork(clock, random);
      const storages = IDS.map(() => raft.fileStorage("data", { disk: raft.memoryDisk(), clock }));
      const problems: string[] = [];
      const start = (id: number) => {
        const machine = raft.stateMachineOf({
          initial: {} as Users,
          apply(users, name: string): [Users, Users] {
            const next = { ...users, [name]: { ...fields, tags: NO_TAGS } };
            return [next, next];
          },
        });
        return clock.waitFor(raft.startNode({
          id,
          cluster: { 1: "n:1", 2: "n:2", 3: "n:3" },
          storage: storages[id - 1],
          transport: network.transport(`n:${id}`),
          stateMachine: hasDigest ? { ...machine, digest: () => raft.digestOf(machine.snapshot()) } : machine,
          logger: { log: (level, message) => void (level === "error" && problems.push(message)) },
          integrityCheckMs: 6_000,
          clock,
          random,
        }));
      };
      const nodes = [await start(1), await start(2), await start(3)];
      const add = async (id: number, name: string) =>
        right(await clock.waitFor(nodes[id - 1].propose(name, { idempotencyKey: name })));

      for (const id of IDS) {
        await add(id, `user ${id}`);
        await clock.waitFor(nodes[id - 1].compact());
      }
      const reply = await add(1, "retried");
      for (const id of IDS) {
        await clock.advance(500);
        await clock.waitFor(nodes[id - 1].close());
        nodes[id - 1] = await start(id);
        assertEquals(await add(id, "retried"), reply);
      }
      for (const id of IDS) {
        await add(id, `later ${id}`);
        await clock.advance(2_000);
      }
      await clock.waitFor(Promise.all(nodes.map((node) => node.close())));
      assertEquals(problems, []);
    });
  }
}

Deno.test("replies are compared by value, also if they have a cycle or unfold to a huge tree", () => {
  const { encode } = raft.valueCodec(t.unknown);
  const isEqual = (a: unknown, b: unknown) => equalReplies(encode(a), encode(b));
  assertEquals(isEqual({ a: NO_TAGS, b: NO_TAGS, c: undefined, d: -0 }, { a: [], b: [], d: 0 }), true);
  const kinds: readonly ((n: number) => unknown)[] = [
    (n) => ({ n, none: undefined }),
    (n) => new Date(n),
    (n) => ((cycle) => Object.assign(cycle, { cycle }))({ n }),
    (n) => Array.from({ length: 50 }).reduce((half) => [half, half], n),
  ];
  for (const create of kinds) assertEquals(isEqual(create(1), create(2)), false);
  const foreign = new TextEncoder().encode("RFV1\nof another codec");
  assertEquals([equalReplies(foreign, foreign), equalReplies(foreign, foreign.subarray(0, -1))], [true, false]);
});
