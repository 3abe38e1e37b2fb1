/**
 * Replays a random run with twelve buggy reducers through the CLI. Each bug must be located at its first wrong step,
 * field by field, and shrunk. The expected results are computed from the cluster's own steps, without the replay code.
 */
import { assert, assertEquals, assertExists, assertLessOrEqual } from "@std/assert";
import { cpSync } from "node:fs";
import { contentOf } from "../../../effects/base/disk/content_of.ts";
import type { Message, Node, Outbox } from "../../../core/mod.ts";
import { exitCode } from "../../../effects/cli/exit_code.ts";
import { loadReducer } from "../../../effects/cli/replay/load_module.ts";
import { replayNodes } from "../../../effects/cli/replay/replay_nodes.ts";
import { differencesOf } from "../../../effects/describe/difference.ts";
import { readRuns, type Reducer, type Run } from "../../../effects/recording/run.ts";
import { scriptOf } from "../../../effects/debugger/edit/script.ts";
import { play, runsOfScript } from "../../../effects/debugger/edit/play_script.ts";
import { shrink } from "../../../effects/debugger/edit/shrink.ts";
import { doesTheSame } from "../../../effects/debugger/edit/property.ts";
import { linesOfRuns } from "../../../effects/recording/write_run.ts";
import { type MemoryDisk, memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { diskFiles } from "../../../effects/recording/disk_files.ts";
import { readRecording } from "../../../effects/recording/reader.ts";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { applied } from "../../testing/mutants/copy.ts";
import { patchesOf } from "../../testing/mutants/mutant.ts";
import { MUTANTS } from "../../testing/mutants/mutants.ts";
import { canonical } from "../../core/properties/canonical.ts";
import { type NodeRun, recordOn } from "../../recording/node_runs.ts";
import { chaoticNodeRuns } from "./chaos.ts";
import { ROOT, run } from "../../cli/replay/command_line.ts";
import { FAULTS } from "./faults.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { tempDirectory } from "../../support/directory.ts";
import { attempt } from "../../../effects/base/problem.ts";

/** In this run each of the faults makes a difference. */
const NODE_RUNS = chaoticNodeRuns(28);

/** The recordings, in one directory per node. */
const DISK = await recorded();

landingTest("the reference run covers every kind of fault and replays without differences", async () => {
  await inRecordings(async (folder) => {
    const { code, json } = await replay(folder);
    const { configurations, elected, runs, snapshotsMade, steps } = json.total;
    const nodeRuns = [...NODE_RUNS.values()].flat();
    assertEquals([code, json.differences], [0, 0]);
    assertEquals([runs, steps], [nodeRuns.length, nodeRuns.flatMap(({ steps }) => steps).length]);
    assertEquals(json.recordings.map(({ differences }) => differences), [[], [], [], [], []]);
    assert(
      runs > 30 && steps > 5_000 && elected > 25 && configurations > 30 && snapshotsMade > 10,
      JSON.stringify(json.total),
    );
  });
});

for (const { left, name, step } of FAULTS) {
  let walked: readonly Divergence[] | null = null;
  const allWrong = (): readonly Divergence[] => walked ??= firstDivergences(step);

  landingTest(
    `"${name}" is found at the first step that it changes, in every run of every node`,
    async () => {
      const wrong = allWrong();
      await inRecordings(async (folder) => {
        const { code, json } = await replay(folder, step);
        const found = json.recordings.flatMap(({ differences }) => differences);
        assertEquals([code, json.differences], [1, wrong.length]);
        assertEquals(found.map(placeOf), wrong.map(placeOf));
        for (const [i, { differences, guessed }] of found.entries()) {
          assertEquals(guessed, false);
          assertEquals(differences.map(({ before: _, ...difference }) => difference), wrong[i].differences);
          assertEquals(new Set(differences.map(({ path }) => topLevelField(path))), wrong[i].members);
        }
      });
    },
  );

  const inputs = left === 1 ? "one input" : `${left} inputs`;
  landingTest(`"${name}" is brought down to ${inputs}, of which a recording can be made`, async () => {
    const shrunk = shrink(scriptOf(await earliest(allWrong())), doesTheSame(step), { tries: 1_000 });
    assertExists(shrunk);
    const { length } = shrunk.script.lines;
    assertLessOrEqual(length, 40);
    assertEquals([length, [...play(shrunk.script)].length], [left, left]); // every remaining input is playable
    await inRecordings(async (folder) => {
      const file = `${folder}/shrunk.jsonl`;
      for (const runs of runsOfScript(shrunk.script).values()) {
        await Deno.writeTextFile(file, `${linesOfRuns(runs).join("\n")}\n`);
      }
      const [sound, broken] = [await replay(file), await replay(file, step)];
      assertEquals([sound.code, sound.json.total.steps], [0, left]);
      assertEquals(broken.code, 1);
      assertEquals(broken.json.recordings[0].differences.map((found) => found.step), [left]);
    });
  });
}

for (const name of ["obeys-stale-leaders", "elects-the-log-behind", "a-late-append-cuts-the-log"]) {
  releaseTest(`the CLI locates and shrinks the source mutation ${name}`, async () => {
    await inRecordings(async (folder) => {
      const core = await patchedCore(name, `${folder}/patched`);
      const wrong = firstDivergences(await loadReducer(core));
      const replayed = await run("replay", ...[...NODE_RUNS.keys()].map((id) => `${folder}/${id}`), "--with", core);
      const named = replayed.out.matchAll(/run (\d+) of node (\d+), step (\d+) \((\w+)\): /g);
      assertEquals(replayed.code, 1);
      assertEquals(
        [...named].map(([, run, node, step, message]) => [Number(node), Number(run), Number(step), message]),
        wrong.map(placeOf),
      );
      const [{ node }] = wrong;
      const found = `${folder}/found`;
      const search = ["--out", found, "--tries", "1000", "--json"];
      const shrunk = await run("shrink", `${folder}/${node}`, "--with", core, ...search);
      const { inputs } = JSON.parse(shrunk.out);
      assert(shrunk.code === 0 && inputs.length <= 40, `${inputs.length} inputs`);
      assertEquals((await run("replay", `${found}.jsonl`)).code, 0);
      assertEquals((await run("replay", `${found}.jsonl`, "--with", core)).code, 1);
    });
  });
}

/** The first step of a run in which a reducer diverges. */
interface Divergence {
  readonly node: number;
  /** The run's number in the node's recording. */
  readonly run: number;
  readonly step: number;
  readonly message: Message["type"];
  readonly differences: readonly unknown[];
  /** The state fields and effects that differ. */
  readonly members: ReadonlySet<string>;
}

/** Finds the first diverging step of each run by comparing complete states. */
function firstDivergences(reducer: Reducer): readonly Divergence[] {
  const found: Divergence[] = [];
  for (const [node, nodeRuns] of NODE_RUNS) {
    for (const [i, nodeRun] of nodeRuns.entries()) {
      const wrong = firstDivergenceIn(nodeRun, reducer);
      if (wrong !== null) found.push({ node, run: i + 1, ...wrong });
    }
  }
  assert(found.length > 0, "the fault changes nothing");
  return found;
}

function firstDivergenceIn(nodeRun: NodeRun, reducer: Reducer): Omit<Divergence, "node" | "run"> | null {
  let before = nodeRun.first;
  for (const [i, { after, message, outbox }] of nodeRun.steps.entries()) {
    const [other, wants] = reducer(before, message);
    const members = new Set([...differingFields("node.", after, other), ...differingFields("outbox", outbox, wants)]);
    if (members.size > 0) {
      const differences = [...differencesOf(after, other, "node"), ...differencesOf(outbox, wants, "outbox")];
      // JSON leaves out what is missing on one side.
      return { step: i + 1, message: message.type, differences: JSON.parse(JSON.stringify(differences)), members };
    }
    before = after;
  }
  return null;
}

/** The names of the fields whose serializations differ. */
function differingFields(prefix: string, one: Node | Outbox, other: Node | Outbox): readonly string[] {
  const [left, right] = [one, other].map((value) => new Map<string, unknown>(Object.entries(value)));
  return [...new Set([...left.keys(), ...right.keys()])].filter((name) => {
    const [a, b] = [left.get(name), right.get(name)];
    return a !== b && canonical(a) !== canonical(b);
  }).map((name) => prefix + name);
}

/** Reduces a path to its top-level field: `outbox[1].message.term` becomes `outbox1`. */
function topLevelField(path: string): string {
  return path.replace(/^outbox\[(\d+)\].*/, "outbox$1").replace(/^(node\.\w+).*/, "$1");
}

function placeOf({ node, run, step, message }: Omit<Divergence, "differences" | "members">): readonly unknown[] {
  return [node, run, step, message];
}

/** The recorded run in which the bug appears earliest. */
async function earliest(wrong: readonly Divergence[]): Promise<Run> {
  const [first] = wrong.toSorted((a, b) => a.step - b.step);
  const runs = await readRuns(readRecording(diskFiles(DISK, `${first.node}`)));
  return runs[first.run - 1];
}

/** The output of `replay --json`. */
interface ReplayJson {
  readonly recordings: readonly { readonly differences: readonly DifferenceJson[] }[];
  readonly differences: number;
  readonly total: Readonly<Record<"configurations" | "elected" | "runs" | "snapshotsMade" | "steps", number>>;
}

interface DifferenceJson extends Omit<Divergence, "differences" | "members"> {
  readonly guessed: boolean;
  readonly differences: readonly { readonly path: string; readonly before?: unknown }[];
}

async function replay(path: string, step?: Reducer): Promise<{ readonly code: number; readonly json: ReplayJson }> {
  const output = new CapturedOutput();
  const options = { files: [path], json: true, unfinished: false, with: undefined };
  const code = await exitCode(output, options)(attempt(() => replayNodes(options, output, step)));
  assertEquals(output.errors, []);
  return { code, json: JSON.parse(output.lines.join("\n")) };
}

async function recorded(): Promise<MemoryDisk> {
  const disk = memoryDisk();
  for (const [id, nodeRuns] of NODE_RUNS) await recordOn(disk, nodeRuns, { folder: `${id}` });
  return disk;
}

/** Runs `body` in a folder that holds the recordings. */
async function inRecordings(body: (folder: string) => Promise<void>): Promise<void> {
  const folder = tempDirectory();
  for (const id of NODE_RUNS.keys()) {
    await Deno.mkdir(`${folder}/${id}`);
    for (const name of DISK.list(`${id}`)) {
      await Deno.writeFile(`${folder}/${id}/${name}`, contentOf(DISK.open(`${id}/${name}`)));
    }
  }
  await body(folder);
}

/** The core with the patches of a mutant, in a new folder; returns its module. */
async function patchedCore(name: string, folder: string): Promise<string> {
  const mutant = MUTANTS.find((mutant) => mutant.name === name);
  assertExists(mutant);
  cpSync(`${ROOT}/core`, `${folder}/core`, { recursive: true });
  for (const path of new Set(patchesOf(mutant).map(({ file }) => file))) {
    const patches = patchesOf(mutant).filter((patch) => patch.file === path);
    const text = await Deno.readTextFile(`${ROOT}/${path}`);
    const patched = patches.reduce((text, { find, replace }) => applied(text, path, find, replace), text);
    await Deno.writeTextFile(`${folder}/${path}`, patched);
  }
  return `${folder}/core/mod.ts`;
}
