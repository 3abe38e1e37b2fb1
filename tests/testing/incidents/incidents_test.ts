// The report checker recognizes every cause and detects omissions and false claims.
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import * as TE from "fp-ts/lib/TaskEither.js";
import { exitCode } from "../../../effects/cli/exit_code.ts";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { type IncidentRunner, incidents } from "../../tools/commands/incidents.ts";
import { incidentsCommand } from "../../tools/commands/commands.ts";
import { describeFinding } from "../../../effects/runtime/findings/describe_finding.ts";
import type { Cause, Finding } from "../../../effects/runtime/findings/finding.ts";
import { checkScreen } from "../../tools/incidents/check_report.ts";
import type { ExpectedFinding } from "../../tools/incidents/expected_finding.ts";
import { right } from "../../support/either.ts";
import { releaseTest } from "../../support/tiers.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { inFolder } from "../../support/directory.ts";

const FROM = Date.parse("2026-12-18T23:59:57.147Z");
const TO = FROM + 4_011;

/** Every cause with its affected nodes. */
const CAUSES: { readonly [T in Cause["type"]]: readonly [Extract<Cause, { type: T }>, nodes: readonly number[]] } = {
  StoodStill: [{ type: "StoodStill", node: 2, leader: true }, [2]],
  SlowDisk: [{ type: "SlowDisk", node: 2, leader: false, slowestMs: 1_900 }, [2]],
  Cut: [{ type: "Cut", senders: [1], receivers: [2, 3], bothWays: true }, [1, 2, 3]],
  LostMessages: [{ type: "LostMessages", senders: [1], receivers: [2], bothWays: false, lost: 7, of: 90 }, [1, 2]],
  SlowMessages: [{ type: "SlowMessages", senders: [1], receivers: [2], bothWays: true, slowestMs: 2_700 }, [1, 2]],
  Unheard: [{ type: "Unheard", node: 2, leader: true, by: [1, 3], isRecorded: false }, [1, 2, 3]],
  LostData: [{ type: "LostData", node: 3, entries: 55 }, [3]],
  Empty: [{ type: "Empty", node: 3 }, [3]],
  Removed: [{ type: "Removed", node: 3 }, [3]],
  Crashed: [{ type: "Crashed", node: 3, leader: false, times: 6 }, [3]],
  Restarted: [{ type: "Restarted", nodes: [1, 2, 3] }, [1, 2, 3]],
  Down: [{ type: "Down", node: 3, leader: true }, [3]],
  HandedOver: [{ type: "HandedOver", from: 1, to: 3 }, [1, 3]],
  Overload: [{ type: "Overload", node: 1, refused: 812, slowestMs: 3_000 }, [1]],
  FailedRequests: [{ type: "FailedRequests", node: 1, refused: 5, why: "NoLeader", undecided: 2, index: 812 }, [1]],
  WritesWaited: [{ type: "WritesWaited", node: 1 }, [1]],
  NoLeader: [{ type: "NoLeader" }, []],
  LeaderChanged: [{ type: "LeaderChanged", node: 2, term: 3 }, [2]],
  LockedOut: [{ type: "LockedOut", senders: [1], receivers: [2, 3], bothWays: true, reason: "TLS" }, [1, 2, 3]],
  SlowApply: [{ type: "SlowApply", node: 2 }, [2]],
  Alert: [{ type: "Alert", node: 2, what: "its digest differs" }, [2]],
  Behind: [{ type: "Behind", node: 2, entries: 4_711 }, [2]],
  ClockDiffers: [{ type: "ClockDiffers", node: 2, byMs: 150_000 }, [2]],
  Refused: [{ type: "Refused", node: 2, what: "entry 7 cannot be read", stopped: true }, [2]],
};

/** A span, an instant, an ongoing span and a simulated span. */
const TIMES: readonly (readonly [from: number, to: number | null])[] = [
  [FROM, TO],
  [FROM, FROM],
  [FROM, null],
  [12_300, 16_400],
];

for (const [cause, nodes] of Object.values(CAUSES)) {
  Deno.test(`the description of ${cause.type} matches only that cause`, () => {
    for (const [from, to] of TIMES) {
      const effects: Finding["effects"] = [{ type: "Elected", node: 1, term: 2, at: from + 2_000 }];
      const sentence = describeFinding({ cause, from, to, effects });
      const truth: ExpectedFinding = { cause: cause.type, nodes, from, to };
      assertEquals(checkScreen(sentence, [truth]), [], sentence);
      const others = Object.values(CAUSES).filter(([other]) => other !== cause);
      for (const [other, nodes] of others) {
        assertEquals(checkScreen(sentence, [{ ...truth, cause: other.type, nodes }]).length, 2, other.type);
      }
    }
  });
}

