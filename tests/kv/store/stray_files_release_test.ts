// No file of a user is deleted or taken for ours, in any directory of a node, a recording or a job.
//
// A seed fixes the choices, but real I/O decides which files exist when they are made. Every check holds for any timing.
import fs from "node:fs";
import { assert, assertEquals, assertGreater } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { kvStateMachine, memoryStore, type SqliteStore, sqliteStore } from "../../../effects/kv/mod.ts";
import { setStoreAside } from "../../../effects/kv/serve/set_store_aside.ts";
import { fileRecorder } from "../../../effects/recording/file_recorder.ts";
import { reasonOf } from "../../../effects/base/problem.ts";
import { directoryAbilities } from "../../../effects/runtime/storage/abilities.ts";
import {
  fileStorage,
  memoryNetwork,
  seededRandom,
  silentLogger,
  startJob,
  startNode,
  systemClock,
  systemDisk,
} from "../../../mod.ts";
import { bytes } from "../../support/bytes.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { releaseTest } from "../../support/tiers.ts";
import { isFullRun, times } from "../../support/times.ts";
import { set } from "./kv_support.ts";
import { StrayFiles } from "./stray_files.ts";

/** Keeps each test well within its time limit. */
const SEEDS_PER_TEST = 5;

/** Even a short run must meet these. Its second test has enough nodes with a database for that, whatever the timing. */
const HAZARDS = ["copy", "text", "empty", "client", "renamed", "restores", "starts without a record"];

/** One node with its log, its snapshots, a recording and, unless it keeps its state in memory, a database. */
class NodeLife {
  readonly #data = tempDirectory();
  readonly #strays: StrayFiles;
  readonly #isDurable: boolean;
  #id = 1;
  #acknowledged = 0;

  constructor(strays: StrayFiles) {
    this.#strays = strays;
    this.#isDurable = strays.pick([true, true, false]);
  }

