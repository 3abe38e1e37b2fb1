// Collects the licenses of the packages that the npm package bundles.
import { readdirSync, readFileSync } from "node:fs";

interface Package {
  readonly dependencies: readonly string[];
  readonly localPath: string;
}

/** The output of `deno info --json`. Its packages may include unused ones from the lock file. */
export interface ModuleGraph {
  readonly modules: readonly { readonly npmPackage?: string }[];
  readonly npmPackages: Readonly<Record<string, Package>>;
}

/** The license of each package that the graphs import, directly or through another package. */
export function licenseNotices(graphs: readonly ModuleGraph[]): string {
  const packages: Record<string, Package> = Object.assign({}, ...graphs.map(({ npmPackages }) => npmPackages));
  const used = new Set(graphs.flatMap(({ modules }) => modules.flatMap(({ npmPackage }) => npmPackage ?? [])));
  for (const id of used) for (const dependency of packages[id].dependencies) used.add(dependency);
  const notices = [...used].sort().map((id) =>
    `===== ${id.replace(/(@[\d.]+)_.*/, "$1")}\n\n${licenseOf(packages[id])}`
  );
  return ["This package contains code from the following packages.\n", ...notices].join("\n");
}

function licenseOf({ localPath }: Package): string {
  const name = readdirSync(localPath).find((name) => /^licen[cs]e/i.test(name));
  if (name === undefined) throw new Error(`Cannot build the package: ${localPath} has no license file`);
  return `${readFileSync(`${localPath}/${name}`, "utf8").trim()}\n`;
}
