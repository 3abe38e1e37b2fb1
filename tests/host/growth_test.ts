// The work of `startHost` grows linearly with its load. These tests count bytes and calls.
import { assertEquals, assertGreater, assertLess } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type HostWrite, memoryHostStorage } from "../../effects/host/mod.ts";
import { Requests } from "../../effects/host/shell/requests.ts";
import type { Procedure } from "../../effects/host/shell/batch.ts";
import { settingsOf } from "../../effects/host/shell/settings.ts";
import { right } from "../support/either.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { COUNTER, TEXT_MACHINE, type TextOptions } from "./host_cluster.ts";
import { captureWarnings, soleLeader } from "./sole_host.ts";

/** Proposes `count` commands in groups of `atOnce`, and returns the snapshots that are written. */
async function snapshotsFor(count: number, atOnce: number, command: string, options: TextOptions) {
  const snapshots: { index: number; bytes: number }[] = [];
  const write = ({ snapshot }: HostWrite) => {
    if (snapshot !== null) snapshots.push({ index: snapshot.index, bytes: `${snapshot.data}`.length });
  };
  await using host = await soleLeader({ storage: { read: () => [], write }, ...options });
  for (let i = 0; i < count; i += atOnce) {
    await Promise.all(Array.from({ length: atOnce }, () => host.propose(command)));
  }
  return snapshots;
}

landingTest("startHost: a small state gets a snapshot after every 10,000 small commands", async () => {
  const snapshots = await snapshotsFor(21_000, 500, "a", { machine: COUNTER });
  assertEquals(snapshots.map(({ index }) => index), [10_001, 20_001]);
});

landingTest("startHost: large commands cause a snapshot after 32 MiB, unless snapshotEvery is given", async () => {
  const megabyte = "x".repeat(2 ** 20);
  assertEquals((await snapshotsFor(33, 1, megabyte, { machine: COUNTER })).map(({ index }) => index), [33]);
  assertEquals(await snapshotsFor(33, 1, megabyte, { machine: COUNTER, snapshotEvery: 10_000 }), []);
});

/** A counter whose snapshots have a mebibyte for each command, up to `maxMebibytes`. */
function largeCounter(maxMebibytes: number): typeof COUNTER {
  const encode = (count: string) => new Uint8Array(Math.min(Number(count), maxMebibytes) * 2 ** 20 + 1).fill(48);
  return { ...COUNTER, stateCodec: { encode, decode: () => E.right("") } };
}

landingTest("startHost: the storage gets a snapshot after 32 MiB, also one that does not halve the log", async () => {
  const snapshots = await snapshotsFor(66, 1, "x".repeat(2 ** 20), { machine: largeCounter(20) });
  assertEquals(snapshots.map(({ index }) => index), [33, 65]);
});

releaseTest("startHost: large commands stay in memory for peers while a snapshot would not halve them", async () => {
  const firstEntries = [];
  for (
    const options of [{ machine: largeCounter(40) }, { machine: largeCounter(20) }, {
      machine: largeCounter(40),
      snapshotEvery: 32,
    }]
  ) {
    await using host = await soleLeader({ storage: { read: () => [], write() {} }, ...options });
    for (let i = 0; i < 66; i++) right(await host.propose("x".repeat(2 ** 20)));
    assertGreater(O.toUndefined(host.node.snapshot)?.index, 63);
    firstEntries.push(host.node.log.first);
  }
  assertEquals(firstEntries, [1, 34, 33]);
});

landingTest("startHost: the snapshots of a growing state write at most three times its size", async () => {
  const snapshots = await snapshotsFor(60_000, 500, "x".repeat(200), { machine: TEXT_MACHINE });
  assertGreater(snapshots.length, 1);
  assertLess(snapshots.reduce((sum, { bytes }) => sum + bytes, 0), 3 * 60_000 * 200);
});

Deno.test("startHost: a turn resumes one waiting batch, however many there are", () => {
  const settings = settingsOf({ id: 1, voters: [1], storage: memoryHostStorage(), send() {} });
  const requests = new Requests(settings, {
    leader: () => O.none,
    sendFailure: () => undefined,
    isProbablyRemoved: () => false,
    isServing: () => true,
    isHolding: () => false,
    requestTurn() {},
  });
  let [applied, resumptions] = [0, 0];
  const submit = requests.submitter(function* (batch): Procedure<void> {
    batch.phase = "submitted";
    for (resumptions++; applied < batch.ticket; resumptions++) yield "entry applied";
    return E.right(undefined);
  });
  for (let i = 0; i < 1_000; i++) {
    submit({ timeoutMs: Infinity });
    requests.resume();
  }
  for (; applied <= 1_000; applied++) requests.resume();
  assertLess(resumptions, 5 * 1_000);
  assertGreater(resumptions, 2 * 1_000);
});

landingTest("startHost: a host whose state cannot be saved warns, keeps its log, and keeps serving", async () => {
  using warnings = captureWarnings();
  const host = await soleLeader({ machine: { initial: "", apply: () => [/a/ as never, 0] } });
  for (let i = 0; i < 34; i++) right(await host.propose("x".repeat(2 ** 20)));
  assertEquals(warnings.map((text) => text.includes("state is an instance of RegExp")), [true]);
  (await Promise.all(Array.from({ length: 10_000 }, () => host.propose("a")))).forEach(right);
  assertEquals(warnings.map((text) => text.includes("cannot take a snapshot")), [true]);
  assertEquals(host.node.log.first, 1);
});

landingTest("startHost: once the state can be saved again, large commands cause snapshots again", async () => {
  using _ = captureWarnings();
  const host = await soleLeader({
    machine: { initial: "", apply: (_, text) => [text[0] === "x" ? /a/ as never : "", 0] },
  });
  for (let i = 0; i < 33; i++) right(await host.propose("x".repeat(2 ** 20)));
  right(await host.propose("a"));
  const index = right(await host.takeSnapshot());
  for (let i = 0; i < 33; i++) right(await host.propose("y".repeat(2 ** 20)));
  assertEquals(O.toUndefined(host.node.snapshot)?.index, index + 32);
  await host.close();
});
