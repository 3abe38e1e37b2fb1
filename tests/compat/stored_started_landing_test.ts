/** The storages and the messages of `startHost` of 0a73b7c5 give the same nodes, with JSON, binary codecs or no machine. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { openFile } from "../../docs/examples/host/file_storage.ts";
import { openSqlite } from "../../docs/examples/host/sqlite_storage.ts";
import {
  type HostMachine,
  type HostStorage,
  memoryHostStorage,
  type RunningHost,
  startHost,
} from "../../effects/host/mod.ts";
import { type Codec, seededRandom, SimulatedClock } from "../../mod.ts";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { withStored } from "./archive.ts";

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

/** JSON after a byte that is invalid in UTF-8, so that a write holds it as Base64. */
function binary<A>(): Codec<A> {
  return {
    encode: (value) => Uint8Array.of(0xff, ...new TextEncoder().encode(JSON.stringify(value))),
    decode: (bytes) =>
      bytes[0] === 0xff ? E.right(JSON.parse(new TextDecoder().decode(bytes.subarray(1)))) : E.left("other bytes"),
  };
}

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

  async start(id: number, other: { id?: number; voters?: number[] } = {}): Promise<Host> {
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

for (const kind of ["file", "sqlite"]) {
  for (const machine of Object.keys(MACHINES)) {
    const name = `${kind}-${machine}`;
    landingTest(
      `the cluster ${name} of startHost of 0a73b7c5 recovers, ends its change, and restarts`,
      () =>
        withStored<Record<string, StoredCluster>>("0a73b7c5/started-storages.tar.br", async (folder, clusters) => {
          const { members: { learners, voters }, nodes, state } = clusters[name];
          const [open, extension] = kind === "file" ? [openFile, "jsonl"] : [openSqlite, "db"];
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
