/** The storages and the messages of released hosts give the same nodes, with JSON, binary codecs or no machine. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import type * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { openFile } from "../../docs/examples/host/file_storage.ts";
import { openSqlite } from "../../docs/examples/host/sqlite_storage.ts";
import { openFileStorage } from "../../effects/host/file/mod.ts";
import {
  type HostMachine,
  type HostStorage,
  type HostWrite,
  memoryHostStorage,
  type RunningHost,
  startHost,
  type StartHostOptions,
} from "../../effects/host/mod.ts";
import { seededRandom, SimulatedClock } from "../../mod.ts";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { HostCluster } from "../host/host_cluster.ts";
import { captureWarnings } from "../host/sole_host.ts";
import { withStored } from "./archive.ts";
import { binary } from "./binary_codec.ts";

type List = readonly { readonly index: number; readonly command: unknown }[];
type Host = RunningHost<List, unknown, null>;

interface StoredCluster {
  /** What each node recovers by itself. */
  readonly nodes: Record<string, unknown>;
  /** The members once the joint change has ended. */
  readonly members: { readonly voters: readonly number[]; readonly learners: readonly number[] };
  readonly state: List | null;
}

const FIRST_VOTERS = [10, 2, 1];

const LIST: HostMachine<List, unknown, null> = {
  initial: [],
  apply: (list, command, index) => [[...list, { index, command }], null],
};

const MACHINES: Record<string, typeof LIST | undefined> = {
  json: LIST,
  bytes: { ...LIST, commandCodec: binary(), stateCodec: binary() },
  none: undefined,
};

function factsOf({ node: { applied, commit, configuration, log, term, vote }, state }: Host): unknown {
  const { autoLeave, learners, learnersNext, voters, votersOutgoing } = configuration;
  const members = { autoLeave, learners, learnersNext, voters, votersOutgoing };
  return { term, vote: O.toNullable(vote), commit, applied, last: log.lastIndex, state: state ?? null, members };
}

/** Hosts on real storages. Simulated time stands still during a write, so a slow disk changes nothing. */
class Hosts implements AsyncDisposable {
  readonly running = new Map<number, Host>();
  isConnected = false;
  readonly #clock = new SimulatedClock();
  readonly #writes = new Set<Promise<unknown>>();

  constructor(readonly machine: string, readonly open: (id: number) => HostStorage | Promise<HostStorage>) {}

  async start(id: number, other: Partial<Pick<StartHostOptions, "id" | "voters" | "send">> = {}): Promise<Host> {
    const storage = await this.open(id);
    const host: Host = await startHost({
      ...{ id, voters: FIRST_VOTERS, machine: MACHINES[this.machine], clock: this.#clock, random: seededRandom(id) },
      storage: {
        read: () => storage.read(),
        write: (write) => {
          const written = Promise.resolve(storage.write(write));
          this.#writes.add(written);
          return written;
        },
        close: () => storage.close?.(),
      },
      send: (to, message) => this.isConnected && this.#clock.after(1, () => this.running.get(to)?.receive(message)),
      ...other,
    });
    this.running.set(id, host);
    await this.advance(0);
    return host;
  }

  async advance(ms: number): Promise<void> {
    await this.#clock.advance(ms);
    for (const written of this.#writes) {
      await written;
      this.#writes.delete(written);
      await this.#clock.advance(0);
    }
  }

  async until(condition: () => boolean): Promise<void> {
    for (let steps = 0; !condition(); steps++) {
      assert(steps < 3_000, `not reached: ${condition}`);
      await this.advance(20);
    }
  }

  async result<A>(request: Promise<E.Either<unknown, A>>): Promise<A> {
    let hasEnded = false;
    void request.then(() => hasEnded = true);
    await this.until(() => hasEnded);
    return right(await request);
  }

  /** Waits until the `members` have applied the whole log of a leader that has ended the joint change. */
  async catchUp(members: readonly number[]): Promise<Host> {
    const hosts = [...this.running.values()].filter(({ id }) => members.includes(id));
    const isReady = ({ node }: Host): boolean =>
      node.role === "leader" && node.configuration.votersOutgoing.length === 0 &&
      hosts.every((other) => other.node.applied === node.log.lastIndex);
    await this.until(() => hosts.some(isReady));
    return hosts.filter(isReady)[0];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.running.values()].map((host) => host.close()));
    this.running.clear();
  }
}

const EXAMPLES = { archive: "0a73b7c5/started-storages", machines: Object.keys(MACHINES) };
const FILES = { archive: "dc0ae562/started-files", open: openFileStorage, extension: "jsonl" };
const STORAGES = {
  file: { ...EXAMPLES, open: openFile, extension: "jsonl" },
  sqlite: { ...EXAMPLES, open: openSqlite, extension: "db" },
  locked: { ...FILES, machines: Object.keys(MACHINES) },
  mixed: { ...FILES, machines: ["json"] },
};

