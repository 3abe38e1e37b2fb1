import { assertEquals } from "@std/assert";
import { describeFinding } from "../../../effects/runtime/findings/describe_finding.ts";
import type { Finding } from "../../../effects/runtime/findings/finding.ts";
import { nextSteps } from "../../../effects/runtime/findings/next_steps.ts";

const at = Date.parse("2026-03-01T00:46:16.147Z");

Deno.test("a finding states the symptom, then the cause", () => {
  const finding: Finding = {
    cause: { type: "StoodStill", node: 2, leader: true },
    from: at,
    to: at + 4011,
    effects: [{ type: "Elected", node: 1, term: 2, at: at + 2300 }, { type: "WritesWaited", ms: 2300 }],
  };
  assertEquals(
    describeFinding(finding),
    "Writes waited up to 2.3 s. Leader 2 stalled from 00:46:16.1 to 00:46:20.2 (4.0 s). Node 1 was elected at 00:46:18.4.",
  );
});

Deno.test("ongoing, instant and undated findings are formatted", () => {
  const down: Finding = { cause: { type: "Down", node: 3, leader: false }, from: at, to: null, effects: [] };
  assertEquals(describeFinding(down), "Node 3 has been down since 00:46:16.1.");
  const failed: Finding = {
    cause: { type: "FailedRequests", node: 1, refused: 0, why: null, undecided: 1, index: 7 },
    from: at,
    to: at,
    effects: [],
  };
  assertEquals(
    describeFinding(failed),
    "Requests to node 1 failed at 00:46:16.1: 1 with unknown outcome (last at index 7). Cause unknown.",
  );
  const handed: Finding = { cause: { type: "HandedOver", from: 1, to: 2 }, from: 1234, to: 1234, effects: [] };
  assertEquals(describeFinding(handed), "Leader 1 transferred leadership to node 2 at 1.2 s.");
});

Deno.test("repeated crashes are counted", () => {
  const crashed = (times: number): Finding => ({
    cause: { type: "Crashed", node: 3, leader: true, times },
    from: at,
    to: at + 9_000,
    effects: [],
  });
  assertEquals(describeFinding(crashed(1)), "Leader 3 crashed and was down from 00:46:16.1 to 00:46:25.1 (9.0 s).");
  assertEquals(
    describeFinding(crashed(6)),
    "Node 3 crashed 6 times from 00:46:16.1 to 00:46:25.1 (9.0 s), and was started again each time.",
  );
});

Deno.test("requests that were rejected for lack of space have a known cause", () => {
  const cause = { type: "FailedRequests", node: 1, refused: 10, why: "DiskFull", undecided: 0, index: null } as const;
  assertEquals(
    describeFinding({ cause, from: at, to: at, effects: [] }),
    "Requests to node 1 failed at 00:46:16.1: 10 rejected (DiskFull). A voter's disk had too little free space.",
  );
});

Deno.test("a node that stopped on a full disk needs space before it is started", () => {
  const firstStep = (fullUntil: number): string =>
    nextSteps([
      { cause: { type: "Alert", node: 3, what: "its disk is nearly full" }, from: 0, to: fullUntil, effects: [] },
      { cause: { type: "Down", node: 3, leader: false }, from: at, to: null, effects: [] },
    ], { voters: [1, 2, 3], hasLeader: true })[0];
  assertEquals(firstStep(at + 5_000), "Free some space on node 3 first: a node cannot start on a full disk.");
  assertEquals(firstStep(at - 5_000).startsWith("Start node 3."), true);
});
