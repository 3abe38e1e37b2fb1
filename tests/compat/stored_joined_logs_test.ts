/** The logs that separate processes wrote are joined into the same runs, with the same verdicts and step numbers. */
import { assertEquals } from "@std/assert";
import { basename } from "node:path";
import { main } from "../../effects/cli.ts";
import { scanLog, type ScannedStep } from "../../effects/logs/public.ts";
import { openTimeline } from "../../effects/debugger/public.ts";
import { CapturedOutput } from "../cli/captured_output.ts";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { withStored } from "./archive.ts";

interface Outcome {
  readonly code: number;
  /** Each broken rule once, in alphabetical order. */
  readonly violations: readonly string[];
  /** The joined files of each run, its number of steps, and the last state of each node. */
  readonly runs: readonly { readonly joined: string; readonly steps: number; readonly nodes: readonly string[] }[];
}

/** What `replay --strict` gave. The runs of an incomplete check are not frozen. */
interface StrictOutcome extends Partial<Outcome> {
  readonly verdict: string;
  /** The hints about the host. */
  readonly hints: readonly string[];
  /** What `scanLog` returned. */
  readonly steps?: readonly string[];
}

interface Report {
  readonly verdict: string;
  readonly hints: readonly { kind: string }[];
  readonly violations: readonly { rule: string }[];
  readonly recordings: readonly {
    joined?: readonly string[];
    summary: { steps: number };
    nodes: readonly { id: number; role: string; term: number; commit: number; last: { index: number; term: number } }[];
  }[];
}

landingTest(
  "appended, rotated and concatenated logs of 5cd4e0f3 are the same runs",
  () =>
    withStored<Record<string, Outcome>>("5cd4e0f3/joined-logs.tar.br", async (folder, expected) => {
      for (const [name, outcome] of Object.entries(expected)) {
        assertEquals(await replay(`${folder}/${name}`), outcome, name);
      }
    }),
);

landingTest(
  "the logs of the example host of 5cd4e0f3 are the same run",
  () =>
    withStored<{ logs: Outcome }>("5cd4e0f3/example-host.tar.br", async (folder, { logs }) => {
      assertEquals(await replay(`${folder}/logs`), logs);
    }),
);

for (
  const archive of [
    "ae84c822/verdicts-derived",
    "ae84c822/verdicts-saved",
    "0.12.0/verdicts-numbered",
    "0a73b7c5/verdicts-numbered",
    "dc0ae562/verdicts-tests",
    "396d303d/verdicts-parallel",
  ]
) {
  landingTest(
    `the logs in ${archive} keep their verdicts`,
    () =>
      withStored<Record<string, StrictOutcome>>(`${archive}.tar.br`, async (folder, expected) => {
        for (const [name, { steps, ...outcome }] of Object.entries(expected)) {
          const [code, report] = await reportOn(`${folder}/${name}`, "--strict");
          const hints = new Set(report.hints.map(({ kind }) => kind).filter((kind) => kind.startsWith("host-rule-")));
          const found: StrictOutcome = {
            ...outcomeOf(code, report),
            verdict: report.verdict,
            hints: [...hints].sort(),
          };
          assertEquals(found, { runs: found.runs, ...outcome }, name);
          if (steps) {
            assertEquals(right(scanLog(Deno.readFileSync(`${folder}/${name}`))).map(describeStep), steps, name);
          }
        }
      }),
  );
}

// People save the numbers for `explain` and `fork`. For each archive and run, a string has the node of each step.
landingTest(
  "concurrent steps keep the numbers that ae84c822 gave them",
  () =>
    withStored<Record<string, Record<string, string>>>("ae84c822/step-numbers.tar.br", async (_, archives) => {
      for (const [archive, runs] of Object.entries(archives)) {
        await withStored(`${archive}.tar.br`, async (folder) => {
          for (const [name, order] of Object.entries(runs)) {
            const timeline = right(await openTimeline([`${folder}/${name}`]));
            const nodes = Array.from({ length: timeline.length }, (_, i) => timeline.step(i + 1).node);
            assertEquals(nodes.join(""), order, `${archive}/${name}`);
          }
        });
      }
    }),
);

function describeStep({ after, at, before, followsRestart, line, message, node, outbox }: ScannedStep): string {
  const writes = outbox.filter(({ type }) => type === "Persist").length;
  return `${line} at ${at}: ${node}${followsRestart ? " restarts and" : ""} gets ${message.type} ` +
    `in term ${before.term}, is ${after.role} with commit ${after.commit}, writes ${writes}`;
}

async function replay(directory: string): Promise<Outcome> {
  return outcomeOf(...await reportOn(directory));
}

async function reportOn(...args: readonly string[]): Promise<readonly [code: number, report: Report]> {
  const output = new CapturedOutput();
  const code = await main(["replay", "--json", ...args], output);
  return [code, JSON.parse(output.lines.join("\n"))];
}

function outcomeOf(code: number, { recordings, violations }: Report): Outcome {
  const runs = recordings.map(({ joined = [], nodes, summary: { steps } }) => ({
    joined: joined.map((file) => basename(file)).sort().join(),
    steps,
    nodes: nodes.map(({ commit, id, last, role, term }) =>
      `${id}: ${role} in term ${term}, commit ${commit}, last ${last.index}/${last.term}`
    ).sort(),
  }));
  return { code, violations: [...new Set(violations.map(({ rule }) => rule))].sort(), runs };
}
