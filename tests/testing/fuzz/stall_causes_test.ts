/** The causes of a stall follow its facts, also where the small Raft has no bug that produces them. */
import { assertEquals } from "@std/assert";
import { causeIds } from "../../../effects/checks/diagnosis.ts";
import type { HintFacts } from "../../../effects/logs/check/hints/hint_facts.ts";
import { hintOf } from "../../../effects/logs/check/hints/kinds.ts";

type Rejections = HintFacts<"appends-rejected">;

const REJECTIONS: Rejections = {
  kind: "appends-rejected",
  leader: 1,
  node: 3,
  count: 100,
  prev: 6,
  hasWrongPrevTerm: false,
  inSnapshot: null,
  needsSnapshot: false,
  sinceAccepted: null,
  hasAnyAccepted: true,
  sendsSnapshots: false,
  goesBack: false,
  hasLedBefore: false,
  hasHint: false,
};

const ROWS: readonly (readonly [name: string, facts: Partial<Rejections>, causes: readonly string[]])[] = [
  ["no leader ever goes back", { hasLedBefore: true }, ["next-index-not-lowered"]],
  ["a leader stops at its snapshot, and none is ever sent", { goesBack: true, needsSnapshot: true }, [
    "snapshot-not-sent",
    "next-index-not-lowered",
  ]],
  [
    "a returning leader stops at its snapshot, although snapshots work",
    { goesBack: true, hasLedBefore: true, needsSnapshot: true, sendsSnapshots: true },
    ["match-index-not-reset", "snapshot-not-sent", "next-index-not-lowered"],
  ],
  ["the follower has crashed since its acknowledgement", { sinceAccepted: ["crash"] }, ["log-not-persisted"]],
  ["the follower has since accepted a shorter append", { sinceAccepted: ["shorterAppend"] }, [
    "truncation-without-conflict",
  ]],
  ["the leader contradicts its own entry", { hasWrongPrevTerm: true, sinceAccepted: ["crash"] }, ["wrong-prev-term"]],
];

for (const [name, facts, causes] of ROWS) {
  Deno.test(`the causes of endless rejections, if ${name}`, () => {
    const setting = { isSimulated: true, isDriven: true, hasAllSends: true };
    const { diagnosis } = hintOf({ facts: { ...REJECTIONS, ...facts }, quotes: [] }, setting, { nameOf: String });
    assertEquals(causeIds(diagnosis), causes);
  });
}
