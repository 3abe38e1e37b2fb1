/** The data directories, recordings and message logs that programs wrote with bbe6f08 and later open completely. */
import { assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { main } from "../../effects/cli.ts";
import { CapturedOutput } from "../cli/captured_output.ts";
import { foldLog } from "../../effects/logs/public.ts";
import { wait } from "../../effects/base/clock/clock.ts";
import { startTieBreaker } from "../../effects/embedded/replicate/tie_breaker.ts";
import {
  fileStorage,
  jsonCodec,
  type Logger,
  memoryNetwork,
  type NodeSettings,
  replicate,
  type ReplicatedStore,
  type ReplicateOptions,
  runOnLeader,
  seededRandom,
  silentLogger,
  SimulatedClock,
  startNode,
  type StateMachine,
} from "../../mod.ts";
import { bytes } from "../support/bytes.ts";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { runDeno } from "../support/process.ts";
import { whileAdvancing } from "../support/time.ts";
import { withStored } from "./archive.ts";
import { waitFor } from "../support/wait.ts";

const IDS = [1, 2, 3];

type Line = readonly [text: string, time: number];

interface StoredDiary {
  readonly lines: readonly Line[];
  readonly keyed: readonly { readonly key: string; readonly reply: number }[];
}

// In `library-repairing`, two logs were being repaired, and each lacks an entry that the third node does not have.
const LIBRARIES = [
  ...["bbe6f08/library", "660a114/library", "9c287ce6/library", "9c287ce6/library-repairing"],
  ...["ec0f4964/library", "ec0f4964/library-repairing", "247f0fe0/library", "247f0fe0/library-repairing"],
  ...["215da8bc/library", "215da8bc/library-repairing", "8c39b64a/library"],
];

for (const name of LIBRARIES) {
  landingTest(
    `the state machine ${name} gets its commands, their times and its idempotency keys back`,
    () =>
      withStored<StoredDiary>(
        `${name}.tar.br`,
        (folder, { keyed, lines }) =>
          withNetwork(async (settingsAt, opened) => {
            const cluster: Record<number, string> = { 1: "one", 2: "two", 3: "three" };
            const nodes = await Promise.all(IDS.map((id) => {
              const storage = fileStorage(`${folder}/${id}`);
              return startNode({ ...settingsAt(cluster[id]), id, cluster, storage, stateMachine: diary() });
            }));
            for (const node of nodes) opened.defer(() => node.close());
            for (const { key, reply } of keyed) {
              assertEquals(right(await nodes[0].propose("once", { idempotencyKey: key })), reply, key);
            }
            for (const node of nodes) assertEquals(right(await node.read(null)), lines, `node ${node.id}`);
          }),
      ),
  );
}

for (const release of ["bbe6f08", "660a114", "9c287ce6", "ec0f4964", "247f0fe0", "215da8bc", "8c39b64a"]) {
  landingTest(
    `a recording of ${release} replays, and says why a node stopped`,
    () =>
      withStored<{ readonly total: Record<string, unknown>; readonly why: string }>(
        `${release}/recordings-stopped.tar.br`,
        async (folder, { total, why }) => {
          for (const form of ["binary", "jsonl"]) {
            const replayed = JSON.parse(await run("replay", "--json", "--unfinished", `${folder}/${form}`));
            assertEquals(replayed.differences, 0, form);
            assertEquals(replayed.total, { ...replayed.total, ...total }, form);
            assertStringIncludes(await run("explain", `${folder}/${form}`), why);
          }
        },
      ),
  );
}

// `rare` has a probation, a resignation and a commit notice. `early` has elections without a tick, and a waived lease.
// `checked` has messages that no correct peer sends.
const RECORDINGS = [
  ...["ec0f4964/recordings-rare", "247f0fe0/recordings-rare", "247f0fe0/recordings-early"],
  ...["215da8bc/recordings-early", "215da8bc/recordings-reasons", "8c39b64a/recordings-short-lease"],
  ...["abd4f89d/recordings-long-timeout", "a8840fe6/recordings-checked", "ae84c822/recordings-forked"],
];

for (const name of RECORDINGS) {
  landingTest(
    `the recording ${name} replays`,
    () =>
      withStored<{ readonly total: Record<string, unknown>; readonly forms?: readonly string[] }>(
        `${name}.tar.br`,
        async (folder, { forms = ["binary", "jsonl"], total }) => {
          for (const form of forms) {
            const replayed = JSON.parse(await run("replay", "--json", `${folder}/${form}`));
            assertEquals([replayed.differences, replayed.total], [0, { ...replayed.total, ...total }], form);
          }
        },
      ),
  );
}

interface StoredQuickstart {
  readonly state: readonly unknown[];
  readonly fence: number;
  /** Of the three stores, then of the three jobs. */
  readonly clusterIds: string[];
}

// 9c287ce6 continued the directories of 660a114 in `quickstart-upgraded`, so one log has both actions and changes.
// `quickstart-unwritten` holds only an initial state, and `quickstart-recovered` the same after `recover`.
const QUICKSTARTS = [
  ...["660a114/quickstart", "9c287ce6/quickstart", "9c287ce6/quickstart-upgraded"],
  ...["", "-upgraded", "-unwritten", "-recovered"].map((kind) => `ec0f4964/quickstart${kind}`),
  ...["", "-upgraded", "-unwritten", "-recovered"].map((kind) => `247f0fe0/quickstart${kind}`),
  ...["215da8bc/quickstart", "215da8bc/quickstart-upgraded", "8c39b64a/quickstart", "8c39b64a/quickstart-upgraded"],
  "a8840fe6/quickstart",
];

for (const name of QUICKSTARTS) {
  landingTest(
    `replicate gets the state of ${name} back, and the fence of runOnLeader increases`,
    () =>
      withStored<StoredQuickstart>(
        `${name}.tar.br`,
        (folder, { clusterIds, fence, state }) =>
          withNetwork(async (settingsAt, opened) => {
            const options = (kind: string, base: number, id: number) => {
              const cluster = IDS.map((id) => `127.0.0.1:${base + id}`);
              const dataDir = `${folder}/raftfold-data/${kind}-${id}-${base + id}`;
              return { ...settingsAt(cluster[id - 1]), id, address: cluster[id - 1], cluster, dataDir };
            };
            const reducer = (list: readonly unknown[], { add }: { readonly add?: unknown }): readonly unknown[] => {
              if (add === undefined) throw new Error("nothing to add");
              return [...list, add];
            };
            const newFence = Promise.withResolvers<number>();
            const stores = await Promise.all(IDS.map((id) => replicate(options("store", 21_400, id), reducer, [])));
            const jobs = await Promise.all(
              IDS.map((id) => runOnLeader(options("job", 21_410, id), (_, fence) => newFence.resolve(fence))),
            );
            for (const member of [...stores, ...jobs]) opened.use(member);

            for (const store of stores) assertEquals(await store.read(), state, `node ${store.node.id}`);
            assertEquals(await stores[0].dispatch({ add: "new" }), [...state, "new"]);
            assertGreater(await newFence.promise, fence);
            assertEquals([...stores, ...jobs].map(({ node }) => node.status().clusterId), clusterIds);
          }),
      ),
  );
}

interface StoredJob {
  /** Absent for `runOnLeader`. */
  readonly state?: readonly string[];
  readonly fence: number;
  /** Absent for a backup. */
  readonly clusterId?: string;
  readonly tieBreaker?: number;
  /** How many runs had lost their process at `date`. */
  readonly lostRuns?: number;
  readonly date?: number;
}

// `raftfold restore` wrote the directories of `job-restored`. In `job-grown`, process 2 has left a premature cluster,
// and process 3 has only recorded that it gives way.
const JOBS = [
  ...["store", "alone", "store-backup", "alone-backup", "restored", "grown"].map((kind) => `247f0fe0/job-${kind}`),
  ...["store", "alone", "store-backup", "ephemeral-backup", "grown"].map((kind) => `215da8bc/job-${kind}`),
  ...["store", "alone", "restored", "crashed"].map((kind) => `8c39b64a/job-${kind}`),
  ...["store", "alone", "ephemeral"].map((kind) => `8c39b64a/job-${kind}-backup`),
];

for (const name of JOBS) {
  landingTest(
    `the job of ${name} gets its state back, and a higher fence`,
    () =>
      withStored<StoredJob>(
        `${name}.tar.br`,
        async (folder, { clusterId, date, fence, lostRuns, state, tieBreaker }) => {
          const cluster = IDS.map((id) => `127.0.0.1:${21_400 + id}`);
          const list = cluster.map((address, i) => `${i + 1}=${address}`).join(",");
          for (const id of clusterId === undefined ? IDS : []) {
            const options = ["--new-cluster", "--id", `${id}`, "--cluster", list, "--data", `${folder}/${id}`];
            await run("restore", `${folder}/backup`, ...options);
          }
          await withNetwork(async (settingsAt, opened) => {
            const started = Promise.withResolvers<readonly [fence: number, state: unknown]>();
            const job = (_: AbortSignal, fence: number, store?: { readonly state: unknown }): void =>
              started.resolve([fence, store?.state]);
            const members = await Promise.all(cluster.map(async (address, i) => {
              const options = { ...settingsAt(address), id: i + 1, address, cluster, dataDir: `${folder}/${i + 1}` };
              if (options.id === tieBreaker) return opened.use(await startTieBreaker(options));
              if (state === undefined) return opened.use(await runOnLeader(options, job));
              const store = opened.use(
                await replicate({ ...options, appVersion: 1 }, (same: unknown) => same, [], job),
              );
              assertEquals(await store.read(), state, `process ${options.id}`);
              return store;
            }));
            const [newFence, firstState] = await started.promise;
            assertGreater(newFence, fence);
            assertEquals(firstState, state);
            // A restored cluster commits its new id beside the first run, not before it.
            await waitFor("the cluster id", () => members[0].node.status().clusterId);
            for (const { node } of members) {
              right(await node.barrier());
              assertEquals(node.status().clusterId, clusterId ?? members[0].node.status().clusterId);
            }
            if (lostRuns === undefined) return;
            await waitFor("the lost runs to be counted", () => (members[0].node.status().job?.aborts ?? 0) >= lostRuns);
          }, date);
        },
      ),
  );
}

interface StoredJoining extends StoredJob {
  /** The options of each process, by the name of its directory. */
  readonly processes: Record<string, ReplicateOptions<unknown>>;
  /** The processes that start before the others. */
  readonly early: readonly number[];
  readonly ids?: Record<string, number>;
  /** The numbers of discarded requests that the processes must report. */
  readonly acknowledged?: number[];
  readonly isPremature?: boolean;
}

/** Dates decide which of two clusters is older, so the clock must not precede the data. */
const AFTER_THE_DATA = Date.UTC(2027, 0);

// These processes were stopped on their way into a cluster: while setting their files aside, after the loss of a sole
// founder's disk, after leaving, in a premature cluster, after a demotion, and after meeting a second cluster.
const JOINING = [
  ...["aside", "emptied", "ephemeral", "premature"].map((kind) => `215da8bc/joining-${kind}`),
  ...["aside", "demoted", "ephemeral", "outranked"].map((kind) => `8c39b64a/joining-${kind}`),
];

for (const name of JOINING) {
  landingTest(
    `the processes of ${name} become voters of the original cluster`,
    () =>
      withStored<StoredJoining>(`${name}.tar.br`, (folder, expected) =>
        withNetwork(async (settingsAt, opened) => {
          const acknowledged: unknown[] = [];
          const logger: Logger = { log: (_level, _text, fields) => acknowledged.push(fields?.acknowledged) };
          const firstStates: unknown[] = [];
          const resumed = Promise.withResolvers<void>();
          const job = (_: AbortSignal, fence: number, { state }: { readonly state: unknown }): void => {
            firstStates.push(state);
            if (fence > expected.fence && `${state}` === `${expected.state}`) resumed.resolve();
          };
          await Promise.all(
            Object.entries(expected.processes).map(async ([directory, given]) => {
              const address = `127.0.0.1:${21_400 + Number(directory)}`;
              const options = { ...given, ...settingsAt(address), address, logger, dataDir: `${folder}/${directory}` };
              if (!expected.early.includes(Number(directory))) await wait(2_000, options.clock);
              const store = opened.use(
                await replicate(
                  { ...options, appVersion: 1 },
                  (same: unknown) => same,
                  [],
                  job,
                ),
              );
              const votes = ({ clusterId, configuration, id } = store.node.status()): boolean =>
                clusterId === expected.clusterId && configuration.voters.includes(id);
              while (!votes()) await Promise.race([wait(100, options.clock), store.stopped]);
              assertEquals(await store.read(), expected.state, `process ${directory}`);
              if (expected.ids?.[directory] !== undefined) assertEquals(store.node.id, expected.ids[directory]);
            }),
          );
          await resumed.promise;
          if (!expected.isPremature) assertEquals(firstStates, firstStates.map(() => expected.state));
          assertEquals(acknowledged.filter(Boolean), expected.acknowledged ?? []);
        }, AFTER_THE_DATA)),
  );
}

interface StoredEphemeral extends StoredJob {
  readonly ids: Record<string, number>;
  readonly removed: readonly number[];
  readonly highestId: number;
}

for (const release of ["215da8bc", "8c39b64a"]) {
  landingTest(
    `ephemeral members of ${release} know each other after 20 replacements, and reuse no id`,
    () =>
      withStored<StoredEphemeral>(
        `${release}/ephemeral-store.tar.br`,
        (folder, expected) =>
          withNetwork(async (settingsAt, opened) => {
            const cluster = IDS.map((id) => `127.0.0.1:${21_400 + id}`);
            const newFence = Promise.withResolvers<number>();
            const start = async (slot: number, dataDir: string): Promise<ReplicatedStore<unknown, unknown>> => {
              const address = `127.0.0.1:${21_400 + slot}`;
              const options = {
                ...settingsAt(address),
                address,
                cluster,
                dataDir,
                appVersion: 1,
                ephemeralMember: true,
              };
              return opened.use(
                await replicate(options, (same: unknown) => same, [], (_, fence) => newFence.resolve(fence)),
              );
            };
            for (const store of await Promise.all(IDS.map((slot) => start(slot, `${folder}/${slot}`)))) {
              assertEquals(await store.read(), expected.state);
              const { clusterId, members, removed } = store.node.status();
              assertEquals([clusterId, removed], [expected.clusterId, expected.removed]);
              assertEquals(
                members.map(({ address, ephemeralExpect, id }) => [id, O.toNullable(address), ephemeralExpect]),
                IDS.map((slot) => [expected.ids[slot], cluster[slot - 1], 3]),
              );
            }
            assertGreater(await newFence.promise, expected.fence);
            assertGreater((await start(4, `${folder}/new`)).node.id, expected.highestId);
          }),
      ),
  );
}

interface StoredWorkers {
  readonly jobs: readonly { readonly voters: readonly unknown[]; readonly fence: number }[];
  readonly kept: readonly string[];
}

// Killed workers of `startJob`, with and without `dataDir`.
const WORKERS = ["abd4f89d", "a8840fe6"].flatMap((
  release,
) => [`${release}/workers-local`, `${release}/workers-cluster`]);

for (const name of WORKERS) {
  landingTest(
    `the workers of ${name} find their data, and get a higher fence`,
    () =>
      withStored<StoredWorkers>(`${name}.tar.br`, async (folder, { jobs, kept }) => {
        const pathOf = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
        const args = ["run", "-Aq", `--config=${pathOf("../../deno.json")}`, pathOf("stored_workers.ts")];
        const { code, stderr, stdout } = await runDeno(args, { cwd: folder });
        assertEquals([code, stderr], [0, ""]);
        const found: StoredWorkers["jobs"] = JSON.parse(stdout);
        assertEquals(found.map(({ voters }) => voters), jobs.map(({ voters }) => voters));
        for (const [i, { fence }] of jobs.entries()) assertGreater(found[i].fence, fence);
        assertEquals(kept.filter((path) => !existsSync(`${folder}/${path}`)), []);
      }),
  );
}

interface Shop {
  readonly items: readonly unknown[];
  readonly migrations: readonly string[];
  readonly text?: string;
  readonly picked?: unknown;
  readonly twins?: readonly [unknown, { readonly again: unknown }];
}

interface StoredShop {
  readonly appVersion: number;
  /** The state without `text` as JSON, which shows the order of its keys; the SHA-256 of `text`. */
  readonly state: { readonly json: string; readonly digest: string };
  readonly keyed: readonly { readonly key: string; readonly action: unknown; readonly result: unknown }[];
}

for (const release of ["9c287ce6", "ec0f4964", "247f0fe0", "215da8bc", "8c39b64a"]) {
  landingTest(
    `a store of ${release} gets its patched state and the results of its keys back, and migrates again`,
    () =>
      withStored<StoredShop>(`${release}/store.tar.br`, async (folder, { appVersion, keyed, state }) => {
        const cluster = IDS.map((id) => `127.0.0.1:${21_400 + id}`);
        const withStores = (appVersion: number, work: (stores: ReplicatedStore<Shop, unknown>[]) => Promise<void>) =>
          withNetwork(async (settingsAt, opened) => {
            const migrate = (old: Shop, from: number): Shop => ({ ...old, migrations: [`from ${from}`] });
            const reducer = (shop: Shop, item: unknown): Shop => ({ ...shop, items: [...shop.items, item] });
            await work(
              await Promise.all(cluster.map(async (address, i) => {
                const dataDir = `${folder}/raftfold-data/store-${i + 1}-${21_401 + i}`;
                const options = { ...settingsAt(address), cluster, address, dataDir, appVersion, migrate };
                return opened.use(await replicate(options, reducer, { items: [], migrations: [] }));
              })),
            );
          });
        await withStores(appVersion, async (stores) => {
          for (const { action, key, result } of keyed) {
            assertEquals(
              await stores[0].dispatch<unknown>(action, { idempotencyKey: key, result: () => null }),
              result,
              key,
            );
          }
          for (const store of stores) {
            const { text = "", ...shop } = await store.read();
            assertEquals([JSON.stringify(shop), createHash("sha256").update(text).digest("hex")], [
              state.json,
              state.digest,
            ]);
            assertEquals([shop.items.includes(shop.picked), shop.twins?.[0] === shop.twins?.[1].again], [true, true]);
          }
        });
        await withStores(appVersion + 1, async (stores) => {
          const { items, migrations } = await stores[1].dispatch("new");
          assertEquals([items, migrations], [[...JSON.parse(state.json).items, "new"], [`from ${appVersion}`]]);
        });
      }),
  );
}

const RELEASES_WITH_LOGS = [
  ...["660a114", "9c287ce6", "ec0f4964", "247f0fe0", "215da8bc"],
  ...["8c39b64a", "abd4f89d", "a8840fe6", "5cd4e0f3"],
];

for (const release of RELEASES_WITH_LOGS) {
  landingTest(
    `message logs of ${release} fold to the same nodes`,
    () =>
      withStored<Record<string, { readonly verdict?: Verdict }>>(
        `${release}/message-logs.tar.br`,
        async (folder, expected) => {
          for (const [file, { verdict, ...nodes }] of Object.entries(expected)) {
            const folded = [...right(foldLog(await Deno.readTextFile(`${folder}/${file}`)))];
            const found = folded.map(([id, { commit, configuration, log, role, term }]) => {
              const { index, term: lastTerm } = log.last;
              const data = index < log.first ? "" : log.at(index).data.toHex();
              return [id, { role, term, commit, last: [index, lastTerm], voters: [...configuration.voters], data }];
            });
            assertEquals(Object.fromEntries(found), nodes, file);
            if (verdict === undefined) await run("replay", "--allow-missing", `${folder}/${file}`);
            else assertEquals(withDistinctRules(await verdictOn(`${folder}/${file}`)), verdict, file);
          }
        },
      ),
  );
}

// `statements-fuzzed` has logs of `fuzz` with crashes and snapshots, `statements-hosted` those of a host, and
// `statements-scripted` that of a scripted schedule with four nodes.
const STATEMENTS = [
  "215da8bc/statements",
  "8c39b64a/statements",
  "abd4f89d/statements-fuzzed",
  "a8840fe6/statements-hosted",
  "5cd4e0f3/statements-scripted",
];

for (const name of STATEMENTS) {
  landingTest(
    `logs with the stated lines of ${name} get the same verdicts`,
    () =>
      withStored<Record<string, unknown>>(`${name}.tar.br`, async (folder, expected) => {
        for (const [file, verdict] of Object.entries(expected)) {
          const found = await verdictOn(`${folder}/${file}`);
          assertEquals(/^(a8840fe6|5cd4e0f3)/.test(name) ? withDistinctRules(found) : found, verdict, file);
        }
      }),
  );
}

interface Verdict {
  readonly code: number;
  readonly violations: readonly string[];
}

async function verdictOn(log: string): Promise<Verdict> {
  const output = new CapturedOutput();
  const code = await main(["replay", "--json", log], output);
  const violations: readonly { readonly rule: string }[] = JSON.parse(output.lines.join("\n")).violations;
  return { code, violations: violations.map(({ rule }) => rule) };
}

/** The verdicts of a8840fe6 and later list each rule once, in alphabetical order. */
function withDistinctRules({ code, violations }: Verdict): Verdict {
  return { code, violations: [...new Set(violations)].sort() };
}

/** Runs `work` on simulated time with an in-memory network, and closes what it has added to `opened`. */
async function withNetwork(
  work: (settingsAt: (address: string) => NetworkSettings, opened: AsyncDisposableStack) => Promise<void>,
  date?: number,
): Promise<void> {
  const clock = new SimulatedClock();
  if (date !== undefined) await clock.advance(date - clock.date());
  const network = memoryNetwork(clock, seededRandom(1));
  const settings = { clock, logger: silentLogger, requestTimeoutMs: 120_000 };
  await whileAdvancing(clock, async () => {
    await using opened = new AsyncDisposableStack();
    await work((address) => ({ ...settings, transport: network.transport(address) }), opened);
  });
}

type NetworkSettings = Required<
  Pick<
    NodeSettings<never, never, never, never>,
    "clock" | "logger" | "requestTimeoutMs" | "transport"
  >
>;

/** Runs a command that must succeed, and returns its output. */
async function run(...args: readonly string[]): Promise<string> {
  const output = new CapturedOutput();
  assertEquals(await main([...args], output), 0, [...output.errors, ...output.lines].join("\n"));
  return output.lines.join("\n");
}

/** The stored program's state machine. It notes the log time of each command, and sounds an alarm 50 ms after it is set. */
function diary(): StateMachine<string, number, null, readonly Line[]> {
  let lines: Line[] = [];
  const due = (): number | null => {
    const [text, time] = lines.at(-1) ?? ["", 0];
    return text === "set the alarm" ? time + 50 : null;
  };
  return {
    codec: { command: jsonCodec(t.string), reply: jsonCodec(t.number) },
    due,
    apply({ commands, time = 0 }) {
      if (time >= (due() ?? Infinity)) lines.push(["alarm", time]);
      return commands.map((text) => lines.push([text, time]));
    },
    query: () => [...lines],
    async *snapshot() {
      yield bytes(JSON.stringify(lines));
    },
    async restore(chunks) {
      lines = await new Response(ReadableStream.from(chunks)).json();
    },
  };
}
