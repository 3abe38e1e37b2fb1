/** What a native log proves is a violation, and what an omitted input explains is not. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import fc from "fast-check";
import { step } from "../../core/mod.ts";
import { checkLog, type LogReport } from "../../effects/logs/public.ts";
import { LogWriter } from "../../effects/recorder/log_writer.ts";
import { anySchedule } from "../core/properties/schedule.ts";
import { PLAIN } from "../core/properties/setup.ts";
import { setups } from "../core/properties/setups.ts";
import { World } from "../core/properties/world.ts";
import { right } from "../support/either.ts";
import { times } from "../support/times.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

type Line = Readonly<Record<string, unknown>>;

function check(...lines: readonly Line[]): LogReport {
  return right(checkLog(lines.map((line) => JSON.stringify(line))));
}

function rulesOf(...lines: readonly Line[]): readonly string[] {
  return check(...lines).violations.map(({ rule }) => rule);
}

function entries(...terms: readonly number[]): readonly Line[] {
  return terms.map((term) => ({ term }));
}

function election(from: number, term: number, voters: readonly number[], log: readonly number[] = []): readonly Line[] {
  const last = { index: log.length, term: log.at(-1) ?? 0 };
  return [
    { node: from, type: "Campaign" },
    ...voters.map((to) => ({ type: "RequestVote", from, to, term, last })),
    ...voters.map((voter) => ({ type: "RequestVoteResponse", from: voter, to: from, term, granted: true })),
  ];
}

/** Sends the entries after the first `kept` of a log, which is given by its terms. */
function append(from: number, to: number, term: number, log: readonly number[], kept: number, commit = 0): Line {
  const prev = { index: kept, term: log[kept - 1] ?? 0 };
  return { type: "Append", from, to, term, prev, entries: entries(...log.slice(kept)), commit };
}

function replication(from: number, term: number, peers: readonly number[], log: readonly number[]): readonly Line[] {
  return peers.flatMap((to) => [
    append(from, to, term, log, 0),
    { type: "AppendResponse", from: to, to: from, term, index: log.length },
  ]);
}

/** The ways in which people write down Figure 8 of the paper. */
const anyFigure8 = fc.record({
  ids: fc.shuffledSubarray([1, 2, 3, 4, 5], { minLength: 5 }),
  start: fc.constantFrom("empty nodes", "stated logs"),
  /** The number of entries that all stated logs share. */
  shared: fc.nat(3),
  hasRestarts: fc.boolean(),
  hasCampaigns: fc.boolean(),
  announcesIn: fc.constantFrom("Append", "Heartbeat"),
});

type Figure8 = typeof anyFigure8 extends fc.Arbitrary<infer A> ? A : never;

/** Leader `a` replicates its entry of term 2 in term 4, and may commit it. Then `e` overwrites it. */
function figure8({ announcesIn, hasCampaigns, hasRestarts, ids, shared, start }: Figure8) {
  const [a, b, c, d, e] = ids;
  const prefix = new Array<number>(start === "empty nodes" ? 0 : shared).fill(1);
  const [old, rival] = [[...prefix, 2], [...prefix, 3]];
  const state = (id: number, term: number, log: readonly number[]): Line => ({ id, term, log: entries(...log) });
  const restart = (node: number, term: number, log: readonly number[]): readonly Line[] =>
    hasRestarts ? [{ node, state: state(node, term, log) }] : [];
  const opening = start === "stated logs"
    ? [{ nodes: [old, old, prefix, prefix, rival].map((log, i) => state(ids[i], 3, log)) }]
    : [
      { nodes: ids },
      { node: a, type: "Campaign" },
      ...election(a, 2, [b, c]),
      append(a, b, 2, old, 0),
      ...[e, e].map((node) => ({ node, type: "Campaign" })),
      ...election(e, 3, [c, d]),
      ...restart(a, 3, old),
    ];
  const written = (lines: readonly Line[]): readonly Line[] =>
    lines.filter(({ type }) => hasCampaigns || type !== "Campaign");
  return {
    replicated: written([...opening, ...election(a, 4, [b, c], old), ...replication(a, 4, [b, c], old)]),
    commit: announcesIn === "Append"
      ? append(a, b, 4, old, old.length, old.length)
      : { type: "Heartbeat", from: a, to: b, term: 4, commit: old.length },
    overwritten: written([
      ...restart(e, 4, rival),
      ...election(e, 5, [c, d], rival),
      ...replication(e, 5, [c, d], [...rival, 5]),
    ]),
    ownEntry: replication(a, 4, [b, c], [...old, 4]),
  };
}

