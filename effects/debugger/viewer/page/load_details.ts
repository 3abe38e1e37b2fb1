// Fetches the selected step's details from the worker.
import { client } from "./client.ts";
import { branch, branchIndex, length, linksBeingOpened, selected, selectedDetails } from "./store.ts";

/** The maximum number of entries shown per log. */
const MAX_SHOWN_ENTRIES = 28;
/** The minimum interval between updates of the details panel, which keeps the lanes smooth during scrubbing. */
const THROTTLE_MS = 80;

interface StepOfBranch {
  readonly branch: number;
  readonly number: number;
}

/** The step to request next, if any. */
let nextStep: StepOfBranch | null = null;
let isRequestPending = false;

/** Requests the selected step. Requests are throttled, and only the latest selection is kept. */
export async function loadSelected(): Promise<void> {
  const number = selected.value;
  if (branch.value === null || number > length.value || linksBeingOpened.value > 0) return;
  nextStep = { branch: branchIndex.value, number };
  if (isRequestPending) return;
  isRequestPending = true;
  while (nextStep !== null) {
    const requested: StepOfBranch = nextStep;
    nextStep = null;
    const answer = await client.ask({ type: "moment", ...requested, entries: MAX_SHOWN_ENTRIES });
    if (answer.type === "moment" && requested.branch === branchIndex.value) selectedDetails.value = answer.moment;
    await new Promise((resolve) => setTimeout(resolve, THROTTLE_MS));
  }
  isRequestPending = false;
}
