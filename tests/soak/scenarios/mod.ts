import type { Scenario } from "../world.ts";
import { CLIENT_SCENARIOS } from "./clients.ts";
import { NO_DESCRIPTORS } from "./descriptors.ts";
import { MEMBER_SCENARIOS } from "./members.ts";
import { PEER_SCENARIOS } from "./peers.ts";

/** The slowest come first, so that the test does not end with one process running alone. */
export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  ...MEMBER_SCENARIOS,
  "no-descriptors": NO_DESCRIPTORS,
  ...PEER_SCENARIOS,
  ...CLIENT_SCENARIOS,
};
