/**
 * Fetches the selected step's details from the worker.
 *
 * @module
 */
import { client } from "./client.ts";
import { branch, length, moment, selected, shown } from "./store.ts";

/** Entries of each log that are shown. */
const ENTRIES = 28;
/** Milliseconds between two updates of the text: while the user scrubs, smooth lanes matter more. */
const THROTTLE_MS = 80;

/** The step to request next, if any. */
let wanted: { readonly branch: number; readonly number: number } | null = null;
let asking = false;

/** Requests the selected step. Requests are throttled, and only the latest selection is kept. */
export async function loadSelected(): Promise<void> {
  const number = selected.value;
  if (branch.value === null || number > length.value) return;
  wanted = { branch: shown.value, number };
  if (asking) return;
  asking = true;
  while (wanted !== null) {
    const now: { readonly branch: number; readonly number: number } = wanted;
    wanted = null;
    const answer = await client.ask({ type: "moment", ...now, entries: ENTRIES });
    if (answer.type === "moment" && now.branch === shown.value) moment.value = answer.moment;
    await new Promise((resolve) => setTimeout(resolve, THROTTLE_MS));
  }
  asking = false;
}
