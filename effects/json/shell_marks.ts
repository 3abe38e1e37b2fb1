// Says which of raftfold's shells runs a node, so that a report on its log speaks only of what the user has written.
//
// A handwritten host may have the same options, so their values cannot show that. The mark is on the options object, which
// every later state of the node shares, and which also reaches a recorder whose `step` the program has wrapped.
import type { Options } from "../../core/options.ts";

export type Shell = "startHost" | "startNode";

const SHELLS = new WeakMap<Options, Shell>();

export function isShell(value: unknown): value is Shell {
  return value === "startHost" || value === "startNode";
}

/** Marks `options`, which no other host's node may share, and returns them. */
export function markShell(options: Options, shell: Shell): Options {
  SHELLS.set(options, shell);
  return options;
}

/** Undefined for a handwritten host, and for a message log that does not name its host. */
export function shellOf({ options }: { readonly options: Options }): Shell | undefined {
  return SHELLS.get(options);
}
