/** Finding requests by ticket. */
import { assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import { explainCommand } from "../../../effects/cli/replay/replay_commands.ts";
import { explainStep, linesOfSentences } from "../../../effects/debugger/public.ts";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { explainTicket, stepsWithTicket } from "../../../effects/debugger/explain/ticket.ts";
import { chaos, timelineOf } from "../stories/chaos.ts";
import { inFolder } from "../../cli/replay/command_line.ts";
import { LEADER_PARTITIONED, timelineIn } from "../stories/stories.ts";
import { landingTest } from "../../support/tiers.ts";

Deno.test("a unique ticket is explained like its step", async () => {
  const timeline = await timelineIn(LEADER_PARTITIONED);
  const steps = stepsWithTicket(timeline, 2);
  assertEquals(steps, [38]);
  assertEquals(explainTicket(timeline, steps), explainStep(timeline, 38));
  assertStringIncludes(linesOfSentences(explainTicket(timeline, steps)).join("\n"), "Outcome of the proposal:");
  assertEquals(stepsWithTicket(timeline, 2, 3), [38]);
  assertEquals(stepsWithTicket(timeline, 2, 1), []);
  assertEquals(stepsWithTicket(timeline, 99), []);
});

Deno.test("a reused ticket lists its requests with their nodes and runs", async () => {
  const timeline = await timelineOf(chaos(28, 2));
  const steps = [38, 38, 38];
  assertEquals(linesOfSentences(explainTicket(timeline, steps.map((step, i) => step + i))), [
    "3 requests have this ticket (use --step for details):",
    ...[38, 39, 40].map((step) => `  ${linesOfSentences(explainStep(timeline, step))[0]}`),
  ]);
  const many = linesOfSentences(explainTicket(timeline, Array.from({ length: 23 }, (_, i) => i + 1)));
  assertEquals([many.length, many.at(-1)], [22, "  And 3 more, up to step 23."]);
});

landingTest("explain --ticket filters by --node and reports unknown tickets", async () => {
  await inFolder(async (folder) => {
    const explain = async (options: Parameters<typeof explainCommand.run>[0]): Promise<readonly [number, string]> => {
      const output = new CapturedOutput();
      const code = await explainCommand.run({ ...options, files: [`${folder}/cut`] }, output);
      return [code, [...output.lines, ...output.errors].join("\n")];
    };
    const [code, explanation] = await explain({ ticket: "2" });
    assertEquals([code, explanation], await explain({ step: "38" }));
    assertEquals(code, 0);
    assertEquals(await explain({ ticket: "2", node: "3" }), [code, explanation]);
    const json = await explain({ ticket: "2", json: true });
    assertGreater(JSON.parse(json[1]).chapters[0].sentences.length, 3);
    const wrong: readonly (readonly [Parameters<typeof explain>[0], number, string])[] = [
      [{ ticket: "99" }, 1, "error: --ticket: no host submitted a request with ticket 99 in these recordings."],
      [
        { ticket: "2", node: "1" },
        1,
        "error: --ticket: the host of node 1 never submitted a request with ticket 2 in these recordings.",
      ],
      [{ ticket: "2", node: "7" }, 1, "error: --node: there is no node 7; these are recordings of nodes 1, 2 and 3."],
      [{ ticket: "x" }, 2, 'error: Cannot use --ticket: "x" is not an integer.'],
      [{ ticket: "2", node: "x" }, 2, 'error: Cannot use --node: "x" is not an integer.'],
      [{ node: "1" }, 2, "error: --node requires --ticket."],
      [
        { ticket: "2", step: "38" },
        2,
        "error: Use only one of --key, --at, --client-error, --index, --term, --step and --ticket.",
      ],
    ];
    for (const [options, code, error] of wrong) assertEquals(await explain(options), [code, error]);
  });
});
