/** Membership changes, pre-votes, unusual starts and early ends get no correct run blamed, and hide no bug. */
import { assert, assertEquals, assertGreater } from "@std/assert";
import { COMPLETE_LOG_RULES } from "../../../../effects/checks/safety/rules.ts";
import { checkLog, type LogReport } from "../../../../effects/logs/public.ts";
import { right } from "../../../support/either.ts";
import { landingTest, releaseTest } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { type Convention, PLAIN, printRuns, randomConvention, reportOn } from "./conventions.ts";
import { type Extensions, simulate } from "./homemade_raft.ts";
import { randomFrom, type Run, scriptedRun } from "./runs.ts";

type OneOf = <const A>(options: readonly A[]) => A;

const EXTENSIONS: Readonly<Record<string, (oneOf: OneOf) => Extensions>> = {
  "membership changes": (oneOf) => ({ sizes: oneOf([[3, 5], [5, 3], [1, 3], [4, 2], [2, 5]]) }),
  "pre-votes": (oneOf) => ({ preVote: oneOf(["request's term", "voter's term"]) }),
  "a first entry": (oneOf) => ({ firstEntry: oneOf([[1, 0], [1, 1], [3, 2], [7, 7]]) }),
  "a leader that appoints itself": () => ({ isAppointed: true }),
};

/** Every other seed combines the named extension with a second one. */
function sample(name: string, seed: number): { extensions: Extensions; convention: Convention; label: string } {
  const random = randomFrom(seed);
  const oneOf: OneOf = (options) => options[random(options.length)];
  const extensions = { ...seed % 2 === 1 && oneOf(Object.values(EXTENSIONS))(oneOf), ...EXTENSIONS[name](oneOf) };
  const usual = randomConvention(random);
  const convention: Convention = {
    ...usual,
    // Node's runner prints no titles, and only an ordinary first election shows where a test begins.
    runner: usual.runner === "Node" ? "marker" : usual.runner,
    statesFacts: oneOf([true, false]),
    flagsResponses: oneOf([true, false]),
    entryTypes: oneOf([[0, 2], [0, 1], ["COMMAND", "CONFIG"]]),
  };
  return { extensions, convention, label: JSON.stringify({ seed, ...extensions, ...convention }) };
}

function findingsOf({ hints, violations }: Pick<LogReport, "hints" | "violations">): readonly string[] {
  return [...violations.slice(0, 1), ...hints].map(({ message }) => message);
}

async function assertCorrect(name: string, seed: number): Promise<void> {
  const { convention, extensions, label } = sample(name, seed);
  const run = simulate("", seed, extensions);
  const { hints, skippedRules, violations } = await reportOn([run.slice(0, 150), run], convention);
  // If the log does not state its changing voters, the report may ask for them.
  const mayAsk = extensions.sizes !== undefined && !convention.statesFacts;
  const others = hints.filter(({ kind }) => !mayAsk || kind !== "assumed-voters");
  assertEquals(findingsOf({ hints: others, violations }), [], label);
  if (!mayAsk || convention.files === "one") assertEquals(skippedRules.map(({ reason }) => reason), [], label);
}

function reportOnFailure(run: Run, convention: Convention): LogReport {
  const [lines] = printRuns([run], { ...convention, files: "one", runner: null }, randomFrom(0));
  return right(checkLog(["=== RUN   TestRaft", ...lines, "    raft_test.go:9: bad state", "--- FAIL: TestRaft (1s)"]));
}

for (const name of Object.keys(EXTENSIONS)) {
  releaseTest(`correct runs with ${name} are checked in full, and get no finding`, async () => {
    for (let seed = 0; seed < times(30, 4); seed++) await assertCorrect(name, seed);
  });

  landingTest(`bugs are found in runs with ${name}`, async () => {
    const { extensions } = sample(name, 0);
    const convention: Convention = { ...PLAIN, form: "matchIndex", statesFacts: true };
    for (
      const [bug, rule] of [["commits with a minority", "commit-without-majority"], [
        "counts refusals",
        "leader-without-majority",
      ]]
    ) {
      for (let seed = 0;; seed++) {
        const { violations } = await reportOn([simulate(bug, seed, extensions)], convention);
        if (violations.some((one) => one.rule === rule)) break;
        assert(seed < 5, bug);
      }
    }
  });
}

landingTest("a correct run whose test fails during an election gets no finding", () => {
  for (let seed = 0; seed < times(10, 2); seed++) {
    const { convention, label } = sample("pre-votes", seed);
    const run = simulate("", seed);
    const start = run.findIndex((one) => "call" in one && one.call.request.term === 2);
    for (let end = start + 1; end < start + 12; end++) {
      assertEquals(findingsOf(reportOnFailure(run.slice(0, end), convention)), [], `${end} of ${label}`);
    }
  }
});

landingTest("a run that stops when two nodes apply different commands gets that violation", () => {
  let diverged = 0;
  for (const bug of ["never truncates", "skips the term check", "appends blindly", "skips the up-to-date check"]) {
    for (let seed = 0; seed < times(10, 2); seed++) {
      const [run, commands] = [simulate(bug, seed), [] as string[]];
      const end = run.findIndex((one) => "command" in one && (commands[one.index] ??= one.command) !== one.command);
      if (end < 0) continue;
      diverged++;
      const convention = { ...randomConvention(randomFrom(seed)), statesFacts: true };
      const { skippedRules, violations } = reportOnFailure(run.slice(0, end + 1), convention);
      const found = violations.find(({ section }) => section === "§5.4.3");
      assertGreater(found?.evidence.length ?? 0, 1, `${bug}, seed ${seed}`);
      assertEquals(violations.filter(({ rule }) => skippedRules.some(({ rules }) => rules.includes(rule))), []);
    }
  }
  assertGreater(diverged, 3);
});

