// The areas by which `.ci/run --area` divides the tests. An area has the directory of `tests/` with its name and
// those of `SHARED_AREAS`. `other` has the rest.
import { isGranted } from "./permissions.ts";

/** The slowest areas come first, so that no slow batch of tests runs alone at the end. */
export const AREAS = ["compat", "testing", "kv", "runtime", "replay", "cli", "other", "core"] as const;

export type Area = typeof AREAS[number];

/** The directories that belong to an area of another name. */
const SHARED_AREAS: Readonly<Record<string, Area>> = {
  embedded: "runtime",
  history: "runtime",
  archive: "runtime",
  recorder: "replay",
  describe: "replay",
  recording: "replay",
  checks: "replay",
  logs: "replay",
  debugger: "replay",
  conformance: "replay",
};

/** The area of a file in `core/`, `effects/` or `tests/`, by its path from the project's root. */
export function areaOf(path: string): Area {
  const directory = path.replace(/^(effects|tests)\//, "").split("/")[0];
  return AREAS.find((area) => area === directory) ?? SHARED_AREAS[directory] ?? "other";
}

/** Whether `RAFTFOLD_AREAS`, a list with commas, is empty or includes the file's area. */
export function isInSelectedArea(path: string): boolean {
  const named = isGranted("env") ? Deno.env.get("RAFTFOLD_AREAS") : undefined;
  return !named || named.split(",").includes(areaOf(path));
}
