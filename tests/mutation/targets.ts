// The pure code whose tests are measured by mutation, and the tests that have to kill its mutants.
import { existsSync } from "node:fs";
import { dirname } from "node:path";

const ELECTION_FILES = [
  ...["campaign", "candidate", "check_quorum", "early_election", "facts", "lease", "priority"],
  ...["succession", "term", "timeout", "transfer", "vote"],
].map((name) => `core/${name}.ts`);

/** The election files, and each directory of `core/`. Every group must reach the score by itself. */
export function defaultGroups(): readonly (readonly string[])[] {
  const directories = [...Deno.readDirSync("core")].filter(({ isDirectory }) => isDirectory);
  return [ELECTION_FILES, ...directories.map(({ name }) => filesAt(`core/${name}`))];
}

/** The test files in the directories of `tests/` that mirror those of `files`. */
export function mirroredTests(files: readonly string[]): readonly string[] {
  const directories = new Set(files.map((file) => `tests/${dirname(file).replace(/^effects\//, "")}`));
  return [...directories].filter(existsSync).flatMap(filesAt).filter(isTest);
}

/** The file at `path`, or the TypeScript files directly in that directory. */
export function filesAt(path: string): readonly string[] {
  if (Deno.statSync(path).isFile) return [path];
  const names = [...Deno.readDirSync(path)].map(({ name }) => name).filter((name) => name.endsWith(".ts"));
  return names.sort().map((name) => `${path.replace(/\/$/, "")}/${name}`);
}

export function isTest(file: string): boolean {
  return file.endsWith("_test.ts");
}
