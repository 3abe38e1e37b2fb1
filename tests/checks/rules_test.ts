/** Each safety rule, next to the most similar run that is correct. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import fc from "fast-check";
import { checkLog, checkMessage, initialEvidence } from "../../effects/logs/public.ts";
import { descending, EMPTY_MAP, insert, type IntMap, lookup } from "../../effects/checks/safety/int_map.ts";
import { right } from "../support/either.ts";

/** A TinyKV message on a link such as `1>2`. */
function line(type: string, link: string, term: number, rest = ""): string {
  return `msg_type:Msg${type} to:${link[2]} from:${link[0]} term:${term} ${rest}`;
}

const request = (link: string, term: number, [index, logTerm] = [0, 0]): string =>
  line("RequestVote", link, term, `log_term:${logTerm} index:${index}`);
const vote = (link: string, term: number): string => line("RequestVoteResponse", link, term);
const ack = (link: string, term: number, index: number): string => line("AppendResponse", link, term, `index:${index}`);
const heartbeat = (link: string, term: number, commit = 0): string => line("Heartbeat", link, term, `commit:${commit}`);
const append = (link: string, term: number, [index, logTerm] = [0, 0], entry = `term:${term}`): string =>
  line("Append", link, term, `log_term:${logTerm} index:${index} entries:<${entry} index:${index + 1} >`);

/** Node 1 wins term 1 and sends entry 1 to node 2. */
const START = [request("1>2", 1), request("1>3", 1), vote("2>1", 1), vote("3>1", 1), append("1>2", 1)];

/** The violations after {@linkcode START}, as `line rule proof-lines`. The first given line is line 6. */
function violationsAfterStart(...lines: readonly string[]): readonly string[] {
  const { skippedRules, violations } = right(checkLog([...START, ...lines]));
  assertEquals(skippedRules, []);
  return violations.map(({ evidence, line, rule }) => `${line} ${rule} ${evidence.map(({ line }) => line)}`);
}

describe("safety rules", () => {
  it("two-leaders is reported once, and a deposed leader may still send", () => {
    assertEquals(violationsAfterStart(heartbeat("3>2", 1), heartbeat("3>1", 1)), [
      "6 two-leaders 5",
      "6 leader-without-majority ",
    ]);
    assertEquals(violationsAfterStart(request("2>3", 2), vote("3>2", 2), heartbeat("2>3", 2), heartbeat("1>3", 1)), []);
  });

  it("two-votes counts a campaign as a vote, but not a repeated vote or a pre-vote", () => {
    assertEquals(violationsAfterStart(request("3>2", 2), request("2>3", 2), vote("3>2", 2)), ["8 two-votes 6"]);
    assertEquals(violationsAfterStart(vote("2>1", 1), line("PreVote", "3>2", 1), line("PreVoteResp", "2>3", 1)), []);
  });

  it("a vote with an old term is credited to the later request, and blamed only if unambiguous", () => {
    assertEquals(violationsAfterStart(request("2>3", 2), vote("3>2", 1), heartbeat("2>3", 2)), []);
    assertEquals(violationsAfterStart(request("3>1", 2), request("2>3", 2), vote("3>2", 0)), ["8 two-votes 6"]);
    assertEquals(violationsAfterStart(request("3>1", 2), request("2>3", 2), request("2>3", 3), vote("3>2", 2)), []);
  });

  it("log-matching compares data and predecessors within one term", () => {
    assertEquals(violationsAfterStart(append("1>3", 1, [0, 0], 'term:1 data:"x"')), ["6 log-matching 5"]);
    const elected = [request("3>2", 2), vote("2>3", 2), append("3>2", 2), append("3>2", 2, [1, 2])];
    assertEquals(violationsAfterStart(...elected), []);
    assertEquals(violationsAfterStart(...elected, append("3>1", 2, [1, 1])), ["10 log-matching 9"]);
  });

  it("log-matching blames one leader for both entries only if its term has no other", () => {
    const causeWith = (link: string): string | undefined =>
      right(checkLog([...START, append(link, 1, [0, 0], 'term:1 data:"x"')])).violations.at(-1)?.cause;
    assertStringIncludes(causeWith("1>3") ?? "", "(1) The leader takes the entries");
    assertStringIncludes(causeWith("3>2") ?? "", "follows from an earlier violation");
  });

  it("leader-without-majority does not count rejections", () => {
    assertEquals(violationsAfterStart(request("2>3", 2), `${vote("3>2", 2)}reject:true`, heartbeat("2>3", 2)), [
      "8 leader-without-majority 6,7",
    ]);
  });

  it("vote-for-stale-log needs proof that the voter stored the entry", () => {
    assertEquals(violationsAfterStart(ack("2>1", 1, 1), request("3>2", 2), vote("2>3", 2)), [
      "8 vote-for-stale-log 6,7",
    ]);
    assertEquals(violationsAfterStart(request("3>2", 2), vote("2>3", 2)), []);
  });

  it("acked-entry-lost allows for truncation by a later leader", () => {
    assertEquals(violationsAfterStart(ack("2>1", 1, 1), request("2>3", 2)), ["7 acked-entry-lost 6"]);
    assertEquals(violationsAfterStart(request("3>2", 2), vote("2>3", 2), append("3>1", 2), request("1>2", 3)), []);
  });

  it("false-ack accepts entries from a snapshot", () => {
    assertEquals(violationsAfterStart(append("1>3", 1, [1, 1]), ack("3>1", 1, 2)), ["7 false-ack 5,6"]);
    const snapshot = line("Snapshot", "1>3", 1, "snapshot:<metadata:<index:1 term:1 > >");
    assertEquals(violationsAfterStart(snapshot, append("1>3", 1, [1, 1]), ack("3>1", 1, 2)), []);
  });

  it("commit-without-majority accepts a commit index inherited from an earlier term", () => {
    assertEquals(violationsAfterStart(heartbeat("1>2", 1, 1), ack("2>1", 1, 1)), ["6 commit-without-majority 5"]);
    assertEquals(
      violationsAfterStart(ack("2>1", 1, 1), request("2>3", 2, [1, 1]), vote("3>2", 2), heartbeat("2>3", 2, 1)),
      [],
    );
  });

  it("commit-of-older-term holds until an entry of the leader's term is acknowledged", () => {
    const replicated = [
      request("2>3", 2, [1, 1]),
      vote("3>2", 2),
      append("2>3", 2, [0, 0], "term:1"),
      ack("3>2", 2, 1),
    ];
    assertEquals(violationsAfterStart(...replicated, heartbeat("2>3", 2, 1)), ["10 commit-of-older-term 6,9"]);
    assertEquals(
      violationsAfterStart(...replicated, append("2>3", 2, [1, 1]), ack("3>2", 2, 2), heartbeat("2>3", 2, 1)),
      [],
    );
  });
});

