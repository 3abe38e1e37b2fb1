/** The logs that separate processes wrote with 5cd4e0f3 are joined into the same runs, with the same verdicts. */
import { assertEquals } from "@std/assert";
import { basename } from "node:path";
import { main } from "../../effects/cli.ts";
import { CapturedOutput } from "../cli/captured_output.ts";
import { landingTest } from "../support/tiers.ts";
import { withStored } from "./archive.ts";

interface Outcome {
  readonly code: number;
  /** Each broken rule once, in alphabetical order. */
  readonly violations: readonly string[];
  /** The joined files of each run, its number of steps, and the last state of each node. */
  readonly runs: readonly { readonly joined: string; readonly steps: number; readonly nodes: readonly string[] }[];
}

interface Report {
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

async function replay(directory: string): Promise<Outcome> {
  const output = new CapturedOutput();
  const code = await main(["replay", "--json", directory], output);
  const { recordings, violations }: Report = JSON.parse(output.lines.join("\n"));
  const runs = recordings.map(({ joined = [], nodes, summary: { steps } }) => ({
    joined: joined.map((file) => basename(file)).sort().join(),
    steps,
    nodes: nodes.map(({ commit, id, last, role, term }) =>
      `${id}: ${role} in term ${term}, commit ${commit}, last ${last.index}/${last.term}`
    ).sort(),
  }));
  return { code, violations: [...new Set(violations.map(({ rule }) => rule))].sort(), runs };
}
