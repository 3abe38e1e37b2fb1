// Runs the CLI in a temporary directory with two recorded scenarios and modules for `--with` and `--check`.
import { fileURLToPath } from "node:url";
import { main } from "../../../effects/cli.ts";
import { linesOfRuns } from "../../../effects/recording/write_run.ts";
import type { Output } from "../../../effects/cli/terminal/output.ts";
import { CapturedOutput } from "../captured_output.ts";
import { sealed } from "../../recording/sealed_lines.ts";
import { LEADER_CRASHED, LEADER_PARTITIONED, runsIn } from "../../debugger/stories/stories.ts";
import { tempDirectory } from "../../support/directory.ts";

/** The folder of this repository. */
export const ROOT = fileURLToPath(new URL("../../../", import.meta.url)).replaceAll("\\", "/").replace(/\/$/, "");

/** A module whose reducer gives a second vote in the same term. */
const SECOND_VOTE = `
import { step as sound } from "${new URL("../../../core/mod.ts", import.meta.url)}";
export function step(node, message) {
  const asked = message.type === "RequestVote" && message.term > node.term && node.vote._tag === "Some";
  const [after, outbox] = sound(node, message);
  return [asked ? { ...after, vote: node.vote } : after, outbox];
}
`;

/** A property that does not hold: nobody votes for node 2. */
const NO_VOTE_FOR_2 = `
export default function check({ after }) {
  return after.vote._tag === "Some" && after.vote.value === 2 ? "node 2 has a vote" : null;
}
`;

/** The files with the recordings, made once for all tests. */
const FILES: ReadonlyMap<string, string> = new Map(
  ([["cut", LEADER_PARTITIONED], ["crashed", LEADER_CRASHED]] as const).flatMap(([name, story]) =>
    Array.from(runsIn(story), ([id, runs]) => [`${name}/${id}.jsonl`, `${linesOfRuns(runs).join("\n")}\n`] as const)
  ),
);

/** Runs `body` in a directory with the recordings of two scenarios, and two modules. */
export async function inFolder(body: (folder: string) => Promise<void>): Promise<void> {
  const folder = tempDirectory();
  for (const name of ["cut", "crashed"]) await Deno.mkdir(`${folder}/${name}`);
  for (const [path, text] of FILES) await Deno.writeTextFile(`${folder}/${path}`, text);
  await Deno.writeTextFile(`${folder}/second_vote.js`, SECOND_VOTE);
  await Deno.writeTextFile(`${folder}/check.js`, NO_VOTE_FOR_2);
  await body(folder);
}

/** Corrupts the checksum of the first tick in a JSON Lines recording, and returns its line index. */
export async function corruptChecksum(path: string): Promise<number> {
  const lines = (await Deno.readTextFile(path)).split("\n");
  const at = lines.findIndex((line) => line.includes('"Tick"'));
  lines[at] = lines[at].replace(/"check":"[0-9a-f]+"/, '"check":"00000000"');
  await Deno.writeTextFile(path, sealed(lines).join("\n"));
  return at;
}

/** A command's output and exit code. */
export interface CommandResult {
  readonly code: number;
  /** Standard output. */
  readonly out: string;
  /** Standard error. */
  readonly err: string;
}

export function run(...args: readonly string[]): Promise<CommandResult> {
  return runWith({}, ...args);
}

/** Runs the CLI with some fields of its `Output` overridden. */
export async function runWith(changed: Partial<Output>, ...args: readonly string[]): Promise<CommandResult> {
  const output = new CapturedOutput();
  const { err, out, terminal } = output;
  const code = await main(args, { err, out, terminal, ...changed });
  return { code, out: output.lines.join("\n"), err: output.errors.join("\n") };
}
