// The tick that tools such as the playground put into the logs that they write.
import type { Tick } from "../../../core/message.ts";

/**
 * A node derives its election timeout from a tick's `random`. This value gives the longest timeout, so that advancing
 * the time does not start an election earlier than the scenario intends.
 */
export const PATIENT_TICK: Tick = { type: "Tick", random: 0.99 };