  async run(): Promise<void> {
    for (let round = 0; round < 4; round++) {
      await this.#serve();
      this.#leaveStrays();
      if (this.#isDurable && this.#strays.pick([true, false])) await this.#restore();
    }
    await this.#serve();
    for (let round = 0; round < 2; round++) await this.#startOver();
    const former = ["raft/synced.removed-1", "kv.removed-1/lock"].map((name) => `${this.#data}/${name}`);
    assertEquals(former.filter((path) => fs.existsSync(path) && !this.#strays.has(path)), [], "superseded files");
  }

  #leaveStrays(): void {
    this.#strays.assertAllThere();
    for (const name of ["raft", "recording", ...this.#isDurable ? ["kv"] : []]) {
      this.#strays.leaveIn(`${this.#data}/${name}`);
    }
  }

  /** Starts the node, checks and adds writes, and stops it. */
  async #serve(): Promise<void> {
    const [clock, id] = [systemClock, this.#id]; // A sole voter waits for no timeout.
    const store = this.#isDurable ? await this.#openStore() : memoryStore();
    const disk = systemDisk(`${this.#data}/recording`);
    {
      await using opened = new AsyncDisposableStack();
      const isKilled = "crash" in store && this.#strays.pick([true, false]);
      opened.defer(() => isKilled ? (store as SqliteStore).crash() : store.close());
      const node = await startNode({
        ...{ id, cluster: { [id]: "a" }, clock, logger: silentLogger, requestTimeoutMs: 120_000 },
        compaction: { keep: 0 },
        storage: this.#storage,
        transport: memoryNetwork(clock, seededRandom(1)).transport("a"),
        stateMachine: kvStateMachine(store),
        recorder: fileRecorder({ disk, clock, maxBytes: 1 << 15 }),
      });
      opened.defer(() => node.close());
      right(await node.barrier());
      assertEquals(await store.count("default"), this.#acknowledged, "the number of acknowledged writes");
      for (let i = 0; i < 12; i++) {
        right(await node.propose(set(`key${this.#acknowledged++}`, "v".repeat(400))));
        if (this.#strays.pick([true, false, false, false])) await node.compact();
        if (i === 4) this.#leaveStrays();
      }
      assertEquals(store.get("default", bytes("key0")), O.some(bytes("v".repeat(400))));
    }
    this.#strays.assertAllThere();
  }

  get #storage() {
    return fileStorage(`${this.#data}/raft`, { segmentBytes: 2_048 });
  }

  /** Only a store without its record may refuse to start, and only beside a copy that has a checkpoint mark too. */
  async #openStore(): Promise<SqliteStore> {
    const folder = `${this.#data}/kv`;
    const isUpgrade = this.#strays.pick([true, false, false]);
    if (isUpgrade) {
      fs.rmSync(`${folder}/pairs-0.db-current`, { force: true });
      this.#strays.count("starts without a record");
    }
    for (;;) {
      const opened = await sqliteStore({ folder, quarantine: true });
      if (E.isRight(opened)) return opened.right;
      const named = opened.left.message.match(/\S+pairs-\d+\.db/g) ?? [];
      const copy = named.find((path) => this.#strays.has(`${path}-mark`));
      assert(isUpgrade && named.length === 2 && copy !== undefined, opened.left.message);
      this.#strays.assertAllThere();
      this.#strays.remove(copy);
      this.#strays.count("refusals");
    }
  }

  /** Loads the store's own snapshot, as it would a leader's. That may be killed halfway. */
  async #restore(): Promise<void> {
    const store = await this.#openStore();
    const [chunks, isKilled] = [await Array.fromAsync(store.snapshot()), this.#strays.pick([true, false, false])];
    const stream = async function* () {
      yield* chunks;
      if (isKilled) store.crash();
    };
    const { index, records } = store.durability;
    await store.restore(stream(), { index, records }).catch((error) => assert(isKilled, reasonOf(error)));
    await store.close();
    this.#strays.count("restores");
    this.#leaveStrays();
  }

  /** Sets the files aside as a removed member does, and continues under a new id. */
  async #startOver(): Promise<void> {
    const suffix = `.removed-${this.#id++}`;
    setStoreAside(this.#data, suffix);
    await directoryAbilities(this.#storage).setAside!({ suffix, peers: [], term: 0 });
    if (this.#isDurable) {
      this.#strays.moved(`${this.#data}/kv`, `${this.#data}/kv${suffix}`);
      this.#strays.copyDirectory(`${this.#data}/kv${suffix}`, `${this.#data}/kv.removed-2027010${this.#id}`);
    }
    this.#acknowledged = 0;
    await this.#serve();
  }
}

/** The directory of a job holds its lock and its log. */
async function runJob(strays: StrayFiles): Promise<void> {
  const parent = tempDirectory();
  const dataDir = `${parent}/local-job`;
  let [lastFence, firstIdentity] = [0, ""];
  for (let round = 0; round < 3; round++) {
    const started = Promise.withResolvers<number>();
    const job = startJob({ local: "job", dataDir: parent, logger: silentLogger }, (signal, fence) => {
      started.resolve(fence);
      return new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve()));
    });
    try {
      const fence = await Promise.race([started.promise, job.stopped.then(() => 0)]);
      assertGreater(fence, lastFence);
      lastFence = fence;
      strays.leaveIn(dataDir);
    } finally {
      await job.close();
    }
    const identity = JSON.stringify(O.toNullable(fileStorage(dataDir).peekIdentity!())?.incarnation);
    assertEquals(identity, firstIdentity ||= identity, "the job has kept its log");
    strays.assertAllThere();
    strays.leaveIn(dataDir);
  }
}

for (let first = 1; first <= times(200, 10); first += SEEDS_PER_TEST) {
  const last = first + SEEDS_PER_TEST - 1;
  releaseTest(
    `stray files survive a node, its recorder and a job, and are not used (seeds ${first} to ${last})`,
    async () => {
      const counts: Record<string, number> = {};
      const failures: string[] = [];
      for (let seed = first; seed <= last; seed++) {
        for (const run of [(strays: StrayFiles) => new NodeLife(strays).run(), runJob]) {
          await run(new StrayFiles(seededRandom(seed), counts))
            .catch((error) => failures.push(`Seed ${seed}: ${reasonOf(error)}`));
        }
      }
      assertEquals(failures, []);
      for (const hazard of last === 2 * SEEDS_PER_TEST ? HAZARDS : []) assertGreater(counts[hazard] ?? 0, 0, hazard);
      if (isFullRun) console.log(JSON.stringify(counts));
    },
  );
}
