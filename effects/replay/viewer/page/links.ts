/**
 * Keeps the URL fragment and the selected step in sync.
 *
 * @module
 */
import { type Address, formatAddress, parseAddress } from "./address.ts";
import { client } from "./client.ts";
import { branches, complete, moment, now, problem, selected, shown, status, tab } from "./store.ts";
import { jump, show } from "./navigation.ts";

/** Selects the step in the URL fragment. */
export async function goToAddress(): Promise<void> {
  const address = parseAddress(location.hash);
  if (address === null || branches.value.length === 0) return;
  if (!complete.value) {
    // The timeline is shown again once it is fully loaded.
    branches.value = [];
    status.value = "Looking for the step …";
    return;
  }
  const number = await numberOf(address, branches.value[0].length);
  if (number === null) return;
  show(0);
  jump(number);
}

/**
 * Resolves a link to a step number, clamped to the timeline. Shows an error and returns null if the step is missing.
 */
export async function numberOf({ at, step }: Address, length: number): Promise<number | null> {
  if (at === null) return Math.min(step, length);
  const answer = await client.ask({ type: "locate", branch: 0, ...at });
  if (answer.type === "found" && answer.number !== null) return answer.number;
  problem.value = `Step ${at.step} in run ${at.run} of node ${at.node} is not in these recordings.`;
  return null;
}

let syncTimer: ReturnType<typeof setTimeout> | undefined;
/** Debounces URL updates, which browsers rate-limit. */
const SYNC_DELAY_MS = 150;

/** Writes the selected step to the URL, so that it can be shared. */
export function syncUrl(): void {
  const known = moment.value;
  const step = selected.value;
  clearTimeout(syncTimer);
  if (tab.value !== "replay") return;
  // The step's details lag behind the selection until the worker responds.
  if (now.value !== null || shown.value !== 0 || known === null || known.number !== step) return;
  const hash = formatAddress({ step, at: step === 0 ? null : { node: known.node, run: known.run, step: known.step } });
  syncTimer = setTimeout(() => location.hash !== hash && history.replaceState(null, "", hash), SYNC_DELAY_MS);
}
