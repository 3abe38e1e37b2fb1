// The real `@std` packages, and the flags that make `deno test` use them.
import map from "../../import_map.json" with { type: "json" };

const ROOT = new URL("../../", import.meta.url);

const REAL: Record<keyof typeof map.scopes["./"], string> = {
  "@std/assert": "jsr:@std/assert@1.0.19",
  "@std/testing/bdd": "jsr:@std/testing@1.0.20/bdd",
  "@std/testing/mock": "jsr:@std/testing@1.0.20/mock",
};

/** The modules to download. Naming `@std/internal` pins the only package on which the others depend. */
export const PINNED_MODULES: readonly string[] = ["jsr:@std/internal@1.0.14", ...Object.values(REAL)];

/** Writes an import map and a lock file into `directory`. `stdLock` is the lock file that the download has written. */
export function flagsForRealStd(stdLock: string, directory: string): readonly string[] {
  const others = Object.entries(map.scopes["/"]).map(([name, path]) => [name, new URL(path, ROOT).href]);
  const imports = { ...map.imports, ...Object.fromEntries(others), ...REAL };
  Deno.writeTextFileSync(`${directory}/import_map.json`, JSON.stringify({ imports }));

  // With every version locked, the tests need no further answer from JSR.
  const [own, std] = [new URL("deno.lock", ROOT), stdLock].map((path) => JSON.parse(Deno.readTextFileSync(path)));
  const lock = { ...own, specifiers: { ...own.specifiers, ...std.specifiers }, jsr: { ...own.jsr, ...std.jsr } };
  Deno.writeTextFileSync(`${directory}/deno.lock`, JSON.stringify(lock));

  return [
    `--import-map=${directory}/import_map.json`,
    `--lock=${directory}/deno.lock`,
    "--frozen=false",
    "--min-dep-age=0",
  ];
}
