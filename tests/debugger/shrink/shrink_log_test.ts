/** `shrink` reduces the failing logs of random runs to a few dozen lines, and keeps their first findings. */
import { assertEquals, assertGreater, assertLessOrEqual } from "@std/assert";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import {
  filePerNode,
  type Mistake,
  MISTAKES,
  recordRun,
  sharedFile,
  withLostEndings,
} from "../../logs/recorded_runs.ts";
import { COLLECTORS } from "../../logs/saved/forms.ts";
import { assertOnlySentMessages, shrunk } from "./shrunk_logs.ts";

const MAX_LINES = 72;

for (const [name, mistake] of Object.entries(MISTAKES)) {
  releaseTest(`shrink keeps what replay finds if a host ${name}`, async () => {
    let count = 0;
    for (let seed = 1; seed <= times(40, 3); seed++) {
      const recorded = recordRun(seed, mistake);
      const layouts = [
        sharedFile(recorded.shared),
        filePerNode(recorded),
        filePerNode(withLostEndings(recorded, seed)),
      ];
      for (const [i, files] of layouts.entries()) {
        const label = `seed ${seed}, layout ${i}`;
        const result = await shrunk(files, label);
        if (result === null) continue;
        count++;
        if (i === 2) continue;
        assertLessOrEqual(result.lines, MAX_LINES, label);
        if (mistake.receive === undefined) assertOnlySentMessages(result.text, label);
      }
    }
    assertGreater(count, 0, "the mistake must show in some run");
  });
}

landingTest("shrink keeps a finding that depends on where a collector has lost a line", async () => {
  const files = [...filePerNode(recordRun(5, Object.values(MISTAKES)[0]))].map(([name, text]) => {
    const records = text.trimEnd().split("\n").flatMap((line, i) => COLLECTORS["json-file"].collect(line, i, 1));
    return [name, records.map((record, i) => `${i === 2 ? record.slice(0, 30) : record}\n`).join("")] as const;
  });
  const result = await shrunk(new Map(files), "with truncated records");
  assertLessOrEqual(result!.lines, MAX_LINES);
});

landingTest("shrink finds nothing to keep in a correct run", async () => {
  // The schedules repeat one `random` for several ticks, which breaks rule 6 of the contract.
  const { next } = seededRandom(1);
  const receive: Mistake["receive"] = (message) => message.type === "Tick" ? { ...message, random: next() } : message;
  for (let seed = 1; seed <= times(20, 2); seed++) {
    assertEquals(await shrunk(filePerNode(recordRun(seed, { receive })), `seed ${seed}`), null);
  }
});