landingTest("a first entry of the first leader's own term does not show how a candidate counts its log", async () => {
  const run = simulate("", 42, { sizes: [2, 5], firstEntry: [3, 2] });
  const convention: Convention = { ...PLAIN, indexes: "from 0", entryTypes: [0, 2] };
  const end = run.findIndex((one) => "call" in one && "last" in one.call.request && one.call.request.last.index > 1);
  assertEquals((await reportOn([run.slice(0, end + 1)], convention)).violations, []);
});

landingTest("responses that are merged before their leader's first append count as answers", async () => {
  const run = simulate("", 163, { sizes: [4, 2], isAppointed: true });
  const convention: Convention = { ...PLAIN, form: "matchIndex", files: "per node", statesFacts: true };
  assertEquals(findingsOf(await reportOn([run], convention)), []);
});

landingTest("a node that joins an appointed leader is not taken to start with the entry that it is sent", async () => {
  const run = simulate("", 896, { sizes: [2, 5], preVote: "request's term", isAppointed: true });
  const convention: Convention = { ...PLAIN, form: "matchIndex", files: "per node", statesFacts: true };
  const report = await reportOn([run.slice(0, 150)], convention);
  assertEquals([findingsOf(report), report.skippedRules], [[], []]);
});

landingTest("a vote that overtakes the unflagged answer to its pre-vote is not a second vote", async () => {
  const run = simulate("", 803, { sizes: [5, 3], preVote: "voter's term", firstEntry: [1, 1] });
  const convention: Convention = { ...PLAIN, form: "matchIndex", statesFacts: true };
  assertEquals(findingsOf(await reportOn([run.slice(0, 150)], convention)), []);
});

releaseTest(
  "a growing cluster without its voters gets no finding about a majority but the request to state them",
  () => {
    const convention: Convention = { ...PLAIN, entryTypes: [0, 2] };
    for (const [seed, extensions] of [[1084, {}], [772, { preVote: "voter's term", firstEntry: [1, 0] }]] as const) {
      const run = simulate("", seed, { sizes: [3, 5], ...extensions });
      for (let end = 10; end < 200; end += 5) {
        const { hints, violations } = reportOnFailure(run.slice(0, end), convention);
        const others = hints.filter(({ kind }) => kind === "commit-stalled");
        assertEquals(findingsOf({ hints: others, violations }), [], `${end} of seed ${seed}`);
      }
    }
  },
);

landingTest("one file in its true order is checked in full, even if its calls are grouped by receiver", async () => {
  for (let seed = 0; seed < times(100, 10); seed++) {
    const usual = randomConvention(randomFrom(seed));
    // Only a named test may make up a leader, and Node's runner names it afterwards.
    const runner = usual.runner === null || usual.runner === "Node" ? "marker" : usual.runner;
    const convention: Convention = { ...usual, form: "calls", files: "one", runner };
    const report = await reportOn([scriptedRun(seed)], convention);
    const reasons = report.skippedRules.map(({ reason }) => reason);
    assertEquals([...findingsOf(report), ...reasons], [], JSON.stringify({ seed, ...convention }));
  }
});

releaseTest("a rule that a damaged log violates is not listed as skipped", () => {
  let partial = 0;
  for (let seed = 0; seed < times(20, 4); seed++) {
    const convention: Convention = { ...randomConvention(randomFrom(seed)), syntax: "JSON", hasDebugLines: false };
    const run = simulate(seed % 2 === 0 ? "counts refusals" : "commits with a minority", seed);
    const [lines] = printRuns([run], { ...convention, files: "one", runner: null }, randomFrom(0));
    // The damage turns rules off for the first terms, and the bug shows in later ones.
    const { skippedRules, violations } = right(checkLog(lines.with(9, lines[9].slice(0, -5))));
    const skipped = skippedRules.flatMap(({ rules }) => rules);
    assertEquals(violations.filter(({ rule }) => skipped.includes(rule)).slice(0, 1), [], `seed ${seed}`);
    if (skipped.length > 0 && violations.some(({ rule }) => COMPLETE_LOG_RULES.includes(rule))) partial++;
  }
  assertGreater(partial, 1);
});

releaseTest("a test gets the same kinds of violation after noisy tests as alone", async () => {
  const noisy = simulate("commits with a minority", 0);
  for (let seed = 0; seed < times(8, 2); seed++) {
    const run = simulate(seed % 2 === 0 ? "votes twice" : "skips the up-to-date check", seed);
    const usual = randomConvention(randomFrom(seed));
    const convention: Convention = { ...usual, files: "one", runner: usual.runner === "Go" ? "Go" : "marker" };
    const rulesIn = ({ violations }: LogReport, name: string): ReadonlySet<string> =>
      new Set(violations.filter(({ test }) => test === name).map(({ rule }) => rule));
    const alone = rulesIn(await reportOn([run], convention), "test_0");
    const together = await reportOn([...Array(12).fill(noisy), run], convention);
    assertGreater(alone.size, 0, `seed ${seed}`);
    assertGreater(together.violations.length, 99, `seed ${seed}`);
    assertEquals(rulesIn(together, "test_12"), alone, `seed ${seed}`);
  }
});
