import { assert, assertArrayIncludes, assertEquals, assertExists, assertGreater } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { reducersDiffer } from "../../../effects/debugger/edit/first_difference.ts";
import { placedRecordsOf } from "../../recording/records.ts";
import { describeWrongStep, withGuess } from "../../../effects/debugger/edit/wrong_step.ts";
import { DetailedReplay } from "../../../effects/debugger/edit/detailed_replay.ts";
import { canonical } from "../../core/properties/canonical.ts";
import { observable } from "../../wire/round_trip.ts";
import { chaos } from "../stories/chaos.ts";
import { FAULTS } from "../stories/faults.ts";
import { landingTest } from "../../support/tiers.ts";

const RUNS = [...chaos(28)].flatMap(([, runs]) => runs);

// The buggy version made the recording and is no longer available, so only the hashes show what it did.
landingTest("the outcomes of most injected bugs are guessed from hashes, and never wrongly", () => {
  const guessed: string[] = [];
  for (const fault of FAULTS) {
    const run = RUNS.find((run) => reducersDiffer(run, fault.step) !== null);
    assertExists(run);
    const replay = new DetailedReplay();
    for (const placed of placedRecordsOf([run], "run", fault.step)) replay.take(placed);
    const wrong = withGuess(replay.wrong[0]);
    if (wrong.expected === null || wrong.before === null || wrong.message === null) continue;
    const [node, outbox] = fault.step(wrong.before, wrong.message);
    assertEquals([observable(wrong.expected[0]), canonical(wrong.expected[1])], [observable(node), canonical(outbox)]);
    assert(wrong.guessed, fault.name);
    assertGreater(wrong.differences.length, 0);
    assertArrayIncludes(describeWrongStep(wrong), ["the recorded outcome, guessed from its checksum:"]);
    guessed.push(fault.name);
  }
  assert(guessed.length >= 7, guessed.join("\n"));
});

Deno.test("there is no guess if no variation matches", () => {
  const [run] = RUNS;
  const replay = new DetailedReplay();
  const strange = placedRecordsOf([run], "run", (node, message) => {
    const step = FAULTS[0].step(node, message);
    return [{ ...step[0], electionElapsed: step[0].electionElapsed + 12_345, timeout: O.some(777) }, step[1]];
  });
  for (const placed of strange) replay.take(placed);
  const wrong = withGuess(replay.wrong[0]);
  assertEquals([wrong.guessed, wrong.expected], [false, null]);
});