const PAUSE: ExpectedFinding = { cause: "StoodStill", nodes: [2], from: FROM, to: TO };
const WRONG: readonly (readonly [what: string, screen: string, truth: readonly ExpectedFinding[], problem: RegExp])[] =
  [
    [
      "another node",
      said({ cause: { type: "StoodStill", node: 1, leader: true } }),
      [PAUSE],
      /does not name the cause/,
    ],
    ["a beginning 0.6 s too late", said({ from: FROM + 600 }), [PAUSE], /begins [56]\d\d ms too late/],
    ["an end 0.7 s too early", said({ to: TO - 700 }), [PAUSE], /ends [67]\d\d ms too early/],
    ["no end", said({ to: null }), [PAUSE], /does not say when the fault ends/],
    ["a second cause", `${said({})}\n${said({ cause: CAUSES.SlowDisk[0] })}`, [PAUSE], /names another cause: The disk/],
    ["a cause where nothing was wrong", said({}), [], /names another cause: Leader 2/],
    ["nothing", "Node 1 was elected.", [], /does not say that nothing was wrong/],
    ["that nothing was wrong", "No problem was found.", [PAUSE], /says that nothing was wrong/],
    [
      "half of the nodes",
      said({ cause: CAUSES.Crashed[0] }),
      [{ ...PAUSE, cause: "Crashed", nodes: [1, 3] }],
      /node 1/,
    ],
  ];
for (const [what, screen, truth, problem] of WRONG) {
  Deno.test(`the checker rejects a report that states ${what}`, () =>
    assertMatch(checkScreen(screen, truth).join("\n"), problem, screen));
}

Deno.test("a side effect may be omitted but not misreported", () => {
  const minor: ExpectedFinding = { ...PAUSE, cause: "Crashed", nodes: [3], isMinor: true };
  const crash = { cause: CAUSES.Crashed[0] };
  assertEquals(checkScreen(said({}), [PAUSE, minor]), []);
  assertEquals(checkScreen(`${said({})}\n${said(crash)}`, [PAUSE, minor]), []);
  assertEquals(checkScreen(`${said({})}\n${said({ ...crash, from: FROM - 900 })}`, [PAUSE, minor]).length, 1);
});

Deno.test("a fault during startup may begin at any time after the launch", () => {
  const truth: ExpectedFinding = { ...PAUSE, launched: FROM - 2_000 };
  assertEquals(checkScreen(said({ from: FROM - 1_900 }), [truth]), []);
  assertEquals(checkScreen(said({ from: FROM - 2_700 }), [truth]).length, 1);
});

/** Describes the pause with some fields overridden. */
function said(change: Partial<Finding>): string {
  return describeFinding({ cause: CAUSES.StoodStill[0], from: FROM, to: TO, effects: [], ...change });
}

const test = testsThatNeed("read", "write");

/** A fake run without a fault that returns `explanation`. */
function hearing(explanation: string): IncidentRunner {
  return () => TE.right({ truth: [], explanation });
}

test("the command prints the fault beside the report and exits with 1 on a mismatch", () =>
  inFolder(async (out) => {
    const good = await run({ out, only: "calm,calm-under-load" }, hearing("No problem was found.\n\nLeadership\n  …"));
    assertEquals([good.code, good.lines[0]], [0, "calm: right"], good.text);
    const bad = await run({ out, only: "calm", seed: "7" }, hearing(said({})));
    assertEquals(bad.code, 1, bad.text);
    assertMatch(bad.text, /happened +nothing\n +explain +Leader 2 stalled .*\n +wrong +The report does not say/);
    assertStringIncludes(bad.text, "To repeat them: deno task incidents --only calm --seed 7");
  }));

test("an unknown incident exits with 2", async () => {
  const output = new CapturedOutput();
  assertEquals(await incidentsCommand.run({ only: "earthquake" }, output), 2);
});

async function run(
  given: Parameters<typeof incidentsCommand.run>[0],
  witness: IncidentRunner,
): Promise<{ readonly code: number; readonly lines: readonly string[]; readonly text: string }> {
  const output = new CapturedOutput();
  const code = await exitCode(output)(incidents(right(incidentsCommand.parse(given)), output, witness));
  return { code, lines: output.lines, text: output.lines.join("\n") };
}

releaseTest("explain names a pause and a slow disk of real processes", async () => {
  const output = new CapturedOutput();
  // With this seed, neither takes long.
  const code = await incidentsCommand.run({ only: "pause-leader,slow-disk-follower", seed: "33" }, output);
  assertEquals(code, 0, [...output.lines, ...output.errors].join("\n"));
});
