// Handles the events that the worker sends on its own: progress, errors, and a longer timeline. A timeline grows when the rest
// of a preview has loaded, and whenever a live recording is polled. A branch is the recorded timeline or one of its forks.
import { batch } from "@preact/signals";
import type { Finding } from "../../../runtime/findings/finding.ts";
import type { Branch, WorkerEvent } from "../protocol.ts";
import { client } from "./client.ts";
import {
  axis,
  branches,
  branchIndex,
  errorMessage,
  following,
  isLoaded,
  live,
  progress,
  scale,
  selected,
  selectedDetails,
  selectedFinding,
  view,
  waitReason,
} from "./store.ts";
import { goToEnd, selectFinding } from "./navigation.ts";
import { fullView, panView } from "./view.ts";
import type { StepDetails } from "../step_details.ts";
import { hasInitialView, showFirstBranch } from "./first_view.ts";

/** Findings of one type that start within this interval are the same incident. */
const SAME_INCIDENT_MS = 500;

export function onEvent(event: WorkerEvent): void {
  switch (event.type) {
    case "progress":
      progress.value = event.total === 0 ? 0 : event.done / event.total;
      return;
    case "failed":
      errorMessage.value = event.message;
      return;
    case "waiting":
      waitReason.value = event.message;
      return;
    case "grown":
      waitReason.value = "";
      isLoaded.value = true;
      if (branches.value.length === 0) showFirstBranch(event.branch);
      else extendBranch(event.branch);
      return;
  }
}

/** Replaces a branch with a longer version. The selected step is kept, even if it was renumbered. */
async function extendBranch(longer: Branch): Promise<void> {
  const details = selectedDetails.value;
  const isSelectionKnown = details !== null && details.number === selected.value && details.number > 0;
  const number = isSelectionKnown && branchIndex.value === longer.branch
    ? await renumber(details, longer)
    : selected.value;
  const isUntouched = hasInitialView() && !live.value;
  batch(() => {
    branches.value = branches.value.map((old) => old.branch === longer.branch ? longer : old);
    selectedFinding.value = longer.findings.find((finding) => isSameIncident(finding, selectedFinding.value)) ?? null;
    if (branchIndex.value !== longer.branch) return;
    if (following.value) return goToEnd();
    if (isUntouched) view.value = fullView(axis.value);
    if (isUntouched && longer.findings.length > 0) selectFinding(longer.findings[0]);
    else keepSelectionAt(number);
  });
}

/** The number that the selected step has in the longer branch. */
async function renumber({ node, number, run, step }: StepDetails, { branch }: Branch): Promise<number> {
  const answer = await client.ask({ type: "locate", branch, node, run, step });
  // The user may have selected another step meanwhile.
  if (selected.value !== number || answer.type !== "found") return selected.value;
  return answer.number ?? number;
}

/** Gives the selected step its new number. On an axis of step numbers, the view moves along. */
function keepSelectionAt(number: number): void {
  const shift = number - selected.value;
  selected.value = number;
  if (scale.value === "steps" && shift !== 0) view.value = panView(view.value, shift, axis.value);
}

/** Whether two findings describe the same incident before and after an update. */
function isSameIncident({ cause, from }: Finding, other: Finding | null): boolean {
  return other !== null && cause.type === other.cause.type && Math.abs(from - other.from) < SAME_INCIDENT_MS;
}
