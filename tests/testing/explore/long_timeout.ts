// Explorations of the rules for a long election timeout.
import type { Bounds, Disconnects } from "../../../effects/testing/explore/bounds.ts";
import { NODE_RULES, PRESETS } from "../../../effects/testing/explore/presets.ts";

const options = { ...NODE_RULES, electionTick: 4, promiseMs: 30_000 };

export const LONG_TIMEOUT: Readonly<Record<"restarts" | "transfers", Bounds & Disconnects>> = {
  restarts: { ...PRESETS.proxy.bounds, nodes: 2, timeouts: 2, crashes: 1, options, reportsLongTimeout: true },
  transfers: { ...PRESETS.resets.bounds, nodes: 2, transfers: 1, options, reportsLongTimeout: true },
};
