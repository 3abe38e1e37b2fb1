import { assertEquals } from "@std/assert";
import { ofVoters } from "../../../core/configuration.ts";
import {
  hasCaughtUp,
  type History,
  keepsLiveQuorum,
  mayPromote,
  NO_HISTORY,
  type Promotion,
  tickHistory,
} from "../../../core/forming/voters.ts";
import { Log } from "../../../core/mod.ts";
import { type Changes, follower, leader, peer } from "../nodes.ts";

const configuration = { ...ofVoters(1, 2, 3, 4), voters: [1, 2, 3], learners: [4] };

/** A second ago, the commit index was 100. */
const RECENT: History = { ...NO_HISTORY, commits: [{ at: 0, index: 100 }, { at: 1_000, index: 200 }] };

const reports = (...unhealthy: number[]): Changes => ({
  election: { peers: [1, 3, 4, 5].map((id) => peer(id, { healthy: !unhealthy.includes(id) })) },
});

/** A leader with the learner 4. Members have every entry, unless `matches` has another index for them. */
function leaderWith(matches: Readonly<Record<number, number>>, changes: Changes = {}) {
  const progress = Object.fromEntries([1, 2, 3, 4].map((id) => [id, { match: matches[id] ?? 200 }]));
  return leader({ configuration, commit: 200, ...changes }, {}, progress);
}

Deno.test("promotion: a leader with a learner remembers a second of commits, and five of unhealthy members", () => {
  assertEquals(tickHistory(tickHistory(NO_HISTORY, leaderWith({}, { commit: 100 }), 0), leaderWith({}), 1_000), RECENT);
  assertEquals(tickHistory(RECENT, leaderWith({}), 1_001).commits.map(({ at }) => at), [1_000, 1_001]);
  const troubled = tickHistory(RECENT, leaderWith({}, reports(3)), 2_000);
  const remembered = (now: number) => [...tickHistory(troubled, leaderWith({}, reports()), now).unhealthyAt.keys()];
  assertEquals([remembered(7_000), remembered(7_001)], [[3], []]);
  for (const node of [leader(), follower({ configuration })]) {
    assertEquals(tickHistory(troubled, node, 2_000), { commits: [], unhealthyAt: new Map() });
  }
});

Deno.test("promotion: a learner may lag by 64 entries or by one second", () => {
  const at = (match: number, history = RECENT, commit = 200) =>
    hasCaughtUp(leaderWith({ 4: match }, { commit }), history, 4);
  assertEquals([at(136, NO_HISTORY), at(135, NO_HISTORY), at(100), at(99)], [true, false, true, false]);
  assertEquals([at(1, NO_HISTORY, 2), at(0, NO_HISTORY, 2)], [true, false]);
  assertEquals([1, 5].map((id) => hasCaughtUp(leaderWith({}), RECENT, id)), [true, false]);
});

Deno.test("promotion: a learner that is behind does not become a voter that the quorum needs", () => {
  const COMPACTED = { log: Log.after({ index: 50, term: 1 }) };
  const may = (
    matches: Record<number, number>,
    more: Partial<Promotion> = {},
    changes: Changes = {},
    history = RECENT,
  ) => {
    const promotion = { id: 4, applied: 49, voters: [1, 2, 3, 4], isForced: false, ...more };
    return mayPromote(leaderWith(matches, { ...COMPACTED, ...changes }), history, promotion);
  };
  const rows = {
    "all voters are healthy": [may({}, {}, reports(4, 5)), true],
    "one lags": [may({ 1: 99 }), false],
    "one is unhealthy": [may({}, {}, reports(3)), false],
    "or was a moment ago": [may({}, {}, {}, { ...RECENT, unhealthyAt: new Map([[3, 0]]) }), false],
    "the snapshot is loaded": [may({ 1: 99 }, { applied: 50 }), true],
    "or nothing is reported": [may({ 1: 99 }, { applied: undefined }), true],
    "but recent entries are missing": [may({ 1: 99, 4: 199 }, { applied: 50 }, {}, NO_HISTORY), false],
    "the lagging voter is removed": [may({ 1: 99 }, { voters: [2, 4] }), true],
    "the others are a majority": [may({ 1: 99 }, { voters: [1, 2, 3, 4, 5] }), true],
    "the change is forced": [may({ 1: 99 }, { isForced: true }), true],
    "which promotes no learner that has not caught up": [may({ 4: 99 }, { isForced: true }), false],
  };
  for (const [name, [actual, expected]] of Object.entries(rows)) assertEquals(actual, expected, name);
});

Deno.test("a change of voters needs a live majority of the new ones", () => {
  const keeps = (after: number[], ...live: number[]) => keepsLiveQuorum([1, 2, 3], after, (id) => live.includes(id));
  assertEquals([keeps([3, 2, 1]), keeps([1, 2], 1, 2), keeps([1, 2, 4], 1, 4)], [true, true, true]);
  assertEquals([keeps([1, 2], 1, 3), keeps([1, 2, 4], 1, 3)], [false, false]);
});
