import { assert, assertEquals, assertGreater } from "@std/assert";
import {
  type ClusterFacts,
  countLongRunningAsEstablished,
  isDeparting,
  type MemberFacts,
  wantedVoters,
} from "../../../core/forming/wanted_voters.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { times } from "../../support/times.ts";
import { landingTest } from "../../support/tiers.ts";

/**
 * One word for each member, with ids from 1. Node 1 leads. `E`, `Y` and `P` are established, young and permanent voters,
 * and learners in lower case. `>` leaves, `?` is silent, `x` is dead, `~` lags, and a digit is an `expect` of its own.
 * `!` marks a young member that is long-running.
 */
function clusterOf(words: string, expect = 3): ClusterFacts {
  const members = words.split(" ").map((word, i): MemberFacts => ({
    id: i + 1,
    isVoter: /[EYP]/.test(word),
    isPromotable: !/[EYP?x~]/.test(word),
    ephemeralExpect: /p/i.test(word) ? 0 : Number(/\d/.exec(word) ?? expect),
    isYoung: /y/i.test(word),
    isLongRunning: word.includes("!"),
    isLeaving: word.includes(">"),
    health: word.includes("x") ? "Dead" : word.includes("?") ? "Silent" : "Live",
  }));
  return countLongRunningAsEstablished({ leader: 1, members, mayDemote: true });
}

const wantedIds = (cluster: ClusterFacts): string => wantedVoters(cluster).map(({ id }) => id).sort().join("");

function table(title: string, rows: readonly [name: string, members: string, voters: string, expect?: number][]): void {
  Deno.test(`wanted voters: ${title}`, () => {
    for (const [name, words, voters, expect] of rows) assertEquals(wantedIds(clusterOf(words, expect)), voters, name);
  });
}

table("promotion", [
  ["three grow to five at once", "E E E y y", "12345"],
  ["a third newcomer waits", "E E E y y y", "12345"],
  ["until any of them is established", "E E E E Y y", "123456"],
  ["or it is itself", "E E E Y Y e", "123456"],
  ["or fewer than expect stay", "E E E> Y Y y", "12456"],
  ["or survive", "E E Ex Y Y y", "12456"],
  ["a slow voter does not end the protection", "E E E? Y Y y", "12345"],
  ["nor does a newcomer's expect", "E E E Y1 Y9 y9", "12345"],
  ["permanent voters are established", "P P P y y y", "12345"],
  ["a dead one is no help", "E E E Px y y", "12345"],
  ["nor is a learner that lags", "E E e~ y y y", "12456"],
  ["nothing waits with an expect below three", "E E y y y", "12345", 2],
  ["a permanent learner never waits", "E E E? p p p", "123456"],
  ["a learner that lags or leaves is not promoted", "E E E y~ y> e>", "123"],
]);

table("a release that cannot read the state", [
  ["beside established voters, it stays a minority", "E E E Y! Y! y!", "12345"],
  ["and loses the votes that would be needed", "E E E E> Y! Y! Y!", "12356"],
  ["once it has replaced them, the next release stays a minority", "Y! Y! Y! y y y", "12345"],
  ["also if it has replaced only some", "E Y! Y! y y y", "12345"],
  ["or a process of the next release is established", "Y! Y! Y! E y y y y", "1234567"],
  ["fewer than expect protect nothing", "Y! Y! Y!> y y y", "12456"],
  ["a learner does not stand in", "E E y! y y y", "123456"],
]);

table("dead voters", [
  ["an expected voter stays", "E E Ex y~", "123"],
  ["a surplus one goes, but no more", "E E E Ex Ex", "1235", 4],
  ["not while it is only silent", "E E E E?", "1234"],
  ["a permanent one stays", "E E E Px", "1234"],
  ["the newest voter can lower the size", "E Ex E2", "13"],
  ["or raise it", "E Ex E4 P", "1234"],
  ["but not once it is dead", "E E E Y5x", "123"],
  ["the last ephemeral voter goes too", "P P P Ex", "123"],
  ["a newcomer is swapped in", "E E Ex y", "124"],
  ["also below expect", "E E Ex y", "124", 5],
  ["and if the others would keep a majority", "E E E Ex y", "1235", 6],
  ["so is an established learner", "E E E Ex e", "1235", 6],
  ["each replaces one", "E E E Ex Ex y", "12356", 7],
  ["within expect, a newcomer waits for the swap", "E E E E? y", "1234", 5],
  ["beyond it, the silent voter will go anyway", "E E E E? y", "12345", 4],
  ["a surplus voter goes in the same change", "E E E E Ex y", "12346", 5],
  ["newcomers wait while a voter is only silent", "E E E? y y", "123"],
  ["except beside an established learner", "E E E? e y", "12345"],
  ["or if that voter is permanent", "E E Px y", "1234"],
  ["crashed newcomers make room for others", "E E E Yx Yx y y y", "12367"],
  ["nothing changes without a live majority", "E Ex E E? E?", "12345"],
]);

