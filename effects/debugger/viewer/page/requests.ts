// Search and fork requests to the worker.
import { batch } from "@preact/signals";
import type { ForkRequest } from "../protocol.ts";
import { client } from "./client.ts";
import { branches, branchIndex, errorMessage, selected, status } from "./store.ts";
import { jumpToStep, showBranch } from "./navigation.ts";

/** Selects the next matching step, or shows an error. */
export async function find(text: string, backwards: boolean): Promise<void> {
  const answer = await client.ask({ type: "search", branch: branchIndex.value, text, from: selected.value, backwards });
  if (answer.type === "failed") errorMessage.value = answer.message;
  if (answer.type !== "found") return;
  errorMessage.value = answer.problem ?? (answer.number === null ? "There is no such step." : "");
  if (answer.number !== null) jumpToStep(answer.number);
}

/** Computes a fork and switches to it. */
export async function fork(request: ForkRequest): Promise<void> {
  status.value = "Computing the fork …";
  const answer = await client.ask({ type: "fork", branch: branchIndex.value, fork: request });
  status.value = "";
  if (answer.type === "failed") errorMessage.value = answer.message;
  if (answer.type !== "opened") return;
  batch(() => {
    errorMessage.value = "";
    branches.value = [...branches.value, answer.branch];
    showBranch(answer.branch.branch);
    jumpToStep(answer.branch.differsFrom > 0 ? answer.branch.differsFrom : request.at);
  });
}
