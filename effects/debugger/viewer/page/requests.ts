// Runs the search box's query on the visible branch. The worker does the search (`../search.ts`).
import { client } from "./client.ts";
import { jumpToStep } from "./navigation.ts";
import { branchIndex, errorMessage, selected } from "./store.ts";

/** Selects the nearest matching step in that direction from the selected one, or shows an error. */
export async function find(text: string, direction: "forwards" | "backwards"): Promise<void> {
  const backwards = direction === "backwards";
  const answer = await client.ask({ type: "search", branch: branchIndex.value, text, from: selected.value, backwards });
  if (answer.type === "failed") errorMessage.value = answer.message;
  if (answer.type !== "found") return;
  errorMessage.value = answer.problem ?? (answer.number === null ? "There is no such step." : "");
  if (answer.number !== null) jumpToStep(answer.number);
}
