// Expands wildcards in the paths that a command is given.
import { readdir, stat } from "node:fs/promises";

/** Expands `*` and `?`, which Windows shells leave to the program. A path that exists or matches nothing is kept. */
export async function expandPatterns(paths: readonly string[]): Promise<readonly string[]> {
  const expanded = await Promise.all(paths.map(matchesOf));
  return expanded.flatMap((matches, i) => matches.length > 0 ? matches : [paths[i]]);
}

async function matchesOf(path: string): Promise<readonly string[]> {
  if (await stat(path).catch(() => null) !== null) return [path];
  const wildcard = path.search(/[*?]/);
  if (wildcard < 0) return [];

  // Split the path around its first component with a wildcard.
  const folder = path.slice(0, Math.max(path.lastIndexOf("/", wildcard), path.lastIndexOf("\\", wildcard)) + 1);
  const [component] = path.slice(folder.length).split(/[\\/]/);
  const rest = path.slice(folder.length + component.length);

  const pattern = toRegExp(component);
  const names = (await readdir(folder || ".").catch(() => [])).filter((name) => pattern.test(name)).sort();
  return (await Promise.all(names.map((name) => matchesOf(folder + name + rest)))).flat();
}

/** As in a shell, a wildcard does not match the leading dot of a hidden file. */
function toRegExp(component: string): RegExp {
  const escaped = component.replace(/[^\w*?]/g, "\\$&");
  const source = escaped.replace(/\*+/g, ".*").replaceAll("?", ".");
  return new RegExp(`^${component.startsWith(".") ? "" : "(?!\\.)"}${source}$`);
}
