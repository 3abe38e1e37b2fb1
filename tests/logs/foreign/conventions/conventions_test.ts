/** The verdict on a run does not depend on how it is printed. */
import { assert, assertEquals, assertGreater } from "@std/assert";
import type { LogReport } from "../../../../effects/logs/public.ts";
import { isHandlerHint } from "../../../../effects/logs/check/hints/kinds.ts";
import { LANDING, RELEASE } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { PLAIN, randomConvention, reportOn } from "./conventions.ts";
import { simulate } from "./homemade_raft.ts";
import { MUTANTS, randomFrom, randomRun } from "./runs.ts";
import { describe, it } from "../../../support/bdd.ts";

/** The hints that claim a wrong answer. The others describe lost messages, which these runs do have. */
const ACCUSING = /^(?:wrong-|term-|match-rejected|entries-truncated|vote-refused)/;

describe("under random conventions", LANDING, () => {
  it("correct runs are checked in full, and get no violation", async () => {
    for (let seed = 0; seed < times(400, 2); seed++) {
      const convention = randomConvention(randomFrom(seed));
      const label = `seed ${seed}, ${JSON.stringify(convention)}`;
      const { hints, skippedRules, violations } = await reportOn([randomRun(seed + 1000), randomRun(seed)], convention);
      assertEquals(violations.slice(0, 1).map(({ line, message }) => `${line}: ${message}`), [], label);
      assertEquals(skippedRules.map(({ reason }) => reason), [], label);
      assertEquals(hints.filter(({ kind }) => ACCUSING.test(kind)).map(({ message }) => message), [], label);
    }
  });

  for (const hostility of ["delays", "duplicate requests", "duplicates"] as const) {
    it(`${hostility} neither split a correct run nor get a node blamed`, RELEASE, async () => {
      const wrong: string[] = [];
      for (let seed = 0; seed < times(60, 8); seed++) {
        const usual = randomConvention(randomFrom(seed));
        const form = seed % 5 === 4 ? "bare responses" : usual.form;
        const convention = { ...usual, form, runner: null, statesFacts: seed % 4 < 2 };
        const size = seed % 2 === 0 ? 3 : 5;
        const run = simulate("", seed, { hostility, sizes: [size, size] }).slice(0, 500);
        const { hints, notes, skippedRules, violations } = await reportOn([run], convention);
        const isComplete = convention.files === "one" && form !== "bare responses";
        const findings = [
          ...notes.filter((note) => note.includes("created again")),
          ...[...violations, ...hints.filter(isHandlerHint)].map(({ message }) => message),
          ...isComplete ? skippedRules.map(({ reason }) => reason) : [],
        ];
        if (findings.length > 0) wrong.push(`seed ${seed}, ${form}, ${convention.files}: ${findings[0]}`);
      }
      assertEquals(wrong, []);
    });
  }

  for (const [rule, mutant] of Object.entries(MUTANTS)) {
    it(`${rule} is found if the plainest log shows it`, LANDING, async () => {
      const hasRule = ({ violations }: LogReport): boolean => violations.some((one) => one.rule === rule);
      let found = 0;
      for (let seed = 0; found < times(40, 2) && seed < 2_000; seed++) {
        const [run, convention] = [randomRun(seed, mutant), randomConvention(randomFrom(seed))];
        // A response that is lost shows only in a log of calls.
        if (!hasRule(await reportOn([run], { ...PLAIN, form: convention.form }))) continue;
        const report = await reportOn([randomRun(seed + 1000), run], convention);
        // Separate files may not show whether an acknowledgement came before a commit, or before the entries.
        const needsOrder = convention.files !== "one" &&
          (rule === "commit-without-majority" || (rule === "false-ack" && convention.form !== "calls"));
        if (hasRule(report)) found++;
        else assert(needsOrder, `seed ${seed}, ${JSON.stringify(convention)}: ${JSON.stringify(report.skippedRules)}`);
      }
      assertGreater(found, 1);
    });
  }
});
