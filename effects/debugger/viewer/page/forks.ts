// Creates the forks of the Replay tab, for the user or from a link. The worker computes each fork as a new branch. Branch 0
// is the recorded timeline, so fork `i` of the store is branch `i + 1`.
import { batch } from "@preact/signals";
import { parseJson } from "../../../base/parse_json.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { ForkRequest } from "../protocol.ts";
import { Cancelled, client } from "./client.ts";
import { jumpToStep, showBranch } from "./navigation.ts";
import { branches, branchIndex, errorMessage, forks, selected, status } from "./store.ts";
import { formatFork, type LinkedFork, MAX_FORKS, type StepPlace } from "./url_fragment.ts";

/** Forks the visible branch at the selected step, and shows the fork. Without `insert`, it drops that step. */
export async function forkHere(insert: LinkedFork["insert"]): Promise<void> {
  const parent = branchIndex.value;
  const number = selected.value;
  try {
    const created = await addFork({ parent, at: await placeOf(parent, number), insert }, number);
    const { differsFrom } = branches.value[created];
    batch(() => {
      errorMessage.value = "";
      showBranch(created);
      jumpToStep(differsFrom);
    });
  } catch (error) {
    if (!(error instanceof Cancelled)) errorMessage.value = `${reasonOf(error).replace(/\.$/, "")}.`;
  }
}

/**
 * Adds the forks of a link that the page lacks, and keeps all others. Returns the page's number for each branch of the
 * link. Throws if a fork is not possible.
 */
export async function restoreForks(linked: readonly LinkedFork[]): Promise<readonly number[]> {
  const numbers = [0];
  for (const { at, insert, parent } of linked) {
    const fork = { parent: numbers[parent], at, insert };
    const known = forks.value.findIndex((existing, i) =>
      formatFork(existing) === formatFork(fork) && !numbers.includes(i + 1)
    );
    numbers.push(known >= 0 ? known + 1 : await addFork(fork, at === null ? 0 : await locate(fork.parent, at)));
  }
  return numbers;
}

/** The number of a step in a branch. Throws if the branch lacks it. */
export async function locate(branch: number, place: StepPlace): Promise<number> {
  const { number } = await client.expect("found", { type: "locate", branch, ...place });
  if (number !== null) return number;
  throw new Error(`step ${place.step} in run ${place.run} of node ${place.node} is not in these recordings`);
}

async function placeOf(branch: number, number: number): Promise<StepPlace | null> {
  if (number === 0) return null;
  const { moment: { node, run, step } } = await client.expect("moment", { type: "moment", branch, number, entries: 0 });
  return { node, run, step };
}

/** Computes a fork at step `number` of its parent, and returns the number of the new branch. */
async function addFork(fork: LinkedFork, number: number): Promise<number> {
  if (forks.value.length >= MAX_FORKS) throw new Error(`The page keeps at most ${MAX_FORKS} forks`);
  const request: ForkRequest = fork.insert === null
    ? { at: number - 1, drop: [number], insert: [] }
    : { at: number, drop: [], insert: [{ node: fork.insert.node, message: parseMessage(fork.insert.json) }] };
  status.value = "Computing the fork …";
  try {
    const { branch } = await client.expect("opened", { type: "fork", branch: fork.parent, fork: request });
    batch(() => {
      branches.value = [...branches.value, branch];
      forks.value = [...forks.value, fork];
    });
    return branch.branch;
  } finally {
    status.value = "";
  }
}

function parseMessage(json: string): unknown {
  try {
    return parseJson(json);
  } catch {
    throw new Error("The message is not JSON");
  }
}
