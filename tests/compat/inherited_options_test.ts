// Programs of 0.5.0, which ignored most inherited options, and of 0.6.0, which read them, both keep working.
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { replicate, runOnLeader, startNode } from "../../effects/mod.ts";
import { right } from "../support/either.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { Counter } from "../runtime/node/counter.ts";
import { simulatedWorld } from "../runtime/replicate/world.ts";
import { tempDirectory } from "../support/directory.ts";
import { runDeno } from "../support/process.ts";
import { fileURLToPath } from "node:url";

const add = (sum: number, by: number): number => sum + by;

/** Options that have only `plain` as their own fields, without those that `inherited` has. */
function inheriting<Options extends object>(inherited: object, plain: Options): Options {
  const own = Object.entries(plain).filter(([name]) => !(name in inherited));
  return Object.assign(Object.create(inherited), Object.fromEntries(own));
}

const OWN_MEMBERS = [
  { logger: "verbose", random: 0.5, sessions: ["ada"], compaction: new Map() },
  { logger: { info() {} }, random: { next: 1 }, sessions: { ada: {} }, compaction: ["daily"] },
];

landingTest("an inherited field of another type than its option is the program's own", async () => {
  for (const members of OWN_MEMBERS) {
    const { options, run } = simulatedWorld(3);
    const alone = (id: number) => ({ ...options(id), cluster: { [id]: `n${id}:1` } });
    const node = await run(startNode(inheriting(members, { ...alone(1), stateMachine: new Counter() })));
    const store = await run(replicate(inheriting(members, alone(2)), add, 0));
    const job = await run(runOnLeader(inheriting(members, alone(3)), () => {}));
    for (const one of [node, store.node, job.node]) right(await run(one.barrier()));
    await run(Promise.all([node.close(), store.close(), job.close()]));
  }
});

Deno.test("an inherited id that is not a node id is ignored and logged, unless the process needs one", async () => {
  const { errors, options, run } = simulatedWorld(2);
  const members = { id: "billing", expect: "a reply" };
  const alone = (id: number) => inheriting(members, { ...options(id), cluster: [`n${id}:1`], address: `n${id}:1` });
  for (const start of [() => replicate(alone(1), add, 0), () => runOnLeader(alone(2), () => {})]) {
    const member = await run(start());
    right(await run(member.node.barrier()));
    await run(member.close());
    assertStringIncludes(errors.splice(0).join(), "`id` is ignored");
  }
  const needsId = inheriting({ id: "1" }, { cluster: ["127.0.0.1:1"] });
  await assertRejects(() => replicate(needsId, add, 0), Error, 'got the string "1"');
});

/** Default directories are relative, so this runs in a process of its own. Plain options stand for a former release. */
const PROGRAM = `
  import * as raft from "${new URL("../../mod.ts", import.meta.url)}";
  const unused = [];
  const logger = { log: (level, _, fields) => level === "error" && fields?.unused && unused.push(fields.unused) };
  function options(port, inherited, own) {
    const address = "n:" + port;
    const transport = raft.memoryNetwork(raft.systemClock, raft.seededRandom(1)).transport(address);
    const plain = { cluster: [address], address, transport, logger, heartbeatMs: 10, electionMs: 100 };
    return Object.assign(Object.create(inherited), plain, own);
  }
  async function add(by, ...args) {
    await using store = await raft.replicate(options(...args), (sum, by) => sum + by, 0);
    return await store.dispatch(by);
  }
  async function upgrade(port, releases, placed = { id: 1, dataDir: "data" + port }) {
    if (releases.includes(5)) await add(50, port, {});
    if (releases.includes(6)) await add(60, port, {}, placed);
    await add(1, port, placed);
    return [await add(0, port, {}), await add(0, port, {}, placed)];
  }
  async function incarnation(...args) {
    await using job = await raft.runOnLeader(options(7, ...args), () => {});
    await job.node.barrier();
    return job.node.status().incarnation;
  }
  const sums = await Promise.all([
    upgrade(1, []),
    upgrade(2, [5]),
    upgrade(3, [6]),
    upgrade(4, [5, 6]),
    upgrade(5, [5], { id: 1, storage: raft.fileStorage("data5") }),
    upgrade(6, [5], { id: 1, dataDir: "./raftfold-data/store-1-6/" }),
  ]);
  const isSameJob = await incarnation({}, { dataDir: "raftfold-data/job-mail-7" }) === await incarnation({ id: "mail" });
  console.log(JSON.stringify({ sums, unused: unused.map((path) => path.slice(-9)), isSameJob }));
`;

releaseTest(
  "with an inherited id, a program uses the directory that holds its log, and of two that of 0.6.0",
  async () => {
    const config = fileURLToPath(new URL("../../deno.json", import.meta.url));
    const args = ["run", "-RW=.", "--no-prompt", `--config=${config}`, "-"];
    const { code, stderr, stdout } = await runDeno(args, { cwd: tempDirectory(), input: PROGRAM });
    assertEquals(code, 0, stderr);
    assertEquals(JSON.parse(stdout), {
      sums: [[0, 1], [51, 0], [0, 61], [50, 61], [51, 0], [51, 51]],
      unused: ["store-1-4"],
      isSameJob: true,
    });
  },
);