describe("partial logs", () => {
  it("skip the rules that need every message, and say why", () => {
    for (
      const [lines, reason] of [
        [START.slice(1), "line 2 answers a request that is missing or not recognized"],
        [START.slice(4), "before any election"],
        [[request("1>2", 5), request("1>2", 7, [3, 6])], "term 6, whose election is missing"],
        [START.filter((text) => text.includes("to:2")), "no message to leader 1"],
        [[...START, append("1>3", 1).slice(0, -3)], "line 6 is unreadable"],
        [
          [...START, append("1>2", 1, [1, 1], "entry_type:EntryConfChange term:1")],
          "membership may change from line 6",
        ],
      ] as const
    ) {
      const { skippedRules, violations } = right(checkLog([...lines, heartbeat("3>2", 9)]));
      assertEquals(violations, []);
      assertStringIncludes(skippedRules[0].reason, reason);
    }
  });

  it("do not blame the first leader for votes that may precede the first line", () => {
    const lines = [request("1>3", 1), `${vote("3>1", 1)}reject:true`, heartbeat("1>2", 1)];
    assertEquals(right(checkLog(lines)).violations, []);
    assertEquals(right(checkLog([request("1>2", 1), ...lines])).violations[0].rule, "leader-without-majority");
  });
});

describe("checkMessage", () => {
  it("is pure, so evidence can be forked", () => {
    const granted = { type: "RequestVoteResponse", from: 2, term: 1, granted: true } as const;
    const [evidence] = checkMessage(initialEvidence({ exactTerms: true }), { ...granted, to: 1 });
    const copy = structuredClone(evidence);
    for (let i = 0; i < 2; i++) assertEquals(checkMessage(evidence, { ...granted, to: 3 })[1][0].line, 2);
    assertEquals(evidence, copy);
  });
});

describe("IntMap", () => {
  it("agrees with Map", () => {
    const key = fc.oneof(fc.nat(300), fc.maxSafeNat());
    fc.assert(
      fc.property(fc.array(key), key, (keys, max) => {
        const map = keys.reduce<IntMap<number>>((map, key, i) => insert(map, key, i), EMPTY_MAP);
        const model = new Map(keys.map((key, i) => [key, i]));
        for (const key of [...keys, max]) assertEquals(lookup(map, key), model.get(key));
        assertEquals([...descending(map, max)], [...model].filter(([key]) => key <= max).sort(([a], [b]) => b - a));
      }),
      { seed: 1 },
    );
  });
});