for (const [kind, { archive, extension, machines, open }] of Object.entries(STORAGES)) {
  for (const machine of machines) {
    const name = `${kind}-${machine}`;
    landingTest(
      `the cluster ${name} in ${archive} recovers, ends its change, and restarts`,
      () =>
        withStored<Record<string, StoredCluster>>(`${archive}.tar.br`, async (folder, clusters) => {
          const { members: { learners, voters }, nodes, state } = clusters[name];
          await using hosts = new Hosts(
            machine,
            (id) => open(`${folder}/${name}/node-${id}.${extension}`, { isNew: false }),
          );
          for (const other of [{ id: 3 }, { voters: [1, 2] }]) {
            await assertRejects(() => hosts.start(1, other), Error, "id 1, voters 1,2,10");
          }
          const ids = Object.keys(nodes).map(Number);
          for (const id of ids) {
            assertEquals(factsOf(await hosts.start(id)), nodes[id], `node ${id}`);
          }

          hosts.isConnected = true;
          const members = [...voters, ...learners];
          const leader = await hosts.catchUp(members);
          if (state !== null) await hosts.result(leader.propose("new"));
          const expected = state === null ? undefined : [...state, { index: leader.node.applied, command: "new" }];
          await hosts.result(leader.takeSnapshot());
          await hosts[Symbol.asyncDispose]();

          for (const id of ids) await hosts.start(id);
          const { configuration } = (await hosts.catchUp(members)).node;
          assertEquals([configuration.voters, configuration.learners], [voters, learners]);
          for (const id of members) assertEquals(hosts.running.get(id)?.state, expected, `node ${id}`);
        }),
    );
  }
}

landingTest(
  "a new host reaches a learner's state from the messages that hosts of 0a73b7c5 have sent it",
  () =>
    withStored<{ receivers: Record<string, { id: number; facts: unknown }> }>(
      "0a73b7c5/peers-started.tar.br",
      async (folder, { receivers }) => {
        for (const [machine, { facts, id }] of Object.entries(receivers)) {
          await using hosts = new Hosts(machine, () => memoryHostStorage());
          const host = await hosts.start(id);
          for (const line of (await Deno.readTextFile(`${folder}/received-${machine}.jsonl`)).trim().split("\n")) {
            assert(host.receive(JSON.parse(line)), line);
            await hosts.advance(0);
          }
          assertEquals(factsOf(host), facts, machine);
        }
      },
    ),
);

interface StoredFiles {
  /** The range of `writes` that each file holds, or null if it is damaged. */
  readonly files: Record<string, readonly [from: number, to: number] | null>;
  readonly writes: readonly HostWrite[];
  /** A write that appends. */
  readonly next?: HostWrite;
}

for (const archive of ["dc0ae562/lines-checked", "396d303d/lines-tolerated"]) {
  landingTest(
    `the files of openFileStorage in ${archive} keep their writes, and damaged ones stay unchanged`,
    () =>
      withStored<StoredFiles>(`${archive}.tar.br`, async (folder, { files, writes, next = writes[0] }) => {
        using _ = captureWarnings();
        for (const [name, range] of Object.entries(files)) {
          const path = `${folder}/${name}`;
          const bytes = Deno.readFileSync(path);
          const storage = await openFileStorage(path, { isNew: false });
          if (range === null) {
            await assertRejects(async () => await storage.read(), Error, "is damaged");
            assertEquals(Deno.readFileSync(path), bytes, name);
          } else {
            // dc0ae562 dropped a whole write without its line break, which was a fault.
            const expected = writes.slice(range[0], range[1] + Number(name === "torn-line-break"));
            assertEquals(await storage.read(), expected, name);
            await storage.write(next);
            assertEquals(await storage.read(), [...expected, next], name);
          }
          storage.close();
        }
      }),
  );
}

/** The indexes in a response count from the leader's last entry before the request. */
interface Exchange {
  readonly request: object;
  readonly responses: readonly { readonly answer?: number; readonly index?: number }[];
  readonly outcomes: readonly unknown[];
}

landingTest(
  "a leader answers the forwarded requests of dc0ae562 as that release did, also when they repeat",
  () =>
    withStored<Record<string, { proposed: Exchange; read: Exchange }>>(
      "dc0ae562/batches-forwarded.tar.br",
      async (_, stored) => {
        for (const [codec, { proposed, read }] of Object.entries(stored)) {
          const machine: HostMachine<string, string, number> = {
            initial: "[]",
            apply: (json, command) => [JSON.stringify([...JSON.parse(json), command]), 0],
            commandCodec: codec === "bytes" ? binary() : undefined,
          };
          await using cluster = await HostCluster.ledBy1([1, 2], { forward: true, machine });
          const leader = cluster.host(1);
          for (const [field, { request, responses }] of [["answer", proposed], ["index", read]] as const) {
            const { log: { lastIndex }, term } = leader.node;
            for (const response of responses) {
              cluster.sent.length = 0;
              assert(leader.receive({ ...request, term }), JSON.stringify(request));
              await cluster.clock.advance(50);
              const answers: unknown = cluster.sent.filter(({ type }) => type.endsWith("BatchResponse"))
                .map(({ keepsValues: _, storageIds: __, ...known }) => known); // that release drops these fields
              assertEquals(answers, [{ ...response, term, [field]: lastIndex + response[field]! }]);
            }
          }
          assertEquals([JSON.parse(leader.state)], read.outcomes);
        }
      },
    ),
);

landingTest(
  "a host answers the parts of 396d303d as that release did, and reaches the same state",
  () =>
    withStored<Record<string, unknown>>("396d303d/transfers-received.tar.br", async (folder, stored) => {
      for (const [machine, expected] of Object.entries(stored)) {
        await using hosts = new Hosts(machine, () => memoryHostStorage());
        const sent: { type: string }[] = [];
        const host = await hosts.start(4, { send: (_, json) => sent.push(json as { type: string }) });
        for (const json of JSON.parse(Deno.readTextFileSync(`${folder}/${machine}.json`))) {
          assert(host.receive(json), JSON.stringify(json));
          await hosts.advance(0);
        }
        const responses = sent.filter(({ type }) => type === "PartResponse");
        assertEquals({ responses, facts: factsOf(host) }, expected, machine);
      }
    }),
);
