// Searches the visible branch.
import { client } from "./client.ts";
import { branchIndex, errorMessage, selected } from "./store.ts";
import { jumpToStep } from "./navigation.ts";

/** Selects the next matching step, or shows an error. */
export async function find(text: string, backwards: boolean): Promise<void> {
  const answer = await client.ask({ type: "search", branch: branchIndex.value, text, from: selected.value, backwards });
  if (answer.type === "failed") errorMessage.value = answer.message;
  if (answer.type !== "found") return;
  errorMessage.value = answer.problem ?? (answer.number === null ? "There is no such step." : "");
  if (answer.number !== null) jumpToStep(answer.number);
}
