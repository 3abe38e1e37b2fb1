// What reducer.md and replay.md of 0.9.0 say about `/host`, about faulty peers, and about testing a host.
import assert from "node:assert/strict";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as core from "../../../../core/mod.ts";
import { foldPersists, peerMessageFor, Persist } from "../../../../effects/host/mod.ts";
import { recordLog } from "../../../../effects/replay/message_log/mod.ts";
import { FuzzFailure, fuzzRaft } from "../../../../effects/testing/sim/mod.ts";
import { Host } from "./host.ts";
import { IDS, machineProgram, raftfold, right } from "./world.ts";

const VOTE = { type: "RequestVote", from: 2, to: 1, term: 1, last: { index: 0, term: 0 }, transfer: false };

/** Three hosts that have elected node 1 and committed one command. */
function cluster(step?: typeof core.step) {
  const inFlight: [to: number, json: unknown][] = [];
  const files: unknown[][] = IDS.map(() => []);
  const start = (id: number, stored: readonly unknown[] = files[id - 1]): Host =>
    new Host({ id, step, stored, write: (json) => files[id - 1].push(json), send: (...sent) => inFlight.push(sent) });
  const hosts = IDS.map((id) => start(id));
  const settle = (): void => {
    for (const [to, json] of inFlight) hosts[to - 1].receive(JSON.parse(JSON.stringify(json)));
    inFlight.length = 0;
  };
  hosts[0].give({ type: "Campaign" });
  settle();
  hosts[0].propose("milk");
  settle();
  return { files, hosts, start };
}

Deno.test("0.9.0: peerMessageFor accepts only a complete peer message for its node, and drops unknown fields", () => {
  assert.deepEqual(peerMessageFor(1).decode({ ...VOTE, remark: "hello" }), E.right(VOTE));
  const invalid = [
    { ...VOTE, to: 3 },
    { ...VOTE, term: 0 },
    { ...VOTE, last: undefined },
    { type: "Campaign" },
    "text",
  ];
  assert.deepEqual(invalid.filter((json) => E.isRight(peerMessageFor(1).decode(json))), []);
});

Deno.test("0.9.0: a node that restarts from its stored writes has its vote and its log", () => {
  const { node } = cluster().start(2);
  assert.deepEqual([node.term, node.vote, node.commit, node.log.lastIndex], [1, O.some(1), 2, 2]);
});

Deno.test("0.9.0: foldPersists names a write that does not follow the earlier ones", () => {
  const writes = cluster().files[1].map((json) => right(Persist.decode(json))).filter(({ entries }) => entries.length);
  const folded = foldPersists(IDS, writes.slice(1));
  assert(E.isLeft(folded), Deno.inspect(folded));
  assert.deepEqual([folded.left.position, typeof folded.left.message], [0, "string"]);
});

Deno.test("0.9.0: a node refuses the messages that no correct peer sends", () => {
  const [leader, follower] = cluster().hosts.map(({ node }) => node);
  const reasonsOf = (node: core.Node, message: core.Message): string[] =>
    core.step(node, message)[1].flatMap((effect) => effect.type === "Refused" ? [effect.reason.type] : []);
  const [toLeader, toFollower] = [{ from: 2, to: 1, term: 1 }, { from: 1, to: 2, term: 1 }];
  const ack = { type: "AppendResponse", ...toLeader, index: 9, hint: O.none } as const;
  const gap = [core.entryAt(core.proposal(core.NO_BYTES), 5, 1)];
  const append = { type: "Append", ...toFollower, prev: { index: 2, term: 1 }, entries: gap, commit: 2 } as const;
  assert.deepEqual(reasonsOf(leader, ack), ["CommitBeyondLog"]);
  assert.deepEqual(reasonsOf(leader, { type: "HeartbeatResponse", ...toLeader, read: O.some(9) }), ["ReadNeverAsked"]);
  assert.deepEqual(reasonsOf(follower, append), ["EntriesOutOfOrder"]);
});

/** A host for `fuzzRaft` that gets its effects from `step`. */
function fuzzed(step: typeof core.step): Parameters<typeof fuzzRaft>[0] {
  return ({ apply, id, random, send, store }) => {
    const count = (): number => store.get<number>("count") ?? 0;
    const write = (json: unknown): void => {
      store.set(`${count()}`, json);
      store.set("count", count() + 1);
    };
    const stored = Array.from({ length: count() }, (_, i) => store.get(`${i}`));
    const host = new Host({ apply, id, send, step, stored, write });
    return {
      tick: () => host.give({ type: "Tick", random: random() }),
      receive: (json: unknown) => host.receive(json),
      propose: (command) => host.propose(command),
    };
  };
}

Deno.test("0.9.0: fuzzRaft checks every rule for a host, also in a directed schedule", async () => {
  const { seeds, unchecked } = await fuzzRaft(fuzzed(core.step), { nodes: 3, seeds: [1, 5_000_000_001] });
  assert.deepEqual([seeds, unchecked], [2, []]);
});

Deno.test("0.9.0: fuzzRaft fails a host that reports too much as applied, and names the rule", async () => {
  const ahead: typeof core.step = (node, message) =>
    core.step(node, message.type === "Applied" ? { ...message, index: message.index + 5 } : message);
  const failure = await fuzzRaft(fuzzed(ahead), { nodes: 3, seeds: [1] }).catch((error) => error);
  assert(failure instanceof FuzzFailure, Deno.inspect(failure));
  assert.match(failure.message, /\brule 4\b/i);
});

machineProgram("replay names the rule that a host has broken in a hint, which changes no exit code", async (m) => {
  const log = recordLog();
  const { hosts } = cluster(log.step);
  const replay = async (): Promise<[code: number, hints: string[]]> => {
    const { code, out } = await raftfold("replay", "--json", m.file("run.jsonl", log.text()));
    return [code, JSON.parse(out).hints.map(({ kind }: { kind: string }) => kind)];
  };
  assert.deepEqual(await replay(), [0, []]);
  const outdated = hosts[0].node;
  hosts[0].propose("tea");
  log.step(outdated, { type: "Tick", random: 0.5 });
  assert.deepEqual(await replay(), [0, ["host-rule-1"]]);
});
