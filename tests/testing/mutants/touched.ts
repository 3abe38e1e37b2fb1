// Prints the names of the mutants that a change touches, as a value for `RAFTFOLD_MUTANTS`.
//
// The change starts at the commit given as the argument. Without one, it starts where the branch left `main`, and on
// `main` itself at the previous release. If the history lacks that commit, every mutant is printed.
import { existsSync } from "node:fs";
import { reachedFrom } from "../../structure/cycles.ts";
import { git, PREVIOUS_RELEASE } from "../../compat/releases.ts";
import { type Mutant, patchesOf } from "./mutant.ts";
import { MUTANTS } from "./mutants.ts";

const ROOT = new URL("../../../", import.meta.url);
const HARNESS = "tests/testing/mutants/";

/** The code of the checks, as opposed to the product that they import. */
const CHECK_CODE = ["effects/testing/", "effects/replay/checks/invariants/", "tests/"];

/** The mutants whose definition, patched code or detector is among the `changed` files. */
export function touchedBy(changed: readonly string[], mutants: readonly Mutant[] = MUTANTS): readonly Mutant[] {
  const isList = (file: string): boolean => file.startsWith(`${HARNESS}list/`);
  if (changed.some((file) => file.startsWith(HARNESS) && !isList(file))) return mutants;
  const lists = changed.filter(isList).map((file) => new URL(file, ROOT)).filter((url) => existsSync(url));
  const definitions = lists.map((url) => Deno.readTextFileSync(url)).join("\n");
  const changedUrls = new Set(changed.map((file) => new URL(file, ROOT).href));
  const checkCode = CHECK_CODE.map((directory) => new URL(directory, ROOT).href);
  const changedDetectors = [...new Set(mutants.map(detectorFile))]
    .filter((file) => !reachedFrom(new URL(file, ROOT).href, checkCode).isDisjointFrom(changedUrls));
  return mutants.filter((mutant) =>
    definitions.includes(`"${mutant.name}"`) || changedDetectors.includes(detectorFile(mutant)) ||
    patchesOf(mutant).some(({ file }) => changed.includes(file))
  );
}

function detectorFile({ detector }: Mutant): string {
  if (detector.by === "tests") return detector.file;
  return `${HARNESS}${detector.by === "simulator" ? "simulator" : "explorer"}_detector.ts`;
}

function defaultBase(): string {
  const fork = git("merge-base", "HEAD", "main") ?? git("merge-base", "HEAD", "origin/main");
  return fork === null || fork === git("rev-parse", "HEAD") ? PREVIOUS_RELEASE : fork;
}

if (import.meta.main) {
  const base = Deno.args[0] || defaultBase();
  const changed = git("diff", "--name-only", "--no-renames", base, "--");
  const mutants = changed === null ? MUTANTS : touchedBy(changed.split("\n"));
  const scope = changed === null ? `because the history lacks ${base}` : `for the changes since ${base}`;
  console.error(`Selected ${mutants.length} of ${MUTANTS.length} mutants, ${scope}.`);
  console.log(mutants.map(({ name }) => name).join());
}
