// What a node concludes from its replies. The exhaustive test covers every cluster of up to four voters.
import { assert, assertEquals } from "@std/assert";
import type { Comparison } from "../../../core/marks/peers.ts";
import {
  afterReplies,
  afterStates,
  type Agreement,
  excuseMs,
  extended,
  mustHold,
} from "../../../core/marks/replies.ts";
import { compareTrails, pointsToCheck, type TrailPoint, withAnchor } from "../../../core/marks/trail.ts";
import { START } from "./guards.ts";

/** What node 1 knows of a peer: whether its replies are the same, and whether its state is. Null is unknown. */
type Knowledge = readonly [replies: boolean | null, state: boolean | null];

const KNOWLEDGE = [true, false, null].flatMap((replies) =>
  [true, false, null].map((state): Knowledge => [replies, state])
);

function peersOf(count: number): readonly (readonly Knowledge[])[] {
  return count === 0 ? [[]] : peersOf(count - 1).flatMap((some) => KNOWLEDGE.map((one) => [...some, one]));
}

const [INDEX, UNTIL] = [7, 100];

function agreementsOf(peers: readonly Knowledge[], voters: readonly number[], hashedAt = INDEX) {
  const hashes = peers.flatMap(([, isSame], i) => isSame === null ? [] : [[i + 2, isSame ? "a" : "b"] as const]);
  const comparisons: Comparison[] = [[hashedAt, new Map([[1, "a"], ...hashes])]];
  return new Map(peers.flatMap(([isSame], i): (readonly [number, Agreement])[] => {
    if (isSame === null) return [];
    return [[
      i + 2,
      afterStates(afterReplies(undefined, INDEX, isSame, UNTIL), i + 2, comparisons, { id: 1, voters }, UNTIL),
    ]];
  }));
}

Deno.test("a node holds its replies exactly while a voter differs, and neither replies nor states give it a majority", () => {
  const seen = new Set<string>();
  for (const peers of [1, 2, 3].flatMap(peersOf)) {
    for (let count = 1; count <= peers.length + 1; count++) {
      const voters = Array.from({ length: count }, (_, i) => i + 1);
      const others = peers.slice(0, count - 1);
      const hasMajority = (part: 0 | 1) => 2 * (1 + others.filter((one) => one[part] === true).length) > count;
      const suspects = hasMajority(0) || hasMajority(1)
        ? []
        : others.filter(([replies, state]) => replies === false && !state);
      // Only a state that is known to differ is waited for without a limit.
      const expected = [suspects.length > 0, suspects.some(([, state]) => state === false)];
      const found = [0, UNTIL].map((now) => mustHold(agreementsOf(peers, voters), { id: 1, voters }, now));
      assertEquals(found, expected, `${JSON.stringify(peers)} with ${count} voters`);
      seen.add(`${found}`);
    }
  }
  assertEquals(seen.size, 3);
});

Deno.test("equal states from before the difference excuse nothing, and an excuse lasts longer for a slower hash", () => {
  const types = [INDEX - 1, INDEX].map((hashedAt) => agreementsOf([[false, true]], [1, 2], hashedAt).get(2)?.type);
  assertEquals(types, ["Different", "Excused"]);
  assertEquals(afterReplies({ type: "Excused", until: 1 }, 9, false, UNTIL), { type: "Excused", until: 1 });
  assertEquals([0, 100, Infinity].map(excuseMs), [20, 1_000, Infinity]);
});

Deno.test("a wait for the states can be extended only while it lasts", () => {
  const holdsAt = (extendedAt: number) => {
    const agreement = extended(afterReplies(undefined, INDEX, false, UNTIL), extendedAt, 2 * UNTIL);
    return mustHold(new Map([[2, agreement]]), { id: 1, voters: [1, 2] }, UNTIL + 1);
  };
  assertEquals([holdsAt(UNTIL - 1), holdsAt(UNTIL)], [true, false]);
});

const points = (...sums: readonly number[]): readonly TrailPoint[] => sums.map((sum, i) => ({ index: i + 2, sum }));

Deno.test("other replies count as a change only if those before the mark are the same", () => {
  const stored = points(2 ** 32 - 1, 4, 9);
  const compare = (...sums: readonly number[]) => compareTrails(stored, points(...sums), 3);
  assertEquals([compare(0, 5, 10), compare(0, 6, 11), compare(0, 6, 12), compare(0, 5, 11)], [
    "Same",
    "Reworded",
    "Reworded",
    "Changed",
  ]);
});

Deno.test("a replay checks the points from its snapshot to its commit index, up to a skipped entry", () => {
  const indexes = (skipEntries: readonly number[]) =>
    pointsToCheck([{ index: 1, sum: 0 }, ...points(0, 0, 0, 0, 0)], { ...START, skipEntries }).map(({ index }) =>
      index
    );
  assertEquals([indexes([]), indexes([1, 4])], [[2, 3, 4, 5], [2, 3]]);
});

Deno.test("a trail keeps the point of its snapshot, however many marks follow", () => {
  const anchors = points(0, 0, 0, 0, 0, 0, 0, 0).reduce(
    (kept, point) => withAnchor(kept, point, Math.min(point.index, 3)),
    points(),
  );
  assertEquals(anchors.map(({ index }) => index), [3, 7, 8, 9]);
  assert(withAnchor(anchors, { index: 9, sum: 1 }, 8).length === 2, "a point replaces one at the same index");
});
