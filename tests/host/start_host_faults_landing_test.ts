// Runs `startHost` under seeded faults, and checks its clients' history and its logs.
import { assert, assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { main } from "../../effects/cli.ts";
import type { HostFailure } from "../../effects/host/mod.ts";
import { recordLog } from "../../effects/logs/public.ts";
import { checkLinearizable } from "../../effects/testing/history/linearizable.ts";
import type { Operation } from "../../effects/testing/history/operation.ts";
import { CapturedOutput } from "../cli/captured_output.ts";
import { tempDirectory } from "../support/directory.ts";
import { right } from "../support/either.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { isFullRun, times } from "../support/times.ts";
import { HostCluster, type TextHost } from "./host_cluster.ts";
import { captureWarnings } from "./sole_host.ts";

const IDS = [1, 2, 3, 4, 5];
const ROUNDS = 300;

/** Which starts of a host have the option `forward`. With `some`, each start draws it. */
type Forwarding = "none" | "some" | "all";

/** Returns the history, each node's log, and the outcomes that have occurred. */
async function run(seed: number, forwarding: Forwarding) {
  const logs: string[][] = IDS.map(() => []);
  await using cluster: HostCluster = new HostCluster([1, 2, 3], (id) => ({
    snapshotEvery: [3, 10, 1_000][seed % 3],
    forward: forwarding === "some" ? cluster.random.next() < 0.7 : forwarding === "all",
    raft: { maxSizePerMsg: seed % 4 === 0 ? 1 : undefined },
    step: recordLog({ now: () => cluster.clock.date(), write: (line) => logs[id - 1].push(line) }).step,
  }), seed);
  const below = (limit: number) => Math.floor(cluster.random.next() * limit);
  const history: Operation[] = [];
  const outcomes = new Set<string>();
  const requests: Promise<unknown>[] = [];
  const proposals = new Map<
    TextHost,
    { readonly value: string; readonly ok: boolean | null; readonly call: number }[]
  >();
  let time = 0;
  const track = (name: string, request: Promise<E.Either<HostFailure, unknown>>) =>
    requests.push(request.then((result) => outcomes.add(`${name} ${E.isRight(result) ? "ok" : result.left.type}`)));
  const ask = async (host: TextHost, op: "get" | "append") => {
    const call = ++time;
    const value = op === "get" ? null : `<${call}>`;
    const result: E.Either<HostFailure, unknown> = await (value === null ? host.read() : host.propose(value));
    if (forwarding === "all" && E.isLeft(result) && result.left.type === "NotLeader") {
      assertStringIncludes(result.left.message, "removed");
    }
    const ok = E.isRight(result) || (result.left.mayTakeEffect ? null : false);
    const output = E.isRight(result) && result.right !== "" ? `${result.right}` : null;
    if (value !== null) proposals.set(host, [...proposals.get(host) ?? [], { value, ok, call }]);
    if (value !== null && ok) assert(host.state.includes(value), `seed ${seed}: a reply precedes the state`);
    history.push({
      client: call,
      op,
      key: "k",
      value,
      expect: null,
      call,
      return: ok === null ? null : ++time,
      ok,
      output,
    });
    return result;
  };

  const delay = () => below(20) === 0 ? below(400) : seed % 5 === 0 ? null : below(10);
  cluster.delaysOf = ({ type }) => {
    // Forwarded requests and their answers fare worse, and a copy may arrive several elections later.
    if (type.includes("Batch") && below(3) === 0) return [[], [below(6_000)], [delay(), below(6_000)]][below(3)];
    return below(20) === 0 ? [] : below(20) === 0 ? [delay(), delay()] : [delay()];
  };
  cluster.writeMs = () => below(15) === 0 ? below(600) : below(10);
  for (let round = 0; round < ROUNDS; round++) {
    for (const id of IDS) if (!cluster.running.has(id) && below(4) === 0) await cluster.start(id);
    const id = 1 + below(IDS.length);
    // Deposed leaders that have not noticed it get requests too.
    const leaders = [...cluster.running.values()].filter(({ node }) => node.role === "leader");
    const host = leaders[below(leaders.length)] ?? cluster.running.get(id);
    const asked = forwarding !== "none" && below(4) > 0 && cluster.running.get(1 + below(IDS.length));
    const action = below(60);
    if (action < 2) cluster.crash(id);
    else if (action < 3) cluster.failingDisks.add(id);
    else if (action < 5) cluster.isolated.add(action === 3 ? id : host?.id ?? id);
    else if (action < 8) cluster.isolated.clear();
    else if (host === undefined) continue;
    else if (action < 10) track("transfer", host.transferLeadership(id));
    else if (action < 11) track("snapshot", host.takeSnapshot());
    else if (action < 16) {
      const add = { addVoters: [id] };
      const changes = [add, add, { addLearners: [id] }, { remove: [id] }, { ...add, remove: [id % 5 + 1] }];
      track("change", host.changeMembers(changes[action - 11]));
    } else if (action < 35) track("read", ask(asked || host, "get"));
    else for (let count = below(3); count >= 0; count--) track("propose", ask(asked || host, "append"));
    await cluster.clock.advance(below(3) === 0 ? below(300) : below(10));
  }

  cluster.isolated.clear();
  cluster.failingDisks.clear();
  cluster.delaysOf = () => [1];
  cluster.writeMs = () => 1;
  for (const id of IDS) if (!cluster.running.has(id)) await cluster.start(id);
  await cluster.clock.advance(8_000);
  await cluster.clock.waitFor(Promise.all(requests), 0);
  const leader = cluster.leader();
  assert(leader !== undefined, `seed ${seed}: no leader`);
  const text = String(right(await cluster.until(ask(leader, "get"))));
  for (const id of leader.node.configuration.members) assertEquals(cluster.host(id).state, text, `seed ${seed}`);
  const applied = text.match(/<\d+>/g) ?? [];
  assertEquals(new Set(applied).size, applied.length, `seed ${seed}: a command was applied twice`);
  for (const all of proposals.values()) {
    assertEquals(all.filter(({ ok, value }) => ok === false && text.includes(value)), [], `seed ${seed}`);
    const inOrder = all.filter(({ ok }) => ok).sort((a, b) => a.call - b.call).map(({ value }) => value);
    assertEquals(applied.filter((value) => inOrder.includes(value)), inOrder, `seed ${seed}: the order has changed`);
  }
  // The text only grows, so it shows which appends of unknown outcome took effect, and where. The checker would
  // otherwise have to try all their orders.
  const resolved = history.map((one) => {
    if (one.ok !== null || one.value === null) return one;
    const ok = text.includes(one.value);
    return { ...one, ok, return: time, output: ok ? `${text.indexOf(one.value) + one.value.length}` : null };
  });
  return { history: resolved, logs, outcomes };
}

/** Returns the outcomes that have occurred. */
async function checkSeeds(count: number, forwarding: Forwarding) {
  const seen = new Set<string>();
  const directory = tempDirectory();
  for (let seed = 1; seed <= count; seed++) {
    const { history, logs, outcomes } = await run(seed, forwarding);
    assertEquals(checkLinearizable(history).type, "Linearizable", `seed ${seed}`);
    for (const id of IDS) Deno.writeTextFileSync(`${directory}/node-${id}.jsonl`, `${logs[id - 1].join("\n")}\n`);
    const output = new CapturedOutput();
    const code = await main(["replay", "--strict", directory], output);
    assertEquals(code, 0, [`seed ${seed}`, ...output.lines.slice(-25), ...output.errors].join("\n"));
    for (const outcome of outcomes) seen.add(outcome);
  }
  return seen;
}

releaseTest("under faults, hosts are linearizable, and their logs pass replay --strict", async () => {
  const seen = await checkSeeds(times(200, 3), "none");
  const usual = ["propose ok", "read ok", "change ok", "transfer ok", "snapshot ok", "propose NotLeader"];
  const rare = ["propose Replaced", "propose Unknown", "propose Stopped", "propose Timeout", "change Unconfirmed"];
  assertEquals([...usual, ...isFullRun ? rare : []].filter((outcome) => !seen.has(outcome)), []);
});

landingTest("under faults, hosts that forward are linearizable, and their logs pass replay --strict", async () => {
  const seen = await checkSeeds(times(200, 2), "all");
  const expected = [
    "propose ok",
    "read ok",
    ...isFullRun ? ["propose Unknown", "propose Stopped", "propose Timeout"] : [],
  ];
  assertEquals(expected.filter((outcome) => !seen.has(outcome)), []);
  assertEquals(["propose Replaced", "propose TransferInProgress"].filter((outcome) => seen.has(outcome)), []);
});

landingTest("under faults, hosts with and without forwarding are linearizable together", async () => {
  const seen = await checkSeeds(times(100, 1), "some");
  assertEquals(["propose ok", "propose NotLeader"].filter((outcome) => !seen.has(outcome)), []);
});

landingTest("hosts with the same seed make the same run", async () => {
  const first = await run(5, "some");
  assertGreater(first.history.length, 100);
  assertEquals(await run(5, "some"), first);
});

/**
 * Node 3 starts late, behind a link on which a snapshot takes 2 to 5 s, and which loses some messages at first. The others
 * write at 30 to 70 % of what the heartbeats leave. Returns whether node 3 then lags by under 2 s for 10 s on end. With 30 %
 * of the link to spare, the queue of the first 10 s and its repetitions take up to two minutes.
 */
async function catchesUpOnSlowLink(seed: number) {
  using _ = captureWarnings(); // some seeds lose four snapshots in a row
  const padding = "x".repeat([50_000, 200_000, 600_000][seed % 3]);
  await using cluster: HostCluster = new HostCluster([1, 2, 3], () => ({
    snapshotEvery: [3, 20][seed % 2],
    machine: { initial: `${padding} 0`, apply: (_, command) => [`${padding} ${parseInt(command)}`, 0] },
  }), seed);
  const between = (min: number, max: number) => min + cluster.random.next() * (max - min);
  const commandBytes = padding.length / 25;
  const dataBytesPerMs = padding.length / between(2_000, 5_000);
  // Each tick costs a heartbeat, and the empty append that follows its response. Both list the ids of the storages.
  const bytesPerMs = dataBytesPerMs + 3.7;
  const envelopeBytes = 560; // of a command's two messages
  const msPerCommand = (commandBytes + envelopeBytes) / (dataBytesPerMs * between(0.3, 0.7));
  const [latencyMs, diskMs] = [between(1, 100), between(1, 400)];
  let linkFreeAt = 0;
  cluster.delaysOf = (message) => {
    if (message.to !== 3) return [message.from === 3 ? latencyMs : 1];
    const now = cluster.clock.now();
    if (now < 10_000 && cluster.random.next() < (message.type === "InstallSnapshot" ? 0.3 : 0.01)) return [];
    linkFreeAt = Math.max(linkFreeAt, now) + JSON.stringify(message).length / bytesPerMs;
    return [linkFreeAt - now + latencyMs];
  };
  cluster.writeMs = (id) => id === 3 ? diskMs : 1;
  await cluster.foundWithout(3);
  const leader = cluster.host(right(await cluster.until(cluster.host(1).waitForLeader())).id);
  cluster.isolated.add(3);
  await cluster.clock.advance(2_000); // a leader that has not met node 3 postpones snapshots for an election timeout
  let laggedAt = 10_000;
  for (let count = 1; cluster.clock.now() < 200_000; count++) {
    if (count === 100) {
      assert(leader.node.log.snapshot.index > 0, "node 3 must need a snapshot");
      await cluster.start(3).then(() => cluster.isolated.clear());
    }
    leader.propose(`${count} `.padEnd(count < 100 ? 0 : commandBytes));
    await cluster.clock.advance(count < 100 ? 5 : msPerCommand);
    cluster.sent.length = cluster.writes.length = 0;
    const applied = Number(cluster.running.get(3)?.state.slice(padding.length) ?? 0);
    if ((count - applied) * msPerCommand > 2_000) laggedAt = Math.max(laggedAt, cluster.clock.now());
    if (cluster.clock.now() > laggedAt + 10_000) return true;
  }
  return false;
}

landingTest("a follower catches up under steady writes if its link is faster than they are", async () => {
  for (let seed = 1; seed <= times(100, 4); seed++) assert(await catchesUpOnSlowLink(seed), `seed ${seed}`);
});

landingTest("copies of a large probe do not fill a slow link", async () => {
  assertEquals(await catchesUpOnSlowLink(36), true);
});
