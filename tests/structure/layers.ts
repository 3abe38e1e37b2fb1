// Finds imports that go the wrong way between the layers of the code.
import { importsOf, listFiles } from "./cycles.ts";

/** A layer may import only itself and the layers before it. See docs/maintainers/structure.md. */
const LAYERS = [
  "core/",
  "effects/base/",
  "effects/wire/",
  "effects/json/",
  "effects/recorder/",
  "effects/machine/",
  "effects/host/",
  "effects/runtime/",
  "effects/embedded/",
  "effects/history/",
  "effects/archive/",
  "effects/kv/",
  "effects/describe/",
  "effects/recording/",
  "effects/checks/",
  "effects/logs/",
  "effects/debugger/",
  "effects/testing/",
  "effects/cli/",
];

/**
 * Other layers may import only the `mod.ts` of a room, so that file lists all that they depend on. Importing a module
 * loads all that it exports, so a room has further entries where `mod.ts` alone would make a program start more slowly.
 */
const ROOMS: Readonly<Record<string, readonly string[]>> = {
  "effects/recorder/": [
    "record_log.ts", // the entry point `/host` only writes logs
  ],
  "effects/embedded/": [],
  "effects/history/": [],
  "effects/recording/": [
    "public.ts", // the entry point `/recording`, which loads the file system but no reader
    "disk_files.ts", // the simulator needs only these two
    "state_hash.ts",
  ],
  "effects/checks/": [
    "invariants/mod.ts", // the entry points `/invariants` and `/explore` need no rules for logs
    "cluster/mod.ts", // nor does `/testing`
    "entries.ts", // both kinds of checks compare entries
  ],
  "effects/logs/": [
    "public.ts", // the entry point `/log`
  ],
  "effects/debugger/": [
    "open/mod.ts", // `replay` needs only these two, and no timeline
    "edit/wrong_step.ts",
    "viewer/mod.ts", // only the commands that serve the page need it
  ],
};

/** Neither shell imports the other. The order above already keeps `effects/host/` from importing `effects/runtime/`. */
const SHELLS = { small: "effects/host/", large: "effects/runtime/" };

/** The same rule inside `effects/base/`. A file belongs to the longest entry that its path starts with. */
const BASE_LAYERS = [
  "abortable.ts",
  "async_context.ts",
  "bytes.ts",
  "futile_work.ts",
  "group_by.ts",
  "or_null.ts",
  "parse_json.ts",
  "parts_of.ts",
  "realm.ts",
  "reason.ts",
  "problem.ts",
  "steps.ts",
  "version.ts",
  "words.ts",
  "collections/",
  "clock/",
  "random/",
  "options/",
  "logging/",
  "platform/",
  "input/",
  "disk/",
];

/** The same rule inside `effects/runtime/`. */
const RUNTIME_LAYERS = [
  "telemetry/",
  "session/",
  "storage/",
  "transport/",
  "findings/",
  "diagnosis/",
  "node/contract/",
  "node/state/",
  "node/peers/",
  "node/replica/",
  "node/requests/",
  "node/releases/",
  "node/leadership/",
  "node/forming/",
  "node/admin/",
  "archive/",
  "node/erasure/",
  "node/",
  "backup/",
  "http/",
  "client/",
  "status/",
  "monitor/",
  "recover_machine.ts",
  "start_node.ts",
];

/** The same rule inside `effects/embedded/`. */
const EMBEDDED_LAYERS = ["replicate/", "jobs/", "mod.ts"];

/** The same rule inside `effects/logs/`. A stage and its part for other Rafts' logs may import each other. */
const LOGS_LAYERS = [
  "events/",
  "native/",
  "foreign/formats/",
  "foreign/test_output/",
  "lines/",
  "classify/",
  "parse/",
  "fold/",
  "runs/",
  ["join/", "foreign/join/"],
  ["check/", "foreign/check/"],
  "report/",
  "prepare/",
  "foreign/",
  "", // the files that call the stages
];

/** The same rule inside `effects/debugger/`. */
const DEBUGGER_LAYERS = [
  "open/",
  "timeline/",
  "findings/",
  "edit/",
  "explain/",
  "viewer/",
  "",
  "viewer/page/", // is not published, so nothing else may import it
];

/** Describes each import from a layer into a later one. */
export async function findWrongImports(root: URL): Promise<string[]> {
  const problems: string[] = [];
  for (const layer of LAYERS) {
    for (const file of await listFiles(new URL(layer, root))) {
      const path = file.slice(root.href.length);
      for (const url of importsOf(await Deno.readTextFile(new URL(file)), file)) {
        const imported = url.slice(root.href.length);
        const why = whyForbidden(path, imported, "", LAYERS) ??
          whyOtherShell(path, imported) ??
          whyPrivate(path, imported) ??
          whyForbidden(path, imported, "effects/base/", BASE_LAYERS) ??
          whyForbidden(path, imported, "effects/runtime/", RUNTIME_LAYERS) ??
          whyForbidden(path, imported, "effects/embedded/", EMBEDDED_LAYERS) ??
          whyForbidden(path, imported, "effects/logs/", LOGS_LAYERS) ??
          whyForbidden(path, imported, "effects/debugger/", DEBUGGER_LAYERS);
        if (why !== null) problems.push(`Cannot import ${imported} in ${path}: ${why}`);
      }
    }
  }
  return problems;
}

function whyOtherShell(path: string, imported: string): string | null {
  const crosses = path.startsWith(SHELLS.large) && imported.startsWith(SHELLS.small);
  return crosses ? "what both shells need belongs in effects/machine/ or effects/base/." : null;
}

function whyPrivate(path: string, imported: string): string | null {
  const room = Object.keys(ROOMS).find((room) => imported.startsWith(room) && !path.startsWith(room));
  if (room === undefined) return null;
  const entries = ["mod.ts", ...ROOMS[room]].map((entry) => room + entry);
  return entries.includes(imported) ? null : `other layers import only ${entries.join(", ")}.`;
}

/** The paths that a layer's files start with. */
type Layer = string | readonly string[];

/** Null if `path` may import `imported`, or if one of them is outside `directory`. */
function whyForbidden(path: string, imported: string, directory: string, layers: readonly Layer[]): string | null {
  if (!path.startsWith(directory) || !imported.startsWith(directory)) return null;
  const [from, to] = [path, imported].map((file) => layerOf(file.slice(directory.length), layers));
  if (from < 0) return "its directory is not listed in tests/structure/layers.ts.";
  const allowed = layers.slice(0, from + 1).flat().join(", ");
  return to >= 0 && to <= from ? null : `${layers[from]} imports only ${allowed}.`;
}

/** The empty path stands for the files that are in no subdirectory. */
function layerOf(path: string, layers: readonly Layer[]): number {
  const matches = layers.flat().filter((start) => start === "" ? !path.includes("/") : path.startsWith(start));
  const [longest] = matches.sort((a, b) => b.length - a.length);
  return layers.findIndex((layer) => [layer].flat().includes(longest));
}
