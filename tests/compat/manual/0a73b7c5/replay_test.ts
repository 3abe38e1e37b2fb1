// What message-logs.md and replay.md of 0.12.0 added: numbered lines, and rerun.
import assert from "node:assert/strict";
import * as E from "fp-ts/lib/Either.js";
import * as raft from "../../../../core/mod.ts";
import { foldPersists } from "../../../../effects/host/mod.ts";
import { checkLog, type NumberedLogOptions, recordLog } from "../../../../effects/replay/message_log/mod.ts";
import { rerun, type StartHost } from "../../../../effects/testing/sim/mod.ts";
import { type Hosts, program } from "./world.ts";

async function record(w: Hosts, numbered: NumberedLogOptions["numbered"]): Promise<readonly string[]> {
  const { lines, step } = recordLog({ numbered, now: () => w.clock.now() });
  const [leader, follower] = await w.elect({ step });
  await w.right(leader.propose("a"));
  await w.clock.waitFor(follower.close());
  await w.start(follower.id, { step });
  await w.right(leader.propose("b"));
  await w.clock.advance(200);
  return [...lines];
}

function verdictOf(lines: readonly string[]): unknown {
  const report = checkLog(lines.join("\n"));
  return E.isLeft(report)
    ? "refused"
    : [report.right.verdict, report.right.violations.length, report.right.hints.length];
}

program("numbered lines are found between other text, inside strings, in any order, and repeated", async (w) => {
  const lines = await record(w, { id: "worker-1" });
  assert.match(lines[0], /^\{"raftfold":"worker-1:\d+:\w+",/);
  const forms = [
    lines,
    lines.flatMap((line) => [`12:00 INFO ${line} (raft)`, "other output"]),
    lines.map((msg) => JSON.stringify({ level: 30, msg })),
    [...lines.toReversed(), ...lines],
  ];
  for (const form of forms) assert.deepEqual(verdictOf(form), ["passed", 0, 0]);
});

program("a missing or damaged line makes the check incomplete, and causes no finding", async (w) => {
  const lines = await record(w, true);
  const middle = lines.length >> 1;
  for (const form of [lines.toSpliced(middle, 1), lines.with(middle, lines[middle].replace('"node"', '"mode"'))]) {
    assert.deepEqual(verdictOf(form), ["incomplete", 0, 0]);
  }
  assert.throws(() => recordLog({ numbered: { id: "a b" } }), RangeError);
});

/** The host of the guide, which stores `change(write)`. */
function hostThatStores(change: (write: raft.Persist) => raft.Persist): StartHost {
  const options = {
    ...raft.DEFAULT_OPTIONS,
    preVote: true,
    checkQuorum: true,
    exchangeCommit: true,
    maxSizePerMsg: 100_000,
  };
  return ({ id, voters, step, store, delay, send, fail }) => {
    const stored = () => store.get<raft.Persist[]>("writes") ?? [];
    const started = E.flatMap(foldPersists(voters, stored()), (durable) => raft.start({ id, options }, durable));
    if (E.isLeft(started)) throw started.left;
    let [node, outbox] = started.right;
    let queue = Promise.resolve().then(carryOut).catch(fail);
    function give(message: raft.Message) {
      if ("to" in message && message.to !== id) return send(message);
      queue = queue.then(() => [node, outbox] = step(node, message)).then(carryOut).catch(fail);
    }
    async function carryOut() {
      for (const effect of outbox) {
        if (effect.type === "Send") give(effect.message);
        if (effect.type === "Apply") give({ type: "Applied", index: effect.entries.at(-1)!.index });
        if (effect.type === "Persist") {
          await delay();
          store.set("writes", [...stored(), change(effect)]);
          effect.then.forEach(give);
        }
      }
    }
    return give;
  };
}

program("rerun passes the guide's host, and fails one that stores no entries", async (w) => {
  const log = (await record(w, true)).join("\n");
  await rerun(log, hostThatStores((write) => write));
  await assert.rejects(
    rerun(log, hostThatStores((write) => ({ ...write, entries: [] }))),
    (error) => !`${error}`.includes("rerun cannot"),
  );
});
