/** The checker raises no false alarm on random runs of the reducer, and finds injected bugs from messages alone. */
import { assert, assertEquals, assertGreater } from "@std/assert";
import fc from "fast-check";
import * as E from "fp-ts/lib/Either.js";
import { LogWriter } from "../../effects/recorder/log_writer.ts";
import { checkLog, type LogReport, recordLog } from "../../effects/logs/public.ts";
import { translateLogs } from "../../effects/debugger/open/translate_log.ts";
import { buildTimeline, type Reducer } from "../../effects/debugger/public.ts";
import { groupBy } from "../../effects/base/group_by.ts";
import { anySchedule } from "../core/properties/schedule.ts";
import { PLAIN, type Setup } from "../core/properties/setup.ts";
import { setups } from "../core/properties/setups.ts";
import { World } from "../core/properties/world.ts";
import { right } from "../support/either.ts";
import { times } from "../support/times.ts";
import { etcdJson } from "../logs/foreign/go_formats.ts";
import { FAULTS } from "../debugger/stories/faults.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

const BATCH = 50;

/** The logs of one run with message loss, duplication, slow disks, restarts, snapshots and membership changes. */
function logsOf(
  seed: number,
  setup: Setup,
  reducer?: Reducer,
): { readonly native: string[]; readonly foreign: string[]; readonly recorded: readonly string[] } {
  const [native, foreign]: string[][] = [[], []];
  const writer = new LogWriter();
  const log = recordLog({ now: () => 0 });
  const world = new World(setup, [{
    name: "log",
    started(_host, node) {
      native.push(...writer.begin(node));
      foreign.push(`newRaft ${node.id} [peers: [], term: ${node.term}]`);
    },
    stepped({ before, host, message }) {
      log.step(before, message);
      native.push(writer.message(host.id, message));
      foreign.push(...etcdJson(host.id, message));
    },
  }], reducer);
  for (const action of fc.sample(anySchedule(100), { seed, numRuns: 2 }).flat()) world.act(action);
  return { native, foreign, recorded: log.lines };
}

/** The log as if each node had written its own file. */
function byNode(lines: readonly string[]): readonly string[] {
  return [...groupBy(lines, (line) => /(?:newRaft |"to":)(\d+)/.exec(line)?.[1]).values()].flat();
}

function setupOf(seed: number): Setup {
  return seed % 2 === 0 ? fc.sample(setups, { seed, numRuns: 1 })[0] : { ...PLAIN, voters: seed % 4 === 1 ? 3 : 5 };
}

function assertClean(lines: readonly string[], label: string): LogReport | null {
  const result = checkLog(lines);
  if (E.isLeft(result)) {
    assert(result.left.message.includes("no Raft messages"), `${label}: ${result.left.message}`);
    return null;
  }
  assertEquals(result.right.violations.slice(0, 1), [], label);
  return result.right;
}

// Each batch is a top-level test, so that it has its own timeout.
for (let first = 0; first < times(1_000, 1); first += BATCH) {
  describe(`correct random runs from seed ${first}`, LANDING, () => {
    it("yield no violation, whole or cut at either end", () => {
      let complete = 0;
      for (let seed = first; seed < first + times(BATCH, 4); seed++) {
        const { recorded, ...logs } = logsOf(seed, setupOf(seed));
        assertEquals(assertClean(recorded, `seed ${seed}`)?.skippedRules ?? [], [], `recordLog, seed ${seed}`);
        for (const [format, lines] of Object.entries(logs)) {
          const report = assertClean(lines, `seed ${seed}, ${format}`);
          if (report?.skippedRules.every(({ rules }) => !rules.includes("false-ack"))) complete++;
          // A log that lacks only its first few lines is the hardest case, because it looks complete.
          for (const cut of [1 + seed % 7, 8 + seed % 13, lines.length >> 1]) {
            assertClean(lines.slice(cut, cut + 200), `seed ${seed}, ${format} from ${cut}`);
          }
          if (format === "foreign") assertClean(byNode(lines), `seed ${seed}, grouped by node`);
          assertClean(lines.slice(0, 10 + seed % 100), `seed ${seed}, start of ${format}`);
        }
      }
      assertGreater(complete, times(BATCH, 4) / 2, "most runs must be checked with the rules for complete logs");
    });
  });
}

describe("random runs in etcd's format", () => {
  it("open as timelines", LANDING, async () => {
    for (let seed = 1; seed < times(60, 4); seed += 2) {
      const { foreign } = logsOf(seed, setupOf(seed));
      for (const lines of foreign.length < 40 ? [] : [foreign, foreign.slice(foreign.length >> 1)]) {
        assertGreater(
          right(await buildTimeline(await translateLogs([{ name: "log", open: () => [lines] }]))).length,
          lines.length / 2,
        );
      }
    }
  });

  for (
    const [name, rule] of [
      ["votes are granted without comparing logs", "vote-for-stale-log"],
      ["a second vote in the same term", "two-votes"],
    ]
  ) {
    it(`reveal the bug: ${name}`, () => {
      const { step: reducer } = FAULTS.find((fault) => fault.name === name)!;
      assert(
        Array.from({ length: 30 }).some((_, seed) => {
          const report = checkLog(logsOf(seed, PLAIN, reducer).foreign);
          return E.isRight(report) && report.right.violations[0]?.rule === rule;
        }),
        `none of 30 seeds reported ${rule} as its first violation`,
      );
    });
  }
});
