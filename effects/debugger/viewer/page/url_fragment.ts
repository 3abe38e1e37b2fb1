// URL fragments that link to a step. `#step=3806&at=4.1.812` is step 3806 of the timeline, which is step 812 in run 1
// of node 4. The optional `at` stays valid when old segments are deleted and the timeline is renumbered.
// `file=NAME` says that the step belongs to a file from the user's computer, which a link cannot open.
import type { NodeId } from "../../../../core/entry.ts";

/** A parsed link to a step. */
export interface StepFragment {
  /** The step's number in the timeline. */
  readonly step: number;
  /** The step's position in its node's recording, if given. */
  readonly at: { readonly node: NodeId; readonly run: number; readonly step: number } | null;
}

/** Parses a URL fragment. Returns null if it names no step. */
export function parseFragment(hash: string): StepFragment | null {
  const given = new URLSearchParams(hash.replace(/^#/, ""));
  const step = Number(given.get("step") ?? NaN);
  if (!Number.isSafeInteger(step) || step < 0) return null;
  const parts = /^(\d+)\.(\d+)\.(\d+)$/.exec(given.get("at") ?? "")?.slice(1).map(Number);
  if (parts === undefined || !parts.every(Number.isSafeInteger)) return { step, at: null };
  const [node, run, own] = parts;
  return { step, at: { node, run, step: own } };
}

/** The name of the local files that a fragment belongs to, or null for the server's recordings. */
export function fileInFragment(hash: string): string | null {
  return new URLSearchParams(hash.replace(/^#/, "")).get("file");
}

/** Adds the name of the local files to a fragment, if there are any. */
export function withFile(fragment: string, file: string | null): string {
  return file === null ? fragment : `${fragment}${fragment === "#" ? "" : "&"}file=${encodeURIComponent(file)}`;
}

/** Formats a URL fragment, including the `#`. */
export function formatFragment({ at, step }: StepFragment): string {
  return at === null ? `#step=${step}` : `#step=${step}&at=${at.node}.${at.run}.${at.step}`;
}
