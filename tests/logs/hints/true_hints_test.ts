/** A hint quotes the lines that show its mistake, and says nothing that the log contradicts. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import * as raft from "../../../core/mod.ts";
import { foldPersists } from "../../../effects/host/mod.ts";
import { forEachSent, isFromPeer } from "../../../core/message_origin.ts";
import { checkLog, Message, recordLog } from "../../../effects/logs/public.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { run } from "../../cli/replay/command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { saved, sharedFile } from "../recorded_runs.ts";

const VOTERS = [1, 2, 3];
const TICK: raft.Tick = { type: "Tick", random: 0.5 };

/** Nodes with an instant disk, whose messages wait in `wire`. */
class Nodes {
  log = recordLog();
  readonly wire: raft.PeerMessage[] = [];
  readonly writes: raft.Persist[] = [];
  readonly #states = new Map<number, raft.Node>();

  constructor(readonly options: raft.Options = raft.DEFAULT_OPTIONS) {
    for (const id of VOTERS) this.start(id, []);
  }

  start(id: number, writes: readonly raft.Persist[], voters = VOTERS): void {
    this.#states.set(id, right(raft.start({ id, options: this.options }, right(foldPersists(voters, writes))))[0]);
  }

  give(id: number, message: raft.Message): void {
    const [node, outbox] = this.log.step(this.#states.get(id)!, message);
    this.#states.set(id, node);
    this.writes.push(...outbox.filter((effect) => effect.type === "Persist"));
    forEachSent(outbox, (one) => isFromPeer(one) ? this.wire.push(one) : this.give(id, one));
    if (outbox.some(({ type }) => type === "Apply")) this.give(id, { type: "Applied", index: node.commit });
  }

  deliver(): void {
    for (const message of this.wire.splice(0)) this.give(message.to, message);
  }

  get hints() {
    return right(checkLog(this.log.lines)).hints;
  }
}

type Damage = (write: raft.Persist, i: number) => raft.Persist;

const forgets = (lost: Partial<raft.HardState>): Damage => (write) =>
  O.isNone(write.hardState) ? write : { ...write, hardState: O.some({ ...write.hardState.value, ...lost }) };

/** By a part of the line that has the lost write. */
const DAMAGES: Readonly<Record<string, Damage>> = {
  RequestVote: forgets({ vote: O.none }),
  replacement: (write, i) => i === 2 ? { ...write, entries: [] } : write,
  commits: forgets({ commit: 0 }),
  latest: (write, i) => i === 4 ? { ...write, entries: [] } : write,
};

function restarted(damage: Damage, hasFirstStart = true): Nodes {
  const nodes = new Nodes();
  const receive = (json: object): void => nodes.give(3, right(Message.decode({ to: 3, ...json })));
  const append = (term: number, index: number, data: string, commit = 0): void => {
    const prev = { index: index - 1, term: index > 1 ? term : 0 };
    receive({ type: "Append", from: term, term, prev, entries: [{ index, term, data }], commit });
  };
  append(1, 1, "old");
  if (!hasFirstStart) nodes.log = recordLog();
  receive({ type: "RequestVote", from: 2, term: 2, last: { index: 1, term: 1 } });
  append(2, 1, "replacement");
  append(2, 2, "commits", 1);
  append(2, 3, "latest", 1);
  nodes.start(3, nodes.writes.map(damage));
  nodes.give(3, TICK);
  return nodes;
}

landingTest("the hint about a restart quotes the lost write, and the term, vote and log of the restart", () => {
  for (const [expected, damage] of Object.entries(DAMAGES)) {
    const [{ evidence }] = restarted(damage).hints;
    assertStringIncludes(evidence.find(({ note }) => note.includes("has the write"))!.text, expected);
    assertMatch(evidence.at(-1)!.text, /"term":2,"vote":.*"commit":.*"entries":\[\{"index":1,.*"voters":\[1,2,3\]/);
  }
});

landingTest("shrink names checkStorage for wrong data, and rerun only if the log has the first start", async () => {
  for (const hasFirstStart of [true, false]) {
    const logs = saved(sharedFile(restarted(DAMAGES.commits, hasFirstStart).log.lines));
    const { advice, test } = JSON.parse((await run("shrink", logs, "--json", "--out", `${tempDirectory()}/a`)).out);
    assertStringIncludes(advice, "Next: test your storage with checkStorage");
    assertStringIncludes(advice, "raise its option sequences");
    assertEquals([test, advice.includes("with rerun")], [hasFirstStart ? "log" : "fuzz", hasFirstStart]);
  }
});

landingTest("a node that starts once with other voters is not said to restart", () => {
  for (const odd of VOTERS) {
    const nodes = new Nodes();
    nodes.start(odd, [], [odd]);
    for (const id of [1 + odd % 3, odd]) nodes.give(id, TICK);
    assertMatch(nodes.hints[0].message, new RegExp(`^node ${odd} starts .* node ${1 + odd % 3} `));
  }
});

landingTest("with far too many ticks, a hint says that the votes are late", () => {
  const { next } = seededRandom(1);
  const nodes = new Nodes({ ...raft.DEFAULT_OPTIONS, preVote: true });
  for (let round = 0; round < 9; round++) {
    for (let i = 0; i < 120; i++) nodes.give(1 + i % 3, { type: "Tick", random: next() });
    nodes.deliver();
  }
  assertStringIncludes(nodes.hints[0].message, "answers arrive only after it has begun another campaign");
});

landingTest("a burst of heartbeats counts as unanswered only if it outlasts the earlier bursts", () => {
  const nodes = new Nodes();
  const burst = (): void => {
    for (let i = 0; i < 15; i++) nodes.give(1, TICK);
    for (const id of [2, 3]) nodes.give(id, TICK);
    nodes.deliver();
  };
  nodes.give(1, { type: "Campaign" });
  for (let round = 0; round < 3; round++) {
    while (nodes.wire.length > 0) nodes.deliver();
    burst();
  }
  assertEquals(nodes.hints, []);
  for (let round = 0; round < 3; round++) {
    nodes.wire.length = 0;
    burst();
  }
  assertStringIncludes(nodes.hints[0].message, "no answer arrives");
});
