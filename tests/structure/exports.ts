// Compares the exports of the entry points with what the manual for users shows.
import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import project from "../../deno.json" with { type: "json" };
import { readPages, ROOT } from "../examples/manual.ts";
import { listFiles } from "./cycles.ts";

/** The entry points for programs, by their paths from the root. The others are run, not imported. */
export const ENTRY_POINTS: ReadonlyMap<string, string> = new Map(
  Object.entries(project.exports).filter(([name]) => name !== "./cli" && !name.endsWith("/worker")),
);

export interface Manual {
  /** The names that its programs import, by entry point. */
  readonly imports: readonly { readonly entry: string; readonly name: string }[];
  /** Those names, and the names with which its code spans begin. */
  readonly shown: ReadonlySet<string>;
}

export function readManual(): Manual {
  const pages = readPages().filter(({ path }) => !path.startsWith("docs/maintainers")).map(({ text }) => text);
  const programs = readdirSync(new URL("docs", ROOT), { recursive: true }).filter((name) =>
    /\.m?[jt]s$/.test(`${name}`)
  )
    .map((name) => Deno.readTextFileSync(new URL(`docs/${name}`, ROOT)));
  const imports = [...pages, ...programs].flatMap((text) =>
    [...text.matchAll(/import (?:type )?\{([^}]*)\} from "@raftfold\/raftfold([^"]*)"/g)]
      .flatMap(([, list, entry]) => namesIn(list, "before").map((name) => ({ entry: `.${entry}`, name })))
  );
  const spans = pages.flatMap((text) =>
    Array.from(text.matchAll(/`(?:new )?(\w+)(?:[(.<][^`\n]*)?`/g), ([, name]) => name)
  );
  return { imports, shown: new Set([...imports.map(({ name }) => name), ...spans]) };
}

/** The names in the braces of an import or export, on one side of any `as`. */
function namesIn(list: string, side: "before" | "after"): string[] {
  const items = list.split(",").map((item) => item.trim().replace(/^type /, "")).filter(Boolean);
  return items.map((item) => item.split(" as ").at(side === "before" ? 0 : -1)!);
}

/** The names that a module exports. `deno doc` omits those with the tag `@ignore`, so this reads the source. */
export function exportsOf(file: URL): string[] {
  const source = Deno.readTextFileSync(file).replace(/\/\*.*?\*\/|\/\/[^\n]*/gs, "");
  return [
    ...[...source.matchAll(/^export (?:type )?\{([^}]*)\}/gm)].flatMap(([, list]) => namesIn(list, "after")),
    ...[...source.matchAll(/^export (?:async )?(?:function\*?|const|class|interface|type) (\w+)/gm)].map(([, name]) =>
      name
    ),
    ...[...source.matchAll(/^export (?:type )?\* from "([^"]+)"/gm)].flatMap(([, path]) =>
      exportsOf(new URL(path, file))
    ),
  ];
}

interface Declaration {
  readonly location: { readonly filename: string };
  /** A name that is exported again has only a `target`. */
  readonly def?: { readonly target?: { readonly filename: string } };
}

interface Documented {
  readonly nodes: Record<string, { symbols?: { name: string; declarations: Declaration[] }[] }>;
}

/** Returns a function that lists the types which the signatures of some exports of a module need, directly or not. */
export async function readSignatures(): Promise<(file: URL, names: readonly string[]) => ReadonlySet<string>> {
  const files = (await Promise.all(["core/", "effects/"].map((path) => listFiles(new URL(path, ROOT))))).flat()
    .filter((url) => url.endsWith(".ts") && !url.includes("/viewer/"));
  const args = ["doc", "--json", "--private", "mod.ts", ...files.map((url) => fileURLToPath(url))];
  const { stdout } = await new Deno.Command(Deno.execPath(), { args, cwd: fileURLToPath(ROOT) }).output();
  const { nodes }: Documented = JSON.parse(new TextDecoder().decode(stdout));
  return (entry, names) => {
    const visited = new Set<string>();
    const needed = new Set<string>();
    const visit = (file: string, name: string): void => {
      if (visited.has(`${file} ${name}`)) return;
      visited.add(`${file} ${name}`);
      for (const { def, location } of nodes[file]?.symbols?.find((one) => one.name === name)?.declarations ?? []) {
        if (def?.target !== undefined) visit(def.target.filename, name);
        for (const reference of referencesIn(def)) {
          needed.add(reference.name);
          visit(new URL(reference.specifier ?? "", location.filename).href, reference.name);
        }
      }
    };
    for (const name of names) visit(entry.href, name);
    return needed;
  };
}

function referencesIn(node: unknown): { readonly name: string; readonly specifier?: string }[] {
  if (typeof node !== "object" || node === null) return [];
  const { accessibility, kind, resolution, typeName, value } = node as Record<
    string,
    Record<string, string> | undefined
  >;
  if (`${kind}` === "typeQuery") return [{ name: `${value}` }];
  if (`${accessibility}` === "private") return [];
  const own = typeName === undefined
    ? []
    : [{ name: resolution?.name ?? `${typeName}`, specifier: resolution?.specifier }];
  return [...own, ...Object.values(node).flatMap(referencesIn)];
}
