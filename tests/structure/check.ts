// Verifies that `core/` is pure and that imports point one way. Prints one line per check and exits with 1 if any
// fails.
//
// - compiler: `core/` compiles with only the esnext lib, so without Deno, console, timers or network.
// - linter: the rules in `plugin.ts`.
// - cycles: no import cycles in `core/` or `effects/`.
// - layers: no layer imports a later one.
// - loopholes: no comment in `core/` disables the compiler or linter.
// - format: only with `--fmt`.
import { fileURLToPath } from "node:url";
import { findCycles, listFiles } from "./cycles.ts";
import { findWrongImports } from "./layers.ts";

const ROOT = new URL("../../", import.meta.url);
const CORE = new URL("core/", ROOT);

/** Returns the problems found, one per line. */
type Check = () => Promise<string[]>;

const checks: Record<string, Check> = {
  // The import map pins fp-ts, the only package that core/ imports.
  compiler: () =>
    runDeno("check", "--config", "tests/structure/core.deno.json", "--import-map", "import_map.json", "core/"),
  // `deno publish` checks slow types across all entry points.
  linter: () => runDeno("lint", "--rules-exclude=no-slow-types", "core/"),
  cycles: async () => (await Promise.all([CORE, new URL("effects/", ROOT)].map(findCycles))).flat(),
  layers: () => findWrongImports(ROOT),
  loopholes: findLoopholes,
  ...(Deno.args.includes("--fmt") && { format: () => runDeno("fmt", "--check", "core/") }),
};

if (import.meta.main) {
  const results = await Promise.all(
    Object.entries(checks).map(async ([name, check]) => [name, await check()] as const),
  );
  for (const [name, problems] of results) {
    console.log([`${problems.length === 0 ? "ok  " : "FAIL"}  ${name}`, ...problems].join("\n      "));
  }
  if (results.some(([, problems]) => problems.length > 0)) Deno.exit(1);
}

/** Runs a Deno subcommand and returns its output if it fails. */
async function runDeno(...args: string[]): Promise<string[]> {
  const command = new Deno.Command(Deno.execPath(), { args, cwd: ROOT, env: { NO_COLOR: "1" } });
  const { success, stdout, stderr } = await command.output();
  if (success) return [];
  const text = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes)).join("");
  return [`deno ${args.join(" ")}`, ...text.split("\n").filter((line) => line.trim() !== "")];
}

/** Finds comments that suppress a check or pull in extra types. */
async function findLoopholes(): Promise<string[]> {
  const loophole = /deno-lint-ignore(?:-file)?|@(?:ts|deno)-[a-z-]+|<reference/;
  const found: string[] = [];
  for (const file of await listFiles(CORE)) {
    const lines = (await Deno.readTextFile(new URL(file))).split("\n");
    for (const [i, line] of lines.entries()) {
      const match = line.match(loophole);
      if (match) found.push(`Cannot use \`${match[0]}\` in core/: ${fileURLToPath(file)}:${i + 1}`);
    }
  }
  return found;
}
