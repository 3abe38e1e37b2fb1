// The detectors raise no false alarm under heavy load, or on seeds that once had one.
import { assertEquals } from "@std/assert";
import { releaseTest } from "../../support/tiers.ts";
import { MEMBERS_ON_A_BAD_NETWORK } from "./detectors.ts";
import { runDetector } from "./run_detector.ts";

// In the seventh run, a node crashes during a handshake. Its link must not keep dialing.
releaseTest("membership changes with many crashes raise no false alarm", async () => {
  assertEquals((await runDetector({ ...MEMBERS_ON_A_BAD_NETWORK, limit: 7 })).sentence, "");
});

releaseTest("heavy load while leaders are partitioned raises no false alarm", async () => {
  const { sentence } = await runDetector({
    by: "simulator",
    profile: "calm",
    faults: { partitions: 30, freezes: 10, transfers: 10, crashes: 10, delayMs: [1, 20] },
    plan: { seconds: 15, clients: 30, leaseReads: true, nodes: 3, electionMs: 1_000 },
    limit: 14,
  });
  assertEquals(sentence, "");
});
