// Finds imports that go the wrong way between the layers of the code.
import { importsOf, listFiles } from "./cycles.ts";

/** A layer may import only itself and the layers before it. See docs/guides/architecture.md. */
const LAYERS = ["core", "effects/runtime", "effects/kv", "effects/replay", "effects/testing", "effects/cli"];

/** Describes each import from a layer into a later one. */
export async function findWrongImports(root: URL): Promise<string[]> {
  const problems: string[] = [];
  for (const [at, layer] of LAYERS.entries()) {
    for (const file of await listFiles(new URL(`${layer}/`, root))) {
      for (const imported of importsOf(await Deno.readTextFile(new URL(file)), file)) {
        const path = imported.slice(root.href.length);
        const allowed = LAYERS.slice(0, at + 1).some((open) => path.startsWith(`${open}/`));
        if (!allowed) problems.push(`Cannot import ${path} in ${file.slice(root.href.length)}: ${explain(layer)}`);
      }
    }
  }
  return problems;
}

function explain(layer: string): string {
  return `${layer} imports only ${LAYERS.slice(0, LAYERS.indexOf(layer) + 1).join(", ")}.`;
}
