// Runs a test program in Deno, Node and Bun.
import { fileURLToPath } from "node:url";
import { bundleFor } from "../../examples/bundle.ts";
import { find } from "../../examples/programs.ts";
import { sharedDirectory } from "../../support/directory.ts";
import { RELEASE, runsReleaseTests, testsIf } from "../../support/tiers.ts";

export const RUNTIMES = {
  deno: (): string[] => [Deno.execPath(), "run", "-A", "-q", "--no-config"],
  node: (): string[] => ["node"],
  bun: (): string[] => ["bun"],
} as const;

export type Runtime = keyof typeof RUNTIMES;

export const RUNTIME_NAMES: readonly Runtime[] = ["deno", "node", "bun"];

const FOUND = runsReleaseTests ? ["deno", await find(["node"]), await find(["bun"])] : [];

/** Empty unless this run includes the release tier. */
export const INSTALLED_RUNTIMES: readonly Runtime[] = RUNTIME_NAMES.filter((runtime) => FOUND.includes(runtime));

/** Registers a release test for each runtime. It is ignored if the runtime is missing. */
export function testInRuntimes(
  name: string,
  test: (runtime: Runtime) => Promise<void>,
  runtimes: readonly Runtime[] = RUNTIME_NAMES,
): void {
  for (const runtime of runtimes) {
    testsIf(INSTALLED_RUNTIMES.includes(runtime), RELEASE)(
      `${name} (${runtime})`,
      () => test(runtime),
    );
  }
}

const BUNDLES = new Map<string, Promise<string>>();

/** Bundles the program `NAME.ts` beside the module at `base` once, and returns the bundle's path. */
export function bundled(name: string, base: string = import.meta.url): Promise<string> {
  const bundle = BUNDLES.get(name) ?? (async () => {
    const directory = sharedDirectory();
    await bundleFor("deno", directory, fileURLToPath(new URL(`${name}.ts`, base)));
    await Deno.rename(`${directory}/${name}.js`, `${directory}/${name}.mjs`);
    return `${directory}/${name}.mjs`;
  })();
  BUNDLES.set(name, bundle);
  return bundle;
}
