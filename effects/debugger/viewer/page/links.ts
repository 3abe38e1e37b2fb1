// Keeps the URL fragment and the selected step in sync.
import { formatFragment, parseFragment, type StepFragment, withFile } from "./url_fragment.ts";
import { client } from "./client.ts";
import {
  branch,
  branches,
  branchIndex,
  errorMessage,
  isLoaded,
  openedFile,
  playbackPosition,
  selected,
  selectedDetails,
  status,
  tab,
} from "./store.ts";
import { jumpToStep, showBranch } from "./navigation.ts";

/** Selects the step in the URL fragment. */
export async function goToFragment(): Promise<void> {
  const address = parseFragment(location.hash);
  if (address === null || branches.value.length === 0) return;
  if (!isLoaded.value) {
    // The timeline is shown again once it is fully loaded.
    branches.value = [];
    status.value = "Looking for the step …";
    return;
  }
  const number = await resolveFragment(address, branches.value[0].length);
  if (number === null) return;
  showBranch(0);
  jumpToStep(number);
}

/**
 * Resolves a link to a step number, clamped to the timeline. Shows an error and returns null if the step is missing.
 */
export async function resolveFragment({ at, step }: StepFragment, length: number): Promise<number | null> {
  if (at === null) return Math.min(step, length);
  const answer = await client.ask({ type: "locate", branch: 0, ...at });
  if (answer.type === "found" && answer.number !== null) return answer.number;
  errorMessage.value = `Step ${at.step} in run ${at.run} of node ${at.node} is not in these recordings.`;
  return null;
}

let syncTimer: ReturnType<typeof setTimeout> | undefined;
/** Debounces URL updates, which browsers rate-limit. */
const SYNC_DELAY_MS = 150;

/** Writes the selected step to the URL, so that it can be shared. */
export function syncUrl(): void {
  const known = selectedDetails.value;
  const step = selected.value;
  clearTimeout(syncTimer);
  // A link opens the first test of a log, so it cannot name a step of another.
  if (tab.value !== "replay" || branch.value?.test !== 0) return;
  // The step's details lag behind the selection until the worker responds.
  if (playbackPosition.value !== null || branchIndex.value !== 0 || known === null || known.number !== step) return;
  const hash = withFile(
    formatFragment({ step, at: step === 0 ? null : { node: known.node, run: known.run, step: known.step } }),
    openedFile.value,
  );
  syncTimer = setTimeout(() => location.hash !== hash && history.replaceState(null, "", hash), SYNC_DELAY_MS);
}
