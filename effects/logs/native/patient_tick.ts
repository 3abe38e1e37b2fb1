// A tick for the logs that tools write themselves.
import type { Tick } from "../../../core/message.ts";

/** Gives the longest election timeout, so that the node does not campaign at once. */
export const PATIENT_TICK: Tick = { type: "Tick", random: 0.99 };
