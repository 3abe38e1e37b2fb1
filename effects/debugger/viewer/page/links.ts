// Keeps the URL fragment of the Replay tab in sync with its forks and its selected step.
import { reasonOf } from "../../../base/problem.ts";
import { Cancelled } from "./client.ts";
import { locate, restoreForks } from "./forks.ts";
import { setFragment } from "./history.ts";
import {
  branch,
  branches,
  branchIndex,
  errorMessage,
  forks,
  linksBeingOpened,
  openedFile,
  playbackPosition,
  selected,
  selectedDetails,
} from "./store.ts";
import { formatFragment, type StepFragment, withFile } from "./url_fragment.ts";

/**
 * Set after a link has failed to open: the fragment of what the page shows instead. The invalid link stays in the URL, so
 * that the user can correct it, until the page shows something else.
 */
let fallbackFragment: string | null = null;

/** Runs `open`, which follows a link. If it throws, the page says why, and leaves the link in the URL. */
export async function tryLink(open: () => Promise<void>): Promise<void> {
  linksBeingOpened.value++;
  fallbackFragment = null;
  try {
    await open();
  } catch (error) {
    if (error instanceof Cancelled) return;
    fallbackFragment = formatFragment(shownLink());
    errorMessage.value = `This link cannot be opened: ${reasonOf(error).replace(/\.$/, "")}.`;
  } finally {
    linksBeingOpened.value--;
  }
}

/** Restores the forks of a link, and returns the branch and the step that it selects. Throws if that fails. */
export async function resolveLink(link: StepFragment): Promise<{ readonly branch: number; readonly step: number }> {
  const branch = (await restoreForks(link.forks))[link.branch];
  const step = link.at === null ? Math.min(link.step, branches.value[branch].length) : await locate(branch, link.at);
  return { branch, step };
}

let syncTimer: ReturnType<typeof setTimeout> | undefined;
/** Debounces URL updates, which browsers rate-limit. */
const SYNC_DELAY_MS = 150;
let syncedForks = 0;

/** Writes the forks and the selected step to the URL, so that a reload or a link restores them. */
export function syncUrl(): void {
  const link = shownLink();
  // The step's details lag behind the selection until the worker responds.
  const details = selectedDetails.value?.number === link.step ? selectedDetails.value : null;
  const fragment = withFile(formatFragment({ ...link, at: link.step > 0 ? details : null }), openedFile.value);
  clearTimeout(syncTimer);
  if (branch.value === null || linksBeingOpened.value > 0 || formatFragment(link) === fallbackFragment) return;
  fallbackFragment = null;
  // A new fork must survive even an immediate reload.
  if (link.forks.length > syncedForks) setFragment("replay", fragment);
  syncedForks = link.forks.length;
  if (details === null || playbackPosition.value !== null) return;
  syncTimer = setTimeout(() => setFragment("replay", fragment), SYNC_DELAY_MS);
}

function shownLink(): StepFragment {
  return {
    step: selected.value,
    at: null,
    forks: forks.value,
    branch: branchIndex.value,
    test: branch.value?.test ?? 0,
  };
}
