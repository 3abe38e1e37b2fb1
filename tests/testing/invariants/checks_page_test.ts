/** The manual lists exactly the checks and faults that exist. */
import { assert, assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import { explore } from "../../../effects/testing/explore/mod.ts";
import * as invariants from "../../../effects/testing/invariants/mod.ts";
import * as wholeLogs from "../../../effects/checks/invariants/whole_logs.ts";
import { CALM } from "../../../effects/testing/trials/faults.ts";
import { JUDGEMENTS } from "../../../effects/testing/sim/checks/guarantees.ts";
import { PROFILES } from "../../../effects/testing/sim/plan/profiles.ts";
import { counter } from "../../examples/counter.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import * as disks from "../../core/properties/checks/disks.ts";
import * as stateMachines from "../../core/properties/checks/state_machines.ts";
import { allChecks } from "../../core/properties/checks/mod.ts";
import { PROGRESS } from "../../core/properties/progress.ts";

const test = testsThatNeed("read");

const ROOT = new URL("../../../", import.meta.url);
const MAKERS: ReadonlyMap<string, string> = new Map(
  [invariants, wholeLogs, disks, stateMachines].flatMap((module) => Object.entries(module)).flatMap(checkOf),
);

/** Maps an exported factory to the name of the check that it creates. */
function checkOf([maker, value]: readonly [string, unknown]): readonly (readonly [string, string])[] {
  if (typeof value !== "function" || value.length > 0 || /^[A-Z]/.test(maker)) return [];
  const made: unknown = value();
  if (typeof made !== "object" || made === null || !("name" in made) || typeof made.name !== "string") return [];
  return [[maker, made.name]];
}

async function textOf(path: string): Promise<string> {
  return await Deno.readTextFile(new URL(path, ROOT));
}

async function checksSection(): Promise<string> {
  return (await textOf("docs/maintainers/verification.md")).split("\n## Checks\n")[1].split("\n## ")[0];
}

function rowsOf(text: string): readonly (readonly string[])[] {
  return text.split("\n").filter((line) => /^\| [A-Z`]/.test(line))
    .map((line) => line.split("|").slice(1, -1).map((cell) => cell.trim()));
}

async function namesBy(tool: "S" | "E" | "P"): Promise<readonly string[]> {
  return rowsOf(await checksSection()).filter((row) => row[2]?.includes(tool)).map(([name]) => name).sort();
}

/** The text of all sources in a directory tree. */
async function* sourcesIn(folder: string): AsyncGenerator<string> {
  for await (const { name, isDirectory } of Deno.readDir(new URL(folder, ROOT))) {
    if (isDirectory) yield* sourcesIn(`${folder}/${name}`);
    else if (name.endsWith(".ts")) yield await textOf(`${folder}/${name}`);
  }
}

test("the verification page lists every check of the simulator that `JUDGEMENTS` does not", async () => {
  const own: string[] = [];
  for await (const text of sourcesIn("effects/testing/sim")) {
    // A check that fails in several places has a constant for its name.
    own.push(
      ...[...text.matchAll(/\b(?:fail\(\s*|check: |export const [A-Z_]+ = )"([A-Z][^"]+)"/g)].map(([, name]) => name),
    );
  }
  const [, ofNodes] = (await checksSection()).split(/^\| check /m).map(rowsOf);
  const listed = ofNodes.map(([name]) => name);
  assertEquals(listed.sort(), [...new Set(own)].filter((name) => !(name in JUDGEMENTS)).sort());
  assertEquals(await namesBy("S"), invariants.allChecks().map(({ name }) => name).sort());
});

test("the verification page lists every property of the model checker", async () => {
  const app = { machine: counter, command: () => 1 };
  const bounds = { nodes: 1, terms: 1, proposals: 1 };
  const explored = await explore(bounds, { app, invariant: () => null, recovery: true });
  assertEquals(await namesBy("E"), [...explored.invariants].sort());
});

test("the verification page lists every check of the random schedules", async () => {
  assertEquals(await namesBy("P"), [...allChecks().map(({ name }) => name), PROGRESS].sort());
});

test("every invariant cited for a section of the paper exists", async () => {
  const core = await textOf("docs/reference/reducer.md");
  const table = core.slice(core.indexOf("## Where the paper lives"));
  const guards = [...table.matchAll(/`([a-z]\w+)`/g)].map(([, name]) => name).filter((name) => name !== "core");
  assertGreater(guards.length, 20);
  for (const guard of guards) assert(MAKERS.has(guard), guard);
});

test("the reference lists the faults of each profile", async () => {
  const rows = rowsOf(await textOf("docs/reference/simulator.md"));
  for (const profile of ["network", "crash", "disk", "members"] as const) {
    const [, listed] = rows.find(([name]) => name === `\`${profile}\``) ?? [];
    for (const [fault, value] of Object.entries(PROFILES[profile])) {
      if (value !== Reflect.get(CALM, fault)) assertStringIncludes(listed, fault);
    }
  }
});
