// Remembers which of raftfold's own hosts (a "shell": `startHost` or `startNode`) runs a node. The recorder writes that
// into a log's header, so that a report blames only what the user has written, and not the host.
//
// A handwritten host may have the same options, so their values cannot show it. Instead the options object itself is
// tagged. Every later state of the node shares that object, so the tag reaches a recorder even through a wrapped
// `step`.
import type { Options } from "../../core/options.ts";

export type Shell = "startHost" | "startNode";

const SHELLS = new WeakMap<Options, Shell>();

export function isShell(value: unknown): value is Shell {
  return value === "startHost" || value === "startNode";
}

/** Tags `options`, which no other host's node may share, and returns them. */
export function tagShell(options: Options, shell: Shell): Options {
  SHELLS.set(options, shell);
  return options;
}

/** Undefined for a handwritten host, and for a message log that does not name its host. */
export function shellOf({ options }: { readonly options: Options }): Shell | undefined {
  return SHELLS.get(options);
}