describe("Figure 8", () => {
  const assertFor = (property: (run: ReturnType<typeof figure8>) => void): void =>
    fc.assert(fc.property(anyFigure8.map(figure8), property), { seed: 8, numRuns: times(500, 20) });

  it("fails at the commit of the older entry, and again where that entry is replaced", LANDING, () => {
    assertFor(({ commit, overwritten, replicated }) => {
      const line = replicated.length + 1;
      assertEquals(check(...replicated, commit).violations.map((one) => [one.line, one.rule]), [
        [line, "commit-of-older-term"],
      ]);
      const replaced = check(...replicated, commit, ...overwritten).violations[1];
      assertEquals(replaced.section, "§5.4.3");
      assertEquals(replaced.evidence.map((one) => one.line), [line]);
    });
  });

  it("passes if the leader does not commit, or first replicates an entry of its term", LANDING, () => {
    assertFor(({ commit, overwritten, ownEntry, replicated }) => {
      assertEquals(rulesOf(...replicated, ...overwritten), []);
      assertEquals(rulesOf(...replicated, ...ownEntry, commit), []);
    });
  });

  const withoutHeader = (): readonly string[] => {
    const options = { start: "empty nodes", shared: 0, hasRestarts: false, hasCampaigns: false } as const;
    const { commit, replicated } = figure8({ ...options, ids: [1, 2, 3, 4, 5], announcesIn: "Append" });
    const asked = [4, 5].map((to) => ({ type: "RequestVote", from: 1, to, term: 4, last: { index: 1, term: 2 } }));
    return [...replicated.slice(1), ...asked, commit].map((line) => JSON.stringify(line));
  };

  it("gets a note if only missing first lines can excuse it", () => {
    const { notes, skippedRules, violations } = right(checkLog(withoutHeader()));
    assertEquals([violations, skippedRules], [[], []]);
    assertStringIncludes(notes.join(), "may lack its first lines. Otherwise line 20 would break the rule commit-of");
    const stated = right(checkLog(["raftfold: voters 1 2 3 4 5", ...withoutHeader()]));
    assertEquals(stated.violations.map(({ rule }) => rule), ["commit-of-older-term"]);
  });

  it("fails in another implementation whose leader has restarted", () => {
    const lines = [
      "raftfold: voters 1 2 3",
      "msg_type:MsgRequestVote to:2 from:1 term:1",
      "msg_type:MsgRequestVoteResponse to:1 from:2 term:1",
      "newRaft 1 [peers: [], term: 1]",
      "msg_type:MsgRequestVote to:2 from:1 term:2 log_term:1 index:1",
      "msg_type:MsgRequestVoteResponse to:1 from:2 term:2",
      "msg_type:MsgAppend to:2 from:1 term:2 entries:<term:1 index:1 >",
      "msg_type:MsgAppendResponse to:1 from:2 term:2 index:1",
      "msg_type:MsgHeartbeat to:2 from:1 term:2 commit:1",
    ];
    assertEquals(right(checkLog(lines)).violations.map(({ rule }) => rule), ["commit-of-older-term"]);
  });
});

describe("a header with empty nodes", () => {
  const HEADER = { nodes: [1, 2, 3, 4, 5] };

  it("leaves no room for votes or acknowledgements before the first line", () => {
    // Without the header, these nodes could have answered requests that precede the log.
    const unasked = [3, 4, 5].map((node) => ({ node, type: "Tick" }));
    assertEquals(rulesOf(HEADER, ...unasked, ...election(1, 1, [2]).slice(1), append(1, 2, 1, [1], 0)), [
      "leader-without-majority",
    ]);
    const replicated = [...unasked, ...election(1, 1, [2, 3]), ...replication(1, 1, [2], [1])];
    assertEquals(rulesOf(HEADER, ...replicated, append(1, 2, 1, [1], 1, 1)), ["commit-without-majority"]);
  });

  it("does not if a later state shows that lines were skipped", () => {
    const skip = { node: 1, state: { term: 1, commit: 1, log: entries(1) } };
    const lines = [...election(1, 1, [2, 3]), append(1, 2, 1, [1], 0), skip, ...election(1, 2, [2, 3], [1])];
    assertEquals(rulesOf(HEADER, ...lines, append(1, 2, 2, [1], 1, 1)), []);
  });
});

