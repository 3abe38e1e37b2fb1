// The detectors raise no false alarm on seeds that once had one.
import { assertEquals } from "@std/assert";
import { releaseTest } from "../../support/tiers.ts";
import { MEMBERS_ON_A_BAD_NETWORK } from "./detectors.ts";
import { runDetector } from "./run_detector.ts";

// In the seventh run, a node crashes during a handshake. Its link must not keep dialing.
releaseTest("membership changes with many crashes raise no false alarm", async () => {
  assertEquals((await runDetector({ ...MEMBERS_ON_A_BAD_NETWORK, limit: 7 })).sentence, "");
});
