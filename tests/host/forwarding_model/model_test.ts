// Visits every state of the two reducers in core/host/forwarding, around one log with two terms. Any message may be lost,
// copied or delayed. Each search has one sender, up to three calls, and each of its faults at most once: a restart, a
// timeout, a refusal, a snapshot, another client's write, a removal, or a leader without the option.
//
// The model has its own small shell, and takes Raft's read index as correct. `forwarding_test.ts` and the seeded faults
// test the real ones.
//
// The quick tier visits 10,818 states, and the release tier 938,207 more. The tests require a minimum of states, not the
// exact number, which a mutant would change even if no property caught it.
import { assertGreater } from "@std/assert";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { search } from "./search.ts";

const sum = (counts: readonly number[]) => counts.reduce((a, b) => a + b);

landingTest("forwarding model: commands take effect at most once, in order and as reported, and all end", () => {
  const states = [
    search({ calls: [2, 1], successors: [1, 2, 3], faults: [] }),
    search({ calls: [1, 1], successors: [3], faults: ["restart"] }),
    search({ calls: [1], successors: [3], faults: ["snapshot", "refusal", "removal", "noOffer"] }),
    search({ calls: [1, 1], successors: [], faults: ["timeout"] }),
  ];
  assertGreater(sum(states), 1_000);
});

Deno.test("forwarding model: reads are fresh, and all end", () => {
  const states = [
    search({ calls: ["read", "read"], successors: [], faults: ["restart", "otherWrite"] }),
    search({ calls: ["read"], successors: [3], faults: ["otherWrite"] }),
  ];
  assertGreater(sum(states), 1_000);
});

releaseTest("forwarding model: the same holds for more calls and combined faults", () => {
  const states = [
    search({ calls: [2, 1], successors: [1, 2, 3], faults: ["restart", "timeout", "snapshot"] }),
    search({ calls: [1, 1, 1], successors: [1, 2, 3], faults: ["refusal", "removal"] }),
    search({ calls: ["read", "read"], successors: [1, 3], faults: ["restart", "otherWrite"] }),
    search({ calls: [1, "read", 1], successors: [3], faults: ["restart"] }),
  ];
  assertGreater(sum(states), 500_000);
});