table("leaving", [
  ["leavers go together", "E E> E> E> E> E", "16"],
  ["with a dead voter that would block them", "E E> Ex", "1"],
  ["but with no other", "E E E> Ex Ex", "125", 5],
  ["they wait for a silent voter", "E E> E?", "123"],
  ["and for a permanent one", "E E> Px", "123"],
  ["learners do not count as remaining voters", "E E> E? y~ e~", "123"],
  ["but are promoted if only that lets a leaver go", "E E> E? y y", "134"],
  ["unless they would outvote slow established voters", "E E? E? E> E> y y y", "12345"],
  ["as many as possible go", "E E>? E> E> E> E?", "136"],
  ["the last voter stays", "E> E> E> y~", "1"],
  ["also while its successor is promoted", "E> E> y", "13"],
  ["a leader with a successor can go", "E> E E", "23"],
  ["the newest young voters lose the votes that would be needed", "E E E E> E> Y Y Y Y", "12367"],
  ["silent ones first", "E E E E> Y? Y Y", "12367"],
  ["no vote is taken back only because members have aged", "E E E Y Y Y", "123456"],
]);

Deno.test("wanted voters: the leader keeps its vote, and so does everybody beside an older release", () => {
  const cluster = clusterOf("E E E E> Y Y Y");
  assertEquals(wantedIds({ ...cluster, leader: 7 }), "12357");
  assertEquals(wantedIds({ ...cluster, mayDemote: false }), "123567");
  assertEquals(wantedIds({ ...clusterOf("E> E> E>"), leader: 2 }), "2");
});

landingTest("wanted voters: random clusters keep both guarantees, and come to rest", () => {
  const random = seededRandom(1);
  const pick = (options: string): string => options[Math.floor(random.next() * options.length)].trim();
  const isMajority = (voters: readonly MemberFacts[], counts: (voter: MemberFacts) => boolean): boolean =>
    2 * voters.filter(counts).length > voters.length;
  const isLive = ({ health }: MemberFacts): boolean => health === "Live";
  const isEstablished = ({ isYoung }: MemberFacts): boolean => !isYoung;
  const next = (cluster: ClusterFacts): ClusterFacts => {
    const wanted = wantedVoters(cluster);
    const members = cluster.members.filter((one) => wanted.includes(one) || !isDeparting(one))
      .map((one) => ({ ...one, isVoter: wanted.includes(one), isPromotable: !wanted.includes(one) && isLive(one) }));
    return { ...cluster, members };
  };
  const checked = { first: 0, second: 0 };
  for (let run = 0; run < times(50_000, 2_000); run++) {
    const others = Array.from({ length: 1 + run % 11 }, () => pick("EEEEYYyye") + pick("   >") + pick("     ?x"));
    const words = [pick("EY"), ...others].join(" ");
    const cluster = clusterOf(words);
    const voters = cluster.members.filter(({ isVoter }) => isVoter);
    if (!isMajority(voters, isLive)) continue;
    const wanted = wantedVoters(cluster);
    assert(isMajority(wanted, isLive), words);
    const established = voters.filter(isEstablished);
    const stayCount = established.filter(({ isLeaving }) => !isLeaving).length;
    if (stayCount >= 3 && established.every(isLive) && isMajority(voters, isEstablished)) {
      checked.first++;
      assert(isMajority(wanted, isEstablished), words);
    }
    if (!words.includes("?")) {
      checked.second++;
      assert(!wanted.some(({ isLeaving }) => isLeaving), words);
    }
    const settled = next(next(next(cluster)));
    assertEquals(next(settled), settled, words);
  }
  assertGreater(Math.min(checked.first, checked.second), 100);
});