describe("after a message differs from the reducer", () => {
  const stated = (...logs: readonly (readonly number[])[]): Line => ({
    nodes: logs.map((log, i) => ({ id: i + 1, term: 3, log: entries(...log) })),
  });

  it("two commits at one index fail, also if only the stated logs connect them", () => {
    const header = stated([1, 2], [1, 2], [1, 3, 3]);
    assertEquals(
      check(header, append(3, 2, 5, [1, 3, 3], 3, 3), append(1, 2, 4, [1, 2], 2, 2)).violations[0].message,
      "nodes 3 and 1 commit different entries at index 2",
    );
    assertEquals(rulesOf(header, append(3, 2, 5, [1, 3, 3], 3, 3), append(1, 2, 4, [1, 2], 2, 1)), []);
  });

  it("a stated commit index counts", () => {
    const header = { nodes: [{ id: 1, term: 2, commit: 1, log: entries(1) }, 2, 3] };
    assertEquals(rulesOf(header, append(3, 2, 3, [3], 0)), ["invariant"]);
    assertEquals(rulesOf(header, append(3, 2, 3, [1, 3], 0)), []);
  });

  it("a stated entry and a sent one must have the same data, if both give any", () => {
    const header = { nodes: [{ id: 1, term: 1, commit: 1, log: ["a"] }, 2, 3] };
    const sent = (entry: unknown): Line => ({ type: "Append", from: 3, to: 2, term: 1, entries: [entry], commit: 1 });
    assertEquals(rulesOf(header, sent("b")), ["log-matching"]);
    for (const entry of ["a", { term: 1 }]) assertEquals(rulesOf(header, sent(entry)), []);
  });

  it("a commit counts even if no message announces it", () => {
    const differing = { type: "Heartbeat", from: 1, to: 2, term: 4, read: 7 };
    const committed = [stated([], [], []), ...election(1, 4, [2]), differing, ...replication(1, 4, [2], [4])];
    assertEquals(rulesOf(...committed, append(3, 2, 5, [5], 0)), ["invariant"]);
    assertEquals(rulesOf(...committed.slice(0, -1), append(3, 2, 5, [5], 0)), []);
  });

  it("a conflict that an omitted append explains gets a note", () => {
    const beat = (to: number): Line => ({ type: "Heartbeat", from: 1, to, term: 4, commit: 1 });
    const { notes, violations } = check(stated([2], [2], [3]), beat(2), beat(3));
    assertEquals(violations, []);
    assertStringIncludes(notes.join(), "At line 3, the replayed states break an invariant");
  });

  it("a vote fails if the voter's stated log forbids it, but not if only its reducer's log does", () => {
    const differing = { type: "Heartbeat", from: 1, to: 2, term: 4, read: 7 };
    const led = [stated([1], [1], []), ...election(1, 4, [2], [1]), differing];
    assertEquals(rulesOf(...led, ...election(3, 5, [1])), ["contradicts-reducer"]);
    // The paper's leader appends no empty entry.
    assertEquals(rulesOf(...led, ...election(2, 5, [1], [1])), []);
  });

  it("two leaders of one term fail, also in a recorded log that lacks its beginning", () => {
    const own = (id: number): Line => ({ type: "RequestVoteResponse", from: id, to: id, term: 1, granted: true });
    const elected = (
      id: number,
      voter: number,
    ): readonly Line[] => [{ node: id, type: "Campaign" }, own(id), { ...own(id), from: voter }];
    const header = { nodes: [1, 2, 3], disk: "logged" };
    const lines = [{ node: 3, type: "Tick" }, ...elected(1, 3), ...elected(2, 3)];
    assertEquals(rulesOf(header, ...lines), ["two-votes", "two-leaders"]);
  });
});

describe("a correct run whose log omits inputs", LANDING, () => {
  const OMITTED = [["Tick"], ["Campaign"], ["Propose"], ["ApplyConfChange"], [
    "Tick",
    "Campaign",
    "Propose",
  ]];

  it("has no violation once a message has differed", () => {
    for (let seed = 0; seed < times(600, 5); seed++) {
      const [writer, lines] = [new LogWriter(), [] as string[]];
      const setup = seed % 2 === 0 ? fc.sample(setups, { seed, numRuns: 1 })[0] : { ...PLAIN, voters: 3 + seed % 3 };
      const omitted = OMITTED[seed % OMITTED.length];
      const world = new World(setup, [{
        name: "log",
        started: (_host, node) => void lines.push(...writer.begin(node)),
        stepped({ host, message }) {
          if (!omitted.includes(message.type)) lines.push(writer.message(host.id, message));
        },
      }], step);
      for (const action of fc.sample(anySchedule(100), { seed, numRuns: 2 }).flat()) world.act(action);
      // Without this field, the log does not claim to have every input.
      lines[0] = lines[0].replace(',"disk":"logged"', "");
      const [found] = right(checkLog(lines)).violations;
      if (found === undefined) continue;
      const { notes } = right(checkLog(lines.slice(0, found.line - 1)));
      assert(!notes.some((note) => note.includes("first to differ")), `seed ${seed}: ${found.message}`);
    }
  });
});
