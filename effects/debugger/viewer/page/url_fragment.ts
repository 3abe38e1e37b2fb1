// The URL fragments of the Replay tab, such as `#step=3806&at=4.1.812`.
//
// - `step` is the selected step's number in the timeline.
// - `at` says that this is step 812 in run 1 of node 4. It stays valid when old segments are deleted, and the timeline is
//   renumbered.
// - `fork=0:4.1.812` drops that step from branch 0, which is the recorded one. `fork=0:4.1.812:2:JSON` gives node 2 a
//   message after it. Each `fork` is the next branch, and `on` is the visible one.
// - `test` is the position of the visible Go test.
// - `file` identifies files from the user's computer, which a link cannot open.
import type { NodeId } from "../../../../core/entry.ts";

/** Opening a link computes each of its forks. */
export const MAX_FORKS = 50;

/** A step as its node's recording numbers it. */
export interface StepPlace {
  readonly node: NodeId;
  readonly run: number;
  readonly step: number;
}

export interface LinkedFork {
  /** The branch that it changes. */
  readonly parent: number;
  /** Null for the start, before the first step. */
  readonly at: StepPlace | null;
  /** The message that a node gets after that step, as JSON. Null if the fork drops the step instead. */
  readonly insert: { readonly node: NodeId; readonly json: string } | null;
}

export interface StepFragment {
  readonly step: number;
  readonly at: StepPlace | null;
  readonly forks: readonly LinkedFork[];
  readonly branch: number;
  readonly test: number;
}

/** Returns null if the fragment names no step. Throws if a field is invalid. */
export function parseFragment(hash: string): StepFragment | null {
  const fields = fieldsOf(hash);
  const step = fields.get("step");
  if (step === null) return null;
  const forks = fields.getAll("fork").map(parseFork);
  if (forks.length > MAX_FORKS) throw new Error(`it has more than ${MAX_FORKS} forks`);
  return {
    step: parseNumber("step", step),
    at: parsePlace(fields.get("at") ?? ""),
    forks,
    branch: parseNumber("on", fields.get("on") ?? "0", forks.length),
    test: parseNumber("test", fields.get("test") ?? "0"),
  };
}

export function namesStep(hash: string): boolean {
  return fieldsOf(hash).has("step");
}

/** The name of the local files that a fragment belongs to, or null for the server's recordings. */
export function fileInFragment(hash: string): string | null {
  return fieldsOf(hash).get("file");
}

/** Adds the name of the local files to a fragment, if there are any. */
export function withFile(fragment: string, file: string | null): string {
  return file === null ? fragment : `${fragment}${fragment === "#" ? "" : "&"}file=${encodeURIComponent(file)}`;
}

/** Returns the fragment, including the `#`. */
export function formatFragment({ at, branch, forks, step, test }: StepFragment): string {
  const fields = [`step=${step}`];
  if (at !== null) fields.push(`at=${formatPlace(at)}`);
  if (test > 0) fields.push(`test=${test}`);
  fields.push(...forks.map((fork) => `fork=${formatFork(fork)}`));
  if (branch > 0) fields.push(`on=${branch}`);
  return `#${fields.join("&")}`;
}

export function formatFork({ at, insert, parent }: LinkedFork): string {
  const inserted = insert === null ? [] : [insert.node, encodeURIComponent(insert.json.toWellFormed())];
  return [parent, at === null ? "" : formatPlace(at), ...inserted].join(":");
}

function formatPlace({ node, run, step }: StepPlace): string {
  return `${node}.${run}.${step}`;
}

function fieldsOf(hash: string): URLSearchParams {
  return new URLSearchParams(hash.replace(/^#/, ""));
}

/** `earlierForks` is the number of forks before this one. */
function parseFork(text: string, earlierForks: number): LinkedFork {
  const [parent, at = "", node, ...json] = text.split(":");
  if (at === "" && node === undefined) throw new Error("a fork must name a step or a message");
  return {
    parent: parseNumber("the branch of a fork", parent, earlierForks),
    at: parsePlace(at),
    insert: node === undefined ? null : { node: parseNumber("the node of a fork", node), json: json.join(":") },
  };
}

function parsePlace(text: string): StepPlace | null {
  if (text === "") return null;
  const parts = text.split(".");
  if (parts.length !== 3) throw new Error(`a position must be NODE.RUN.STEP, got “${text.slice(0, 30)}”`);
  const [node, run, step] = parts.map((part) => parseNumber("each part of a position", part));
  return { node, run, step };
}

function parseNumber(name: string, text: string, max = Number.MAX_SAFE_INTEGER): number {
  if (/^\d+$/.test(text) && Number(text) <= max) return Number(text);
  const range = max === Number.MAX_SAFE_INTEGER ? "a non-negative integer" : `an integer from 0 to ${max}`;
  throw new Error(`${name} must be ${range}, got “${text.slice(0, 30)}”`);
}
